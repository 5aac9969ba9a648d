package metadata

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/registering"
	"balsa/raft"
)

// The features that a cluster can switch on and off (KIP-584), under Kafka's names.
const (
	// FeatureGroup is group.version. Level 1 enables the consumer protocol (KIP-848).
	FeatureGroup = "group.version"
	// FeatureTransaction is transaction.version. With level 2 every transaction has its own
	// producer epoch, and producers add partitions to it just by writing to them (KIP-890). Level 1
	// has no effect here; in Kafka it changes a record format.
	FeatureTransaction = "transaction.version"
	// FeatureShare is share.version. Level 1 enables share groups (KIP-932).
	FeatureShare = "share.version"
	// FeatureStreams is streams.version. Level 1 enables streams groups (KIP-1071).
	FeatureStreams = "streams.version"
	// FeatureSecurity is security.version, which only balsa has. Level 1 allows ACLs, SCRAM
	// credentials, delegation tokens and several listeners in the metadata. A request that needs it
	// raises it, if all brokers support it. For level 2 see OwnersLevel.
	FeatureSecurity = "security.version"
	// FeatureQueue is queue.version, which only balsa has. It allows the configs that name it as
	// their ConfigDef.Feature: level 1 those of topics, and level 2 the filters of share groups. A
	// request that sets one raises it, if all brokers support it. At level 2 they can also read
	// share.Run.FirstSecond. For later levels see JobsLevel, PauseLevel, RoutingLevel,
	// queueing.MarksLevel and queueing.SourcesLevel.
	FeatureQueue = "queue.version"
	// FeatureArchive is archive.version, which only balsa has. Level 1 means that the cluster has
	// an archive, so partitions may have a list of archived segments. A broker with the setting
	// archive raises it, if all brokers support it.
	FeatureArchive = "archive.version"
	// FeatureMetadata is metadata.version. It has no effect here, but Kafka's tools and clients
	// expect one.
	FeatureMetadata = "metadata.version"
)

// JobsLevel is the level of queue.version at which all brokers know fair queues, per-key limits,
// priorities, schedules and delays of more than 12 hours. Below it, a Kafka producer's delay ends
// after 12 hours, and other senders refuse a longer one.
const JobsLevel = 3

// PauseLevel is the level of queue.version at which all brokers know paused groups, the later
// fields of schedules, and queues whose acknowledged messages are freed in the middle of the log.
const PauseLevel = 4

// RoutingLevel is the level of queue.version at which all brokers know exchanges and bindings, the
// time to live of single messages, limits of length and numeric priorities.
const RoutingLevel = 5

// policyLevel is the level of queue.version at which all brokers know routing.Policy.
const policyLevel = 6

// Feature is a feature with the levels that this release supports. New clusters begin with the
// Default level.
type Feature struct {
	Name              string
	Min, Max, Default int16
}

// SupportedFeatures returns the features of this release, ordered by name. The levels of
// metadata.version are those of Kafka 4.3.
func SupportedFeatures() []Feature {
	return []Feature{
		{FeatureArchive, 0, 1, 0},
		{FeatureRelease, 0, ReleaseLevel, ReleaseLevel},
		{FeatureGroup, 0, 1, 1},
		{FeatureMetadata, 7, 30, 30},
		{featureMirror, 0, 1, 1},
		{FeatureQueue, 0, queueing.SourcesLevel, queueing.SourcesLevel},
		{registering.Feature, 0, 1, 1},
		{FeatureSecurity, 0, OwnersLevel, OwnersLevel},
		{FeatureShare, 0, 1, 1},
		{FeatureStreams, 0, 1, 1},
		{FeatureTransaction, 0, 2, 2},
	}
}

// FirstReleaseFeatures returns the features of release 0.1.
//
// Deprecated: each broker names its features.
func FirstReleaseFeatures() []Feature {
	return []Feature{
		{FeatureGroup, 0, 1, 1},
		{FeatureMetadata, 7, 30, 30},
		{FeatureShare, 0, 1, 1},
		{FeatureTransaction, 0, 2, 2},
	}
}

// Unsupported returns the reason, in Kafka's words, why a broker with the given features does not
// support a level of a feature, or "" if it does.
func Unsupported(features []Feature, name string, level int16) string {
	at := slices.IndexFunc(features, func(f Feature) bool { return f.Name == name })
	switch {
	case at < 0:
		return "does not support this feature."
	case level < features[at].Min || level > features[at].Max:
		return fmt.Sprintf("only supports versions %d-%d", features[at].Min, features[at].Max)
	}
	return ""
}

