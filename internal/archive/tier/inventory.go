package tier

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/object"
	"balsa/internal/archive/replica"
	"balsa/internal/archive/store"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
)

// The inventory lets a reader tell from the objects alone that a segment is missing.
//
// Each node keeps one object in the store: the topics that exist, and the archived range of each
// partition that it leads or has led. The object follows the catalogs within a few seconds. The
// nodes never act on it, so a wrong or lost inventory harms no record.

const inventoryPrefix = "inventory-"

// inventoryName returns the name of a node's inventory in the store.
func inventoryName(node raft.NodeID) string {
	return fmt.Sprintf("%s/%s%d", catalog.Root, inventoryPrefix, node)
}

// ParseInventoryName returns the node of an inventory, by its base name.
func ParseInventoryName(base string) (node raft.NodeID, ok bool) {
	id, ok := strings.CutPrefix(base, inventoryPrefix)
	n, err := strconv.ParseInt(id, 10, 32)
	return raft.NodeID(n), ok && err == nil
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

// readInventory returns the inventory of a node. Errors include store.ErrNotFound and
// store.ErrDamaged.
func readInventory(ctx context.Context, s store.Store, node raft.NodeID) (*inventory, error) {
	body, _, err := s.Get(ctx, inventoryName(node), 0, store.ToEnd)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	v := new(inventory)
	if _, _, err := object.ReadTable(body, v); err != nil {
		return nil, fmt.Errorf("read %s: %w", inventoryName(node), err)
	}
	return v, nil
}
