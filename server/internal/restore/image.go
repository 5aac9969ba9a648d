package restore

import (
	"maps"
	"slices"

	"balsa/raft"
	"balsa/server/cluster"
)

// The old cluster may have used versions of the metadata, producer ids and epochs of coordinators
// that its last backup of them lacks, and that other groups know. The new cluster begins far beyond
// them.
const (
	versionMargin  = 1 << 20
	producerMargin = 1 << 24
	epochMargin    = 1 << 12
)

// newImage returns the metadata of a new cluster with some topics of an old one. It has no id yet.
func newImage(old *cluster.Image, wanted func(*cluster.Topic) bool, nodes []raft.NodeID, hasArchive bool) *cluster.Image {
	image, empty := *old, cluster.NewImage()
	image.Version, image.NextProducer = old.Version+versionMargin, old.NextProducer+producerMargin
	image.Brokers, image.Unregistered = empty.Brokers, empty.Unregistered
	image.Topics, image.TopicsByName, image.BrokerConfigs = empty.Topics, empty.TopicsByName, empty.BrokerConfigs
	if defaults := old.BrokerConfigs[raft.NoNode]; defaults != nil {
		image.BrokerConfigs[raft.NoNode] = defaults // the configs of single brokers belong to the old machines
	}
	if image.Features = maps.Clone(old.Features); !hasArchive {
		delete(image.Features, cluster.FeatureArchive)
	}
	placed := 0
	for _, id := range slices.SortedFunc(maps.Keys(old.Topics), cluster.TopicID.Compare) {
		t := *old.Topics[id]
		if !wanted(&t) {
			continue
		}
		t.Configs, t.Partitions = t.OwnConfigs(), slices.Clone(t.Partitions)
		for n, p := range t.Partitions {
			t.Partitions[n] = cluster.Partition{Replicas: place(p.Target(), nodes, placed, t.Internal())}
			placed++
		}
		image.Topics[id], image.TopicsByName[t.Name] = &t, &t
	}
	return &image
}

// place returns the replicas of the nth partition. It keeps its old ones if the new cluster has
// nodes with their ids. Otherwise it gets as many others, in turn. A shard gets the number that a
// new cluster of this size would give it.
func place(old, nodes []raft.NodeID, nth int, shard bool) []raft.NodeID {
	count := min(len(old), len(nodes))
	if shard {
		count = min(cluster.CoordinatorReplicas, len(nodes))
	}
	if len(old) == count && !slices.ContainsFunc(old, func(id raft.NodeID) bool { return !slices.Contains(nodes, id) }) {
		return old
	}
	replicas := make([]raft.NodeID, count)
	for i := range replicas {
		replicas[i] = nodes[(nth+i)%len(nodes)]
	}
	return replicas
}