// OldBroker is a broker that does not support a feature.
type OldBroker struct {
	ID      raft.NodeID
	Feature string
	Reason  string // in the words of Unsupported
}

// failure returns the answer to a request that needs the feature.
func (o *OldBroker) failure() *failure {
	return failf(kerr.UnsupportedVersion, "This needs the feature %s on all brokers. Broker %d %s", o.Feature, o.ID, o.Reason)
}

// securityLevel returns the level of security.version that brokers need to read the records.
func securityLevel(records []Record) int16 {
	if slices.ContainsFunc(records, func(r Record) bool { return r.kind() >= kindACLsCreated || versionOf(r) >= endpointsVersion }) {
		return 1
	}
	return 0
}

// queueLevel returns the level of queue.version that brokers need for the records.
func queueLevel(records []Record) (level int16) {
	need := func(table *configTable, name string) {
		if d := table.find(name); d != nil && d.Feature == FeatureQueue {
			level = max(level, d.Level, 1)
		}
	}
	for _, r := range records {
		switch r := r.(type) {
		case routingChanged:
			if level = max(level, RoutingLevel); r.change.HasPolicies() {
				level = max(level, policyLevel)
			}
			if r.change.HasSources() {
				level = max(level, queueing.SourcesLevel)
			}
		case TopicCreated:
			for name := range r.Topic.Configs {
				need(topicConfigs, name)
			}
		case ConfigChanged:
			switch {
			case r.Value == nil:
			case r.Scope == ScopeTopic:
				need(topicConfigs, r.Key)
			case r.Scope == ScopeGroup:
				need(groupConfigs, r.Key)
				level = max(level, scheduleLevel(r.Key, *r.Value))
			}
		}
	}
	return level
}

// raise adds the features that the records of a decision need to the cluster's. old is a broker
// that does not support one of them, or nil.
func (d *Decision) raise(img *Image, old *OldBroker) error {
	for _, f := range []struct {
		name   string
		needed func([]Record) int16
	}{{FeatureSecurity, securityLevel}, {FeatureQueue, queueLevel}, {featureMirror, mirrorLevel}} {
		level := f.needed(d.Records)
		if img.Feature(f.name) >= level {
			continue
		}
		if old != nil && old.Feature == f.name {
			return old.failure()
		}
		raise := FeatureSet{Name: f.name, Level: level}
		d.Records = slices.Insert(d.Records, 0, Record(raise))
		d.Raises = append(d.Raises, raise)
	}
	return nil
}

// unrecordedFeature returns the level of a feature that is not in the cluster's metadata. An early
// release recorded no features. Its clusters have the levels that were in effect then, so these
// numbers must never change. Later features are off until somebody switches them on, because older
// brokers do not know them.
func unrecordedFeature(name string) int16 {
	switch name {
	case FeatureGroup:
		return 1
	case FeatureTransaction:
		return 2
	case FeatureMetadata:
		return 30
	}
	return 0
}

// Feature returns the finalized level of a feature (KIP-584), or 0 if it is off or unknown.
func (img *Image) Feature(name string) int16 {
	if level, ok := img.Features[name]; ok {
		return level
	}
	return unrecordedFeature(name)
}

// ChecksDeliveries reports whether all brokers check tagged.Delivery.
//
// Deprecated: they do at every level.
func (img *Image) ChecksDeliveries() bool { return img.Feature(FeatureQueue) >= 2 }

// bootstrapFeatures returns the records with the features of a new cluster.
func bootstrapFeatures(holdUpgrade bool) []Record {
	var records []Record
	for _, f := range SupportedFeatures() {
		if f.Default > 0 && (f.Name != FeatureRelease || !holdUpgrade) {
			records = append(records, FeatureSet{Name: f.Name, Level: f.Default})
		}
	}
	return records
}

// The upgrade types of UpdateFeatures (KIP-778).
const (
	upgradeFeature    = 1
	downgradeSafely   = 2 // only if it loses no metadata
	downgradeUnsafely = 3
)

