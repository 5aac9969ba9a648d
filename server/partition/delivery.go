package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition/replica"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// DeadLetters writes dead letters to a topic, also if other nodes lead its partitions.
type DeadLetters interface {
	// WriteDeadLetters returns when the records are committed. If it fails, the first written
	// records are committed. from is the partition that the records come from: their order is kept.
	WriteDeadLetters(
		ctx context.Context, topic string, from metadata.TopicPartition, records []batch.Record,
	) (written int, err error)
}

// Delivery returns the part of the replica that delivers records to share groups.
func (p *Partition) Delivery() *delivery.Engine { return p.delivery }

func (m *Manager) newDelivery(p *Partition) *delivery.Engine {
	return delivery.New(p.life, delivery.Config{
		Topic: p.Topic, TopicID: p.ID.Topic, Partition: p.ID.Partition, Log: deliveryLog{p},
		IsQueue: p.IsQueue, Delay: func() time.Duration { return milliseconds(p.config.Load().DelayMs) },
		GroupConfig:   func(group string) delivery.GroupConfig { return m.groupConfig(p, group) },
		ConfigVersion: func() uint64 { return p.image().Version + p.configured.Load() },
		WriteDeadLetters: func(ctx context.Context, topic string, records []batch.Record) (int, error) {
			return m.DeadLetters.WriteDeadLetters(ctx, topic, p.TopicPartition(), records)
		},
		Now: p.correctNow, Logger: m.Logger, Turns: &m.filters,
		ReceivedBefore: p.receivedBefore, FreedBelow: func() log.Offset { return p.reclaimState().reached },
		CaughtUp: m.caughtUp.Load, Bounds: m.Bounds, Indexes: m.ledgers.indexes,

		ClockAgreed:  m.ClockAgreed,
		WorkerErrors: m.ledgers.workerErrors,
	})
}

// groupConfig returns the settings of a share group for a partition, in the form that package
// delivery needs.
func (m *Manager) groupConfig(p *Partition, group string) delivery.GroupConfig {
	image := p.image()
	c := p.resolver.ShareConfig(image, group, p.IsQueue())
	config := delivery.GroupConfig{
		Policy: share.Policy{
			LockMs: c.LockDuration.Milliseconds(), DeliveryLimit: c.DeliveryLimit, MaxLocks: c.MaxLocks,
			Renew: c.Renew, Ordered: c.KeyOrder,
		},
		ReadCommitted:   c.ReadCommitted,
		DeadLetterTopic: c.DeadLetterTopic, DeadLetterCopies: c.DeadLetterCopies,
		Filter: image.ShareFilter(group, p.Topic), Fair: c.Fair, Limits: keylimit.Read(image.GroupConfigs(group)),
		Paused: keylimit.Paused(image.GroupConfigs(group), p.Topic), Queue: p.queueRules(image),
	}
	if _, _, ok := image.Routing.Queue(p.Topic).DeadLetterExchange(); ok && group == p.Topic {
		config.DeadLetterTopic = cmp.Or(config.DeadLetterTopic, routing.ToExchange)
	}
	// A queue's consumer reads only the queue and its subscriptions.
	config.Reserved = (group == p.Topic || config.Filter != "") && image.Routing.Reserved(group)
	if m.Verdict != nil {
		config.Verdict = m.Verdict(image, group, p.Topic)
	}
	return config
}

// deliveryLog shows a Partition as a delivery.Log.
type deliveryLog struct{ p *Partition }

var _ delivery.Log = deliveryLog{}

func (l deliveryLog) Leadership() (raft.Leadership, error) {
	_, term, err := l.p.leader(-1)
	return term, err
}

func (l deliveryLog) LogStart() log.Offset      { return l.p.logStartOffset() }
func (l deliveryLog) HighWatermark() log.Offset { return l.p.highWatermark() }

func (l deliveryLog) ReadableEnd(committed bool) log.Offset {
	if committed {
		return l.p.lastStableOffset()
	}
	return l.p.plog.NextOffset()
}

