package backupcmd

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
)

// withTopicConfigs applies --topic-config to the configs of a topic.
func (c *RestoreCmd) withTopicConfigs(own map[string]string) (map[string]string, error) {
	configs := map[string]string{}
	maps.Copy(configs, own)
	for _, pair := range c.TopicConfig {
		name, typed, ok := operator.CutPair(pair)
		if !ok {
			return nil, cli.Usagef("", "--topic-config %q: want NAME=VALUE, such as retention.ms=30d", pair)
		}
		value, err := operator.ConfigValue(name, typed)
		if err != nil {
			return nil, cli.Usagef("", "--topic-config: %w", err)
		}
		configs[name] = value
	}
	return configs, nil
}

// check reads all that the nodes will read of a topic, and notes the things that will differ.
func (r *topicRestore) check(ctx context.Context, w *wanted) error {
	how := reading{everything: true, progress: r.request.Progress}
	if slices.Contains(r.request.KeepExpired, w.old.Name) {
		backup.KeepAll(w.configs, w.limits())
	} else if !r.DropExpired && !w.resumed {
		how.limits = new(w.limits())
	}
	stop := cli.ShowProgress(ctx, r.std.Err, func() string { return "checked " + human.Bytes(how.progress.Load()) })
	err := r.read(ctx, w, how)
	if stop(); err != nil {
		return err
	}
	plan := w.contents.plan
	if printLosses(r.std.Err, plan.Losses); !r.Partial && plan.Incomplete() != nil {
		return cli.Failf(partialHint, "nothing was restored: %w", plan.Refusal(ctx))
	}
	for _, missing := range plan.Missing {
		if w == r.topics[len(r.topics)-1] { // they are the same for all topics
			w.warnf("%v", missing)
		}
	}
	if late, since, err := plan.Late(ctx); err == nil && len(late) > 0 && w.point-since > backup.Period.Milliseconds() {
		w.warnf("the backup of %s ends at %s: later records do not come back", late[0].Name(), backup.FormatTime(since))
	}
	if empty := w.contents.without(); len(empty) > 0 {
		w.warnf("the backup has nothing of %s of %s, such as %s: records from there do not come back",
			human.Plural(int64(len(empty)), "partition"), w.old.Name, empty[0].Name())
	}
	if had := len(w.old.Partitions[0].Target()); had > len(r.brokers) {
		w.warnf("%s gets %d of its %d replicas, because no more nodes are up: "+
			"add them later with `balsa topic reassign --replicas %d %s`",
			w.name, len(r.brokers), had, had, safetext.Arguments(w.name))
	}
	r.checkACLs(w)
	return nil
}

// limits returns those of the new topic.
func (w *wanted) limits() backup.Limits {
	config := func(name string) string { return cmp.Or(w.effective[name], w.configs[name]) }
	number := func(name string) int64 {
		n, err := strconv.ParseInt(config(name), 10, 64)
		if err != nil {
			return -1
		}
		return n
	}
	return backup.LimitsOf(&metadata.TopicConfig{
		CleanupDelete: strings.Contains(cmp.Or(config("cleanup.policy"), "delete"), "delete"),
		RetentionMs:   number("retention.ms"), RetentionBytes: number("retention.bytes"),
		SegmentBytes: number("segment.bytes"),
	}, w.configs)
}

// read sets the contents of a topic. `balsa queue delete` deletes the groups just before the topic,
// so the last round may have the queue without them. Then read takes the round before.
func (r *topicRestore) read(ctx context.Context, w *wanted, how reading) (err error) {
	if w.contents, err = readTopic(ctx, r.reader, w.old.ID, w.point, how); err != nil || !w.ending ||
		!w.contents.groupDeleted {
		return err
	}
	point := w.point - backup.Period.Milliseconds()
	if first, err := r.reader.First(ctx); err != nil || point < first {
		return err
	}
	before, err := readTopic(ctx, r.reader, w.old.ID, point, reading{progress: how.progress})
	if err != nil || before.states <= w.contents.states {
		return err
	}
	w.point, w.image = point, before.plan.Image
	w.contents, err = readTopic(ctx, r.reader, w.old.ID, point, how)
	return err
}

// checkACLs warns of the ACLs that named the old topic, and do not hold for the new one.
func (r *topicRestore) checkACLs(w *wanted) {
	covers := func(b *acl.Binding, topic string) bool {
		return b.Name == topic || b.Name == acl.Wildcard ||
			b.Pattern == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(topic, b.Name)
	}
	var gone int64
	for b := range w.image.ACLs.All() {
		if b.Type != kmsg.ACLResourceTypeTopic || !covers(&b, w.old.Name) ||
			covers(&b, w.name) && r.latest.ACLs.Has(b) {
			continue
		}
		if b.Name = w.name; !r.latest.ACLs.Has(b) {
			gone++
		}
	}
	if gone > 0 {
		w.warnf("ACLs do not come back: %s had %s that %s lacks; see `balsa acl list`", w.old.Name,
			human.Plural(gone, "ACL"), w.name)
	}
}
