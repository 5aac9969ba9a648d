package tier

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"balsa/raft"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// clusterInventory joins the inventories of all nodes in the latest timeline.
type clusterInventory struct {
	newest *inventory // by the version of the metadata; nil if there is no inventory
	ranges map[raft.GroupID]archivedRange
	// losses are the inventories that are gone or damaged, and silent the nodes that have not
	// written one in this timeline.
	losses  []error
	silent  []raft.NodeID
	folders []string // in catalog.Root
}

// joinInventories reads the inventories. writers are the nodes that are known to keep one.
func joinInventories(ctx context.Context, s store.Store, writers []raft.NodeID) (*clusterInventory, error) {
	names, err := s.List(ctx, catalog.Root)
	if err != nil {
		return nil, err
	}
	v, nodes := &clusterInventory{ranges: map[raft.GroupID]archivedRange{}, folders: names}, slices.Clone(writers)
	for _, name := range names {
		if node, ok := ParseInventoryName(name); ok && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	all, lost := map[raft.NodeID]*inventory{}, map[raft.NodeID]error{}
	for _, node := range nodes {
		one, err := readInventory(ctx, s, node, names)
		switch {
		case store.IsLoss(err):
			lost[node] = err
			continue
		case err != nil:
			return nil, err
		case v.newest == nil || one.isAfter(v.newest):
			v.newest = one
		}
		all[node] = one
	}
	if v.newest != nil {
		nodes = v.newest.nodes // the others have left the cluster
		maps.DeleteFunc(all, func(_ raft.NodeID, one *inventory) bool { return one.timeline != v.newest.timeline })
	}
	for _, node := range slices.Sorted(slices.Values(nodes)) {
		if err := lost[node]; err != nil {
			v.losses = append(v.losses,
				fmt.Errorf("%w of node %d, %s: %w", ErrNoInventory, node, inventoryName(node), err))
		} else if all[node] == nil {
			v.silent = append(v.silent, node)
		}
	}
	for _, one := range all {
		for _, a := range one.ranges {
			if other, known := v.ranges[a.id]; !known || a.epoch > other.epoch {
				v.ranges[a.id] = a
			}
		}
	}
	return v, nil
}

// listTopics returns the topics that have folders, for an archive that says nothing else about
// them. It leaves out those that are marked as deleted.
func (v *clusterInventory) listTopics(ctx context.Context, s store.Store) (topics []InventoryTopic, err error) {
	for _, folder := range v.folders {
		id, ok := catalog.ParseTopicFolder(folder)
		if !ok {
			continue
		}
		names, err := s.List(ctx, catalog.TopicFolder(id))
		if err != nil {
			return nil, err
		}
		t := InventoryTopic{ID: id}
		for _, name := range names {
			if n, err := strconv.ParseUint(strings.TrimSuffix(name, "/"), 10, 20); err == nil {
				t.Partitions = max(t.Partitions, int32(n)+1)
			}
		}
		if !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "deleted-") }) {
			topics = append(topics, t)
		}
	}
	return topics, nil
}