func (l deliveryLog) Read(from, to log.Offset, maxBytes int, committed bool) (log.Slice, []log.AbortedTxn, error) {
	s, aborted, err := l.p.read(from, to, maxBytes, true, committed)
	if errors.Is(err, replica.ErrLoading) {
		err = delivery.ErrLoading
	}
	return s, aborted, err
}

func (l deliveryLog) Compacted() bool {
	copied := mirroring.Phase(l.p.phase.Load()) != mirroring.Unused // the source may have compacted it
	return copied || l.p.machine.Compacted() || l.p.reclaimState().reached > 0
}

func (l deliveryLog) HasSpace() bool { return l.p.group.Load().Space() != raft.SpaceCritical }

func (l deliveryLog) Propose(epoch log.Epoch, entry []byte) delivery.Proposal {
	return deliveryProposal{l.p.group.Load().ProposeIn(epoch, batch.KindShare, entry)}
}

func (l deliveryLog) ProposeBehind(epoch log.Epoch, end log.Offset, entry []byte) delivery.Proposal {
	return deliveryProposal{l.p.group.Load().ProposeBehind(epoch, end, batch.KindShare, entry)}
}

// deliveryProposal is a proposal whose errors are Kafka's.
type deliveryProposal struct{ *raft.Proposal }

func (p deliveryProposal) Wait(ctx context.Context) error {
	if err := p.Proposal.Wait(ctx); err != nil {
		return produceError(err)
	}
	return nil
}

// ShareInitialize gives a share group a state on this partition, if it has none. The state starts
// where share.auto.offset.reset says. See delivery.Engine.Initialize.
func (p *Partition) ShareInitialize(ctx context.Context, group string, epoch share.Epoch) error {
	if _, _, err := p.leader(-1); err != nil {
		return err
	}
	start, err := p.initialShareStart(group)
	if err != nil {
		return err
	}
	return p.delivery.Initialize(ctx, group, epoch, start)
}

// initialShareStart returns the offset at which a new group starts, as share.auto.offset.reset
// says.
func (p *Partition) initialShareStart(group string) (log.Offset, error) {
	image := p.image()
	queue := p.IsQueue() || p.resolver.IsQueue(image, p.Topic) // the first lags until Sync
	c := p.resolver.ShareConfig(image, group, queue)
	start, end := p.logStartOffset(), p.highWatermark()
	if c.ReadCommitted {
		end = min(end, p.lastStableOffset())
	}
	switch {
	case c.Start.Earliest:
		return start, nil
	case c.Start.Ago <= 0:
		return end, nil
	}
	found, ok, err := p.offsetForTime(p.now().Add(-c.Start.Ago).UnixMilli(), start, end)
	if err != nil {
		return 0, readError(err)
	}
	if !ok {
		return end, nil
	}
	return found.Offset, nil
}

// ShareAdd is ShareInitialize for a partition that was added to a topic which the group already
// reads. The state starts at the log start offset, so that the group gets the records that were
// written before it learnt of the partition.
func (p *Partition) ShareAdd(ctx context.Context, group string, epoch share.Epoch) error {
	return p.delivery.Initialize(ctx, group, epoch, p.logStartOffset())
}

// ShareReset replaces a group's state by a new one that starts at an offset (LatestTimestamp: the
// high watermark, EarliestTimestamp: the log start offset). An offset below the log start offset
// means the log start offset, as in Kafka. Errors are those of delivery.Engine.Reset, and
// OFFSET_OUT_OF_RANGE.
func (p *Partition) ShareReset(ctx context.Context, group string, epoch share.Epoch, to log.Offset) error {
	switch start, end := p.logStartOffset(), p.highWatermark(); {
	case to == LatestTimestamp:
		to = end
	case to == EarliestTimestamp:
		to = start
	case 0 <= to && to < start:
		to = start
	case to < start || to > end:
		return fmt.Errorf("%w: cannot start at offset %d, the log has %d to %d", kerr.OffsetOutOfRange, to, start, end)
	}
	return p.delivery.Reset(ctx, group, epoch, to)
}
