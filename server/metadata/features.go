package metadata

import (
	"fmt"
	"slices"
	"strings"

	"balsa/raft"
)

// This file alone decides what a feature level means. A release has one optional level, ReleaseLevel. The
// next release makes it a part of the floor: the levels that all code assumes.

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
	// FeatureArchive is archive.version, which only balsa has. Level 1 means that the cluster has
	// an archive, so partitions may have a list of archived segments. A broker with the setting
	// archive raises it.
	FeatureArchive = "archive.version"
	// FeatureMetadata is metadata.version. It has no effect here, but Kafka's tools and clients
	// expect one.
	FeatureMetadata = "metadata.version"
)

const (
	// FeatureRelease is balsa.version. Each release that stores or sends something new adds one level,
	// which the controller sets when all nodes run that release.
	FeatureRelease = "balsa.version"
	// ReleaseLevel is the level of this release. At it the metadata has the cluster settings, and knows
	// which topics follow the default replication factor.
	ReleaseLevel = 7
)

// floor has balsa's own features that every cluster must have. Only nodes and commands of the last release
// read their levels.
var floor = []FeatureSet{{"mirror.version", 1}, {"queue.version", 7}, {"registry.version", 1}, {"security.version", 2}}

// Feature is a feature with the levels that this release supports. New clusters begin with the
// Default level.
type Feature struct {
	Name              string
	Min, Max, Default int16
}

// SupportedFeatures returns the features of this release, ordered by name. The levels of
// metadata.version are those of Kafka 4.3.
func SupportedFeatures() []Feature {
	all := []Feature{
		{FeatureArchive, 0, 1, 0},
		{FeatureRelease, 0, ReleaseLevel, ReleaseLevel},
		{FeatureGroup, 0, 1, 1},
		{FeatureMetadata, 7, 30, 30},
		{FeatureShare, 0, 1, 1},
		{FeatureStreams, 0, 1, 1},
		{FeatureTransaction, 0, 2, 2},
	}
	for _, f := range floor { // a node must be able to register before it raises them
		all = append(all, Feature{f.Name, 0, f.Level, f.Level})
	}
	slices.SortFunc(all, func(a, b Feature) int { return strings.Compare(a.Name, b.Name) })
	return all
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

// unrecordedFeature returns the level of a feature that the metadata does not name. Stored metadata may
// name none, so these numbers must never change.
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

// Remembers reports whether the cluster has ReleaseLevel, and so stores the cluster settings.
func (img *Image) Remembers() bool { return img.Feature(FeatureRelease) >= ReleaseLevel }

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

// MissingFloor returns the levels that every supported release has, and that the cluster lacks.
func (img *Image) MissingFloor() (missing []FeatureSet) {
	for _, f := range floor {
		if img.Feature(f.Name) < f.Level {
			missing = append(missing, f)
		}
	}
	for _, name := range []string{FeatureShare, FeatureStreams} { // as in Kafka, an operator may turn these off
		if _, chosen := img.Features[name]; !chosen {
			missing = append(missing, FeatureSet{name, 1})
		}
	}
	return missing
}

// plainPrefixes reports whether a controller of the last release would give a new virtual host no hash. Until
// the floor is raised, this node must check the rights on the name that this controller stores.
func (img *Image) plainPrefixes() bool { return img.Feature("queue.version") < 7 }

// Process is what a running node of this release tells the controller about itself.
type Process struct {
	Incarnation  [16]byte
	HoldsUpgrade bool
	Declared     Settings
}

// Upgrade returns the records that raise the cluster to ReleaseLevel. There are none unless the current
// process of every node is among processes, and none of them holds the upgrade back.
func (d *Decider) Upgrade(img *Image, processes map[raft.NodeID]Process) []Record {
	if img.Remembers() {
		return nil
	}
	declared := map[raft.NodeID]Settings{}
	for _, id := range d.knownBrokers(img) {
		p, answered := processes[id]
		b, registered := img.Brokers[id]
		if !answered || !registered || p.Incarnation != b.Incarnation || p.HoldsUpgrade {
			return nil
		}
		declared[id] = p.Declared
	}
	records := append([]Record{FeatureSet{FeatureRelease, ReleaseLevel}}, d.declare(img, declared)...)
	// Nobody knows whether the creators of these topics chose the number. More replicas lose nothing.
	var following []TopicID
	factor := d.defaultReplication(img)
	for id, t := range img.Topics() {
		if len(t.Partitions[0].Target()) == factor && !t.Protected() && !img.Routing.Queue(t.Name).IsExclusive() {
			following = append(following, id)
		}
	}
	if len(following) > 0 {
		records = append(records, defaultReplicasSet{following, true})
	}
	return records
}
