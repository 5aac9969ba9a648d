package recovery

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"balsa/log/batch"
	"balsa/protocol/rules/archiving"
	"balsa/protocol/rules/recoveryplan"
	"balsa/raft"
	"balsa/server/metadata"
)

// change is the part of a recovery that the metadata records.
type change struct {
	Lost     []raft.NodeID `json:"lost"`
	Revivals []revival     `json:"revivals"`
	Timeline int           `json:"timeline"` // the latest one of the archive
	// Seen and Term are the arguments of raft.Group.Force. Seen is nil if the metadata has a majority.
	Seen *raft.Standing `json:"seen,omitzero"`
	Term uint64         `json:"term,omitzero"`
}

// commit writes a change if this node leads the metadata, or is to do so by force. It returns the version
// after the change, or 0.
func (n *node) commit(ctx context.Context, c *change) (_ uint64, err error) {
	image := n.Machine.Image()
	if c.Seen != nil {
		if image, err = n.replay(c.Seen); err != nil {
			return 0, err
		}
	} else if !n.Metadata.Leadership().Ready {
		return 0, nil
	}
	entry := metadata.Entry{Base: image.Version, Nonce: rand.Uint64(), Records: c.records(image)}
	outcome := n.Machine.Expect(entry.Nonce)
	defer n.Machine.Forget(entry.Nonce)
	if c.Seen != nil {
		err = n.Metadata.Force(ctx, *c.Seen, c.Term, entry.Encode())
	} else {
		err = n.Metadata.Propose(batch.KindData, entry.Encode()).Wait(ctx)
	}
	if err != nil {
		return 0, err
	}
	select {
	case o := <-outcome:
		if o.Applied {
			return o.Version, nil
		}
		return 0, errors.New("the metadata has changed meanwhile")
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// records returns the records of a change. The lost nodes are unregistered, so new topics avoid them. They
// stay in the assignments, so each partition gets its replicas back when they join with empty disks.
func (c *change) records(image *metadata.Image) []metadata.Record {
	records := []metadata.Record{metadata.ProducerIDsAllocated{Next: image.NextProducer + recoveryplan.ProducerMargin}}
	for _, id := range c.Lost {
		if !image.Unregistered[id] {
			records = append(records, metadata.BrokerUnregistered{ID: id})
		}
	}
	for _, r := range c.Revivals {
		if p, ok := image.Partition(r.Group.Topic, r.Group.Partition); ok && !slices.Contains(p.Replicas, r.Node) {
			records = append(
				records,
				metadata.PartitionChanged{
					Topic: r.Group.Topic, Number: r.Group.Partition, Partition: moveTo(p, r.Node),
				},
			)
		}
	}
	if order, needed := c.promotion(image); needed {
		records = append(records, metadata.ConfigChanged{
			Scope: metadata.ScopeBroker, Broker: raft.NoNode, Key: archiving.PromoteConfig, Value: new(order.String()),
		})
	}
	return records
}

// moveTo begins a reassignment in which node takes the place of a partition's last replica.
func moveTo(p metadata.Partition, node raft.NodeID) metadata.Partition {
	target, added := p.Target(), []raft.NodeID{node}
	return metadata.Partition{
		Replicas: slices.Concat(added, p.Replicas), Adding: slices.Concat(added, p.Adding),
		Removing: slices.Concat(target[len(target)-1:], p.Removing), Epoch: p.Epoch + 1,
	}
}

// promotion returns the order to begin a timeline, unless that of an earlier recovery is still due.
func (c *change) promotion(image *metadata.Image) (_ archiving.Promote, needed bool) {
	timeline := max(c.Timeline, 1)
	earlier, _ := archiving.ParsePromote(image.BrokerConfigs[raft.NoNode][archiving.PromoteConfig])
	due := earlier.IsRecovery() && earlier.Timeline > timeline
	return archiving.AfterRecovery(timeline + 1), image.Feature(metadata.FeatureArchive) > 0 && !due
}
