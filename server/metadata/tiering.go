package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
)

// The topic configs of tiered storage (KIP-405, KIP-950).
const (
	configTiered          = "remote.storage.enable"
	configCopyDisable     = "remote.log.copy.disable"
	configDeleteOnDisable = "remote.log.delete.on.disable"
)

// isTiered reports whether old records of a topic move to the archive.
func (r *Resolver) isTiered(img *Image, t *Topic) bool {
	if value, set := t.Configs[configTiered]; set {
		return isTrue(value) && r.whyNotTiered(img, t) == ""
	}
	return r.isTieredByDefault(img, t)
}

func (r *Resolver) isTieredByDefault(img *Image, t *Topic) bool {
	return r.tiersAll && !t.Internal() && r.whyNotTiered(img, t) == ""
}

// whyNotTiered returns the reason why a topic's cleanup policy rules tiering out, or "".
func (r *Resolver) whyNotTiered(img *Image, t *Topic) string {
	switch policies := splitList(r.topicValue(img, t, "cleanup.policy")); {
	case slices.Contains(policies, "compact"):
		return "compaction rewrites segments, and those in the archive never change"
	case slices.Contains(policies, "ack"):
		return "a queue hands out its oldest records first, so its workers would depend on the archive"
	}
	return ""
}

// deletesArchived reports whether a topic's own configs ask to delete its archived records. A
// changed default must never do that.
func deletesArchived(configs map[string]string) bool {
	value, set := configs[configTiered]
	return set && !isTrue(value) && isTrue(configs[configDeleteOnDisable])
}

// checkTiering checks the configs of tiered storage by Kafka's rules. old is the topic before the
// change; nil for a new one. Each config is valid by itself.
func (d *Decider) checkTiering(img *Image, old *Topic, configs map[string]string) *failure {
	r, next := d.resolver, &Topic{Configs: configs}
	if old != nil {
		next.ID = old.ID
	}
	if f := checkRestoreOrder(img, old, configs); f != nil {
		return f
	}
	if isTrue(configs[configTiered]) {
		if d.Config.ArchiveLocation == "" && (old == nil || !isTrue(old.Configs[configTiered])) {
			return failf(kerr.InvalidConfig, "%s", kafkaerr.NoArchive.Text("Tiered Storage functionality is disabled "+
				"in the broker. Topic cannot be configured with remote log storage."))
		}
		if why := r.whyNotTiered(img, next); why != "" {
			return failf(kerr.InvalidConfig, "%s needs cleanup.policy=delete: %s.", configTiered, why)
		}
	}
	if !r.isTiered(img, next) {
		if old != nil && r.isTiered(img, old) && !deletesArchived(configs) {
			return failf(kerr.InvalidConfig, "It is invalid to disable remote storage without deleting remote data. "+
				"To keep the archived records and move no more, set %s=true. To delete them, set %s=false and %s=true.",
				configCopyDisable, configTiered, configDeleteOnDisable)
		}
		return nil
	}
	for _, unit := range []string{"ms", "bytes"} {
		if f := r.checkLocalRetention(img, next, "retention."+unit); f != nil {
			return f
		}
	}
	return nil
}

// checkLocalRetention compares a retention config of a tiered topic with its local counterpart, if
// the topic sets that itself. A default that is too large does no harm.
func (r *Resolver) checkLocalRetention(img *Image, t *Topic, name string) *failure {
	const followsRetention = -2
	value, set := t.Configs["local."+name]
	if !set {
		return nil
	}
	local, all := mustNumber(name, value), mustNumber(name, r.topicValue(img, t, name))
	switch {
	case local == followsRetention, local == all:
		return nil
	case isTrue(t.Configs[configCopyDisable]):
		return failf(kerr.InvalidConfig, "With %s=true no records leave the disks early: set local.%s to -2, or to the value of %s.",
			configCopyDisable, name, name)
	case all >= 0 && (local < 0 || local > all):
		return failf(kerr.InvalidConfig, "Invalid value %d for configuration local.%s: Value must not be more than %s property value: %d",
			local, name, name, all)
	}
	return nil
}
