package metadata

import (
	"maps"
	"slices"

	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/registering"
	"balsa/raft"
)

const (
	// FeatureRelease is balsa.version. Each release that stores or sends something new adds one level,
	// which the controller sets when all nodes run that release.
	FeatureRelease = "balsa.version"
	// ReleaseLevel is the level of this release. At it the metadata has the cluster settings, and knows
	// which topics follow the default replication factor.
	ReleaseLevel = 7
)

// MissingFloor returns the levels that every supported release has, and that the cluster lacks.
func (img *Image) MissingFloor() (missing []FeatureSet) {
	for _, f := range []FeatureSet{
		{featureMirror, 1},
		{FeatureQueue, queueing.SourcesLevel},
		{registering.Feature, 1},
		{FeatureSecurity, OwnersLevel},
	} {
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
	for _, id := range slices.SortedFunc(maps.Keys(img.Topics), TopicID.Compare) {
		t := img.Topics[id]
		if len(t.Partitions[0].Target()) == factor && !t.Protected() && !img.Routing.Queue(t.Name).IsExclusive() {
			following = append(following, id)
		}
	}
	if len(following) > 0 {
		records = append(records, defaultReplicasSet{following, true})
	}
	return records
}