// updateFeatures answers UpdateFeatures. It applies all updates or none.
func (d *Decider) updateFeatures(img *Image, req *kmsg.UpdateFeaturesRequest, old *OldBroker) Decision {
	resp := req.ResponseKind().(*kmsg.UpdateFeaturesResponse)
	var records []Record
	var raises []FeatureSet
	for _, u := range requestedFeatures(req) {
		f := d.checkFeature(img, u)
		if f == nil && u.MaxVersionLevel > img.Feature(u.Feature) {
			raises = append(raises, FeatureSet{Name: u.Feature, Level: u.MaxVersionLevel})
			if old != nil && old.Feature == u.Feature {
				f = failf(kerr.InvalidUpdateVersion, "Invalid update version %d for feature %s. Broker %d %s", u.MaxVersionLevel, u.Feature, old.ID, old.Reason)
			}
		}
		if f != nil {
			resp.ErrorCode = f.kerr.Code
			resp.ErrorMessage = kmsg.StringPtr("The update failed for all features since the following feature had an error: " + f.message)
			resp.Results = nil
			return Decision{Response: resp}
		}
		if img.Feature(u.Feature) != u.MaxVersionLevel {
			records = append(records, FeatureSet{Name: u.Feature, Level: u.MaxVersionLevel})
		}
		r := kmsg.NewUpdateFeaturesResponseResult()
		r.Feature, r.ErrorMessage = u.Feature, kmsg.StringPtr("NONE") // as in Kafka
		resp.Results = append(resp.Results, r)
	}
	if req.ValidateOnly {
		records = nil
	}
	return Decision{Records: records, Response: resp, Raises: raises}
}

// requestedFeatures returns the updates of a request, with the upgrade type that version 0
// expresses in another way. As in Kafka, the last update of a feature counts.
func requestedFeatures(req *kmsg.UpdateFeaturesRequest) []kmsg.UpdateFeaturesRequestFeatureUpdate {
	updates := make([]kmsg.UpdateFeaturesRequestFeatureUpdate, 0, len(req.FeatureUpdates))
	at := make(map[string]int, len(req.FeatureUpdates))
	for _, u := range req.FeatureUpdates {
		if req.Version == 0 {
			u.UpgradeType = upgradeFeature
			if u.AllowDowngrade {
				u.UpgradeType = downgradeSafely
			}
		}
		if i, twice := at[u.Feature]; twice {
			updates[i] = u
			continue
		}
		at[u.Feature] = len(updates)
		updates = append(updates, u)
	}
	return updates
}

// checkFeature returns an error, in Kafka's words, if the level of a feature cannot be changed as
// requested.
func (d *Decider) checkFeature(img *Image, u kmsg.UpdateFeaturesRequestFeatureUpdate) *failure {
	refuse := func(format string, args ...any) *failure {
		return failf(kerr.InvalidUpdateVersion, "Invalid update version %d for feature %s. "+format,
			append([]any{u.MaxVersionLevel, u.Feature}, args...)...)
	}
	if u.UpgradeType < upgradeFeature || u.UpgradeType > downgradeUnsafely {
		return refuse("The controller does not support the given upgrade type.")
	}
	if u.MaxVersionLevel < 0 {
		return refuse("A feature version cannot be less than 0.")
	}
	if reason := Unsupported(SupportedFeatures(), u.Feature, u.MaxVersionLevel); reason != "" {
		return refuse("Local controller %d %s", d.Config.NodeID, reason)
	}
	current := img.Feature(u.Feature)
	if u.Feature == FeatureRelease && u.MaxVersionLevel != current {
		return refuse("It rises by itself once all nodes run this release without the setting hold-upgrade.")
	}
	if u.MaxVersionLevel >= current {
		return nil
	}
	switch {
	case u.Feature == FeatureSecurity:
		return refuse("The cluster's metadata may have ACLs or credentials, which brokers without this feature cannot read.")
	case u.Feature == FeatureArchive:
		return refuse("The cluster's partitions may have archived segments, which brokers without this feature cannot find.")
	case u.Feature == featureMirror:
		return refuse("The cluster's topics may be mirrors, whose logs brokers without this feature cannot read.")
	case u.Feature == registering.Feature:
		return refuse("The cluster may have schemas, whose topic brokers without this feature do not protect.")
	case u.Feature == FeatureQueue:
		return refuse("The cluster's queues may have configs that brokers without this feature do not follow.")
	case u.UpgradeType == upgradeFeature:
		return refuse("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case u.Feature == FeatureMetadata && u.UpgradeType == downgradeSafely:
		return failf(kerr.InvalidUpdateVersion, "Unsupported metadata.version downgrade from %d to %d. "+
			"Refusing to perform the requested downgrade because it might delete metadata information.", current, u.MaxVersionLevel)
	case u.Feature == FeatureMetadata:
		return failf(kerr.InvalidUpdateVersion, "Unsupported metadata.version downgrade from %d to %d. "+
			"Unsafe metadata downgrade is not supported in this version.", current, u.MaxVersionLevel)
	}
	return nil
}
