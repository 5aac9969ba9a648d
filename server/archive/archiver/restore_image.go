package archiver

import (
	"maps"
	"slices"
	"strings"

	"balsa/protocol/rules/archiving"
	"balsa/protocol/rules/recoveryplan"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
)

// The old cluster may have used versions of the metadata, producer ids and epochs of coordinators
// that its last backup of them lacks, and that other groups know. The new cluster begins far beyond
// them.
const (
	versionMargin = 1 << 20
	epochMargin   = 1 << 12
)

// restoredImage returns the metadata of a new cluster with some topics of an old one. It has no id
// yet.
func restoredImage(
	old *metadata.Image, wanted func(*metadata.Topic) bool, nodes []raft.NodeID, hasArchive bool,
) *metadata.Image {
	image, empty := *old, metadata.NewImage()
	image.Version, image.NextProducer = old.Version+versionMargin, old.NextProducer+recoveryplan.ProducerMargin
	image.Brokers, image.Unregistered = empty.Brokers, empty.Unregistered
	image.BrokerConfigs = empty.BrokerConfigs
	defaults := maps.Clone(old.BrokerConfigs[raft.NoNode])
	delete(defaults, archiving.PromoteConfig) // the orders were about the old archive
	delete(defaults, archiving.ConfirmConfig)
	delete(defaults, archiving.SnapshotConfig)
	if len(defaults) > 0 {
		image.BrokerConfigs[raft.NoNode] = defaults // the configs of single brokers belong to the old machines
	}
	image.Settings = empty.Settings
	settings := maps.Clone(old.Settings[raft.NoNode])
	if settings.FitTo(len(nodes)); !hasArchive {
		delete(settings, metadata.SettingBackup)
	}
	if len(settings) > 0 {
		image.Settings[raft.NoNode] = settings
	}
	if image.Features = maps.Clone(old.Features); !hasArchive {
		delete(image.Features, metadata.FeatureArchive)
	}
	placed := 0
	var leftOut []string
	for _, stored := range old.Topics() {
		t := *stored
		if !wanted(&t) {
			image.DeleteTopic(stored)
			leftOut = append(leftOut, t.Name)
			continue
		}
		t.Configs, t.Partitions = t.OwnConfigs(), slices.Clone(t.Partitions)
		for n, p := range t.Partitions {
			t.Partitions[n] = metadata.Partition{Replicas: placeReplicas(p.Target(), nodes, placed, t.Internal())}
			placed++
		}
		image.SetTopic(&t)
	}
	backup.DropRouting(&image, leftOut)
	return withoutStraySchedules(&image)
}

// withoutStraySchedules removes the schedules of the queues that an image lacks, with their owners.
// Otherwise a later queue of the same name would get their messages. It does not change the maps that
// the image shares with others.
func withoutStraySchedules(image *metadata.Image) *metadata.Image {
	for group, configs := range image.AllGroupConfigs() {
		if image.Topic(group) == nil {
			configs = maps.Clone(configs)
			maps.DeleteFunc(
				configs, func(name, _ string) bool { return strings.HasPrefix(name, schedule.ConfigPrefix) },
			)
			image.SetGroupConfigs(group, configs)
		}
	}
	for group, owners := range image.AllOwners() {
		if image.Topic(group) == nil {
			owners = maps.Clone(owners)
			maps.DeleteFunc(owners, func(key owner.Key, _ owner.Owner) bool { return key.Kind == owner.Schedule })
			image.SetOwners(group, owners)
		}
	}
	return image
}

// placeReplicas returns the replicas of the nth partition. It keeps its old ones if the new cluster
// has nodes with their ids. Otherwise it gets as many others, round-robin. A shard gets the number
// that a new cluster of this size would give it.
func placeReplicas(old, nodes []raft.NodeID, nth int, shard bool) []raft.NodeID {
	count := min(len(old), len(nodes))
	if shard {
		count = min(metadata.CoordinatorReplicas, len(nodes))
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
