package tier

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
)

// The inventory lets a reader tell from the objects alone that a segment is missing.
//
// Each node keeps a store.Series: the topics that exist, and the archived range of each
// partition that it leads or has led. The object follows the catalogs within a few seconds, and
// the topics without segments within minutes. The nodes never act on it, so a wrong or lost
// inventory harms no record.

const inventoryPrefix = "inventory-"

// inventoryName returns the first name of a node's inventory in the store.
func inventoryName(node raft.NodeID) string {
	return fmt.Sprintf("%s/%s%d", catalog.Root, inventoryPrefix, node)
}

// ParseInventoryName returns the node of an inventory, by its base name.
func ParseInventoryName(base string) (node raft.NodeID, ok bool) {
	id, ok := strings.CutPrefix(base, inventoryPrefix)
	id, _, _ = strings.Cut(id, ".")
	n, err := strconv.ParseInt(id, 10, 32)
	_, inSeries := store.SeriesNumber(inventoryPrefix+id, base)
	return raft.NodeID(n), ok && err == nil && inSeries
}

// inventory is the content of the object.
type inventory struct {
	timeline int32
	version  uint64 // of the metadata that has nodes and topics
	nodes    []raft.NodeID
	topics   []InventoryTopic
	ranges   []archivedRange
}

// InventoryTopic is a topic that exists.
type InventoryTopic struct {
	ID         [16]byte
	Name       string // empty: unknown
	Partitions int32
}

// archivedRange describes the segments of a partition from its log start offset on.
type archivedRange struct {
	id       raft.GroupID
	epoch    log.Epoch // of the leader
	from, to log.Offset
	// nonces is the sum of the segments' nonces. It tells a segment from the remains of another
	// upload of the same records.
	nonces uint64
}

func archivedOf(l *replica.Leader, v *replica.View) archivedRange {
	a := archivedRange{id: l.ID, epoch: l.Epoch, from: v.LogStart, to: v.LogStart}
	segments := v.Catalog.From(v.LogStart)
	if len(segments) > 0 {
		a.from, a.to = segments[0].Base, v.Catalog.End()
	}
	for i := range segments {
		a.nonces += segments[i].Nonce
	}
	return a
}

const inventoryVersion = 1

// Fields implements wire.Message.
func (v *inventory) Fields(f *wire.Fields) {
	const leastNode, leastTopic, leastRange = 1, 18, 28
	f.Version(inventoryVersion)
	wire.Int(f, &v.timeline)
	wire.Uint(f, &v.version)
	wire.ListOrNil(f, &v.nodes, leastNode, func(n *raft.NodeID) { wire.Int(f, n) })
	wire.ListOrNil(f, &v.topics, leastTopic, func(t *InventoryTopic) {
		wire.ID(f, &t.ID)
		f.Str(&t.Name)
		wire.Int(f, &t.Partitions)
	})
	wire.ListOrNil(f, &v.ranges, leastRange, func(a *archivedRange) {
		wire.ID(f, &a.id.Topic)
		wire.Int(f, &a.id.Partition)
		wire.Int(f, &a.epoch)
		wire.Int(f, &a.from)
		wire.Int(f, &a.to)
		wire.Fixed64(f, &a.nonces)
	})
}

// isAfter reports whether an inventory has a later timeline, or later metadata.
func (v *inventory) isAfter(other *inventory) bool {
	return cmp.Or(cmp.Compare(v.timeline, other.timeline), cmp.Compare(v.version, other.version)) > 0
}

// readInventory returns the inventory of a node. names is a listing of catalog.Root. Errors include
// store.ErrNotFound and store.ErrDamaged.
//
// Of several names the last counts, unless another has later metadata: a writer may have gone back
// to the first.
func readInventory(ctx context.Context, s store.Store, node raft.NodeID, names []string) (*inventory, error) {
	numbered := map[int]string{}
	for _, name := range names {
		if number, ok := store.SeriesNumber(path.Base(inventoryName(node)), name); ok {
			numbered[number] = catalog.Root + "/" + name
		}
	}
	if len(numbered) == 0 { // a listing may lag
		numbered[0] = inventoryName(node)
	}
	var latest *inventory
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(numbered))) {
		switch v, err := readInventoryObject(ctx, s, numbered[number]); {
		case err != nil && (latest == nil || !store.IsLoss(err)):
			return nil, err
		case err == nil && (latest == nil || v.isAfter(latest)):
			latest = v
		}
	}
	return latest, nil
}

func readInventoryObject(ctx context.Context, s store.Store, name string) (*inventory, error) {
	body, _, err := s.Get(ctx, name, 0, store.ToEnd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	v := new(inventory)
	if _, _, err := object.ReadTable(body, v); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return v, nil
}
