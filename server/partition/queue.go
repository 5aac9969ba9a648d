package partition

import (
	"encoding/binary"
	"math"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
)

// maxQueueSegmentBytes is the largest segment of a queue: disk space is freed in whole segments.
const maxQueueSegmentBytes = 64 << 20

func (m *Manager) queueSegment() int64 {
	if m.QueueSegmentBytes > 0 {
		return min(m.QueueSegmentBytes, maxQueueSegmentBytes)
	}
	return maxQueueSegmentBytes
}

// A queue takes messages of queueMessageBytes, as SQS does. Their batch needs up to
// queueOverheadBytes more: for its header, the key, and the types of attributes.
const (
	queueMessageBytes  = 1 << 20
	queueOverheadBytes = 32 << 10
)

// largestBatch returns the size of the largest batch that producers may send. That is
// max.message.bytes, unless a queue would refuse a message of queueMessageBytes only for
// its overhead.
func largestBatch(c *metadata.TopicConfig) int {
	if c.CleanupAck && c.MaxMessageBytes >= queueMessageBytes {
		return max(c.MaxMessageBytes, queueMessageBytes+queueOverheadBytes)
	}
	return c.MaxMessageBytes
}

// NothingNeeded is the committed offset for ReclaimQueue if no consumer group reads the partition.
const NothingNeeded = log.Offset(math.MaxInt64)

// IsQueue says whether records are deleted after they were acknowledged (cleanup.policy=ack).
func (p *Partition) IsQueue() bool { return p.config.Load().CleanupAck }

// Leads says whether this replica leads and is ready.
func (p *Partition) Leads() bool {
	_, _, err := p.leader(-1)
	return err == nil
}

// Reclaimable is the part of a queue that all share groups had finished at some time.
type Reclaimable struct {
	to     log.Offset
	epoch  log.Epoch
	shared bool // there were share groups then
	// limit is that of reclaimLimit, if decides is set.
	limit   log.Offset
	decides bool
}

// Reclaimable returns the part of a queue that every share group has finished. ok is false if there
// is none, not even behind unfinished records, or if this replica does not lead.
//
// Call it before asking the consumer groups for their committed offsets. A consumer group that
// joins after that must get all records that are produced from then on, even if the share groups
// finish them at once.
func (p *Partition) Reclaimable() (r Reclaimable, ok bool) {
	g, l, err := p.leader(-1)
	if err != nil || !p.IsQueue() {
		return Reclaimable{}, false
	}
	starts := p.delivery.Starts()
	r = Reclaimable{to: p.highWatermark(), epoch: l.Epoch, shared: len(starts) > 0}
	for _, start := range starts {
		r.to = min(r.to, start)
	}
	r.to = p.withoutKept(r.to)
	r.limit, r.decides = p.reclaimLimit(g)
	return r, r.to > p.logStartOffset() || r.decides
}

// ReclaimQueue deletes the records that no group needs any more. r is the part that the share
// groups had finished; groups that were initialised since count, too. committed is the lowest
// offset that a consumer group still needs, or NothingNeeded. A queue without any groups keeps its
// records for later workers. ReclaimQueue does not wait: if the proposal fails, the next call
// proposes again.
func (p *Partition) ReclaimQueue(r Reclaimable, committed log.Offset) {
	if c, current := p.currentConfig(); !current || !c.CleanupAck {
		committed = 0 // the topic may have become a stream, which needs all records
	}
	g := p.group.Load()
	starts := p.delivery.Starts()
	if g != nil && r.decides {
		p.decideReclaim(g, r.epoch, min(r.limit, committed))
	}
	if g == nil || committed == NothingNeeded && (!r.shared || len(starts) == 0) {
		return
	}
	to := min(r.to, committed)
	for _, start := range starts {
		to = min(to, start)
	}
	p.proposeStart(g, r.epoch, to)
}

// proposeStart proposes a log start offset that this replica decided as the leader of an epoch.
func (p *Partition) proposeStart(g *raft.Group, epoch log.Epoch, to log.Offset) {
	if to > p.logStartOffset() {
		g.ProposeIn(epoch, batch.KindLogStart, binary.BigEndian.AppendUint64(nil, uint64(to)))
	}
}

// ExpireQueue removes old records from a queue with cleanup.policy=ack,delete: records that have
// been available for longer than retention.ms, and those beyond retention.bytes. Every share group
// gives them up, unless a member holds them. They are deleted after their dead letters were
// written. Only one goroutine may call it.
func (p *Partition) ExpireQueue() {
	g, l, err := p.leader(-1)
	c, current := p.currentConfig()
	if err != nil || !current || !c.CleanupAck || !c.CleanupDelete {
		return
	}
	excess := p.retentionPoint(-1, c.RetentionBytes, p.now())
	args := delivery.ExpireArgs{Excess: max(excess, p.logStartOffset())}
	if c.RetentionMs >= 0 && p.mayDelete.Holds(p.now()) {
		args.Oldest = p.delivery.Ago(max(milliseconds(c.RetentionMs), queueing.Grace))
		args.Old = p.receivedBefore(args.Oldest)
	}
	p.proposeStart(g, l.Epoch, p.withoutKept(p.delivery.Expire(args)))
}

// receivedBefore returns the offset after the records that the broker received before a time, in ms
// since 1970. It returns 0 if the log cannot be read.
func (p *Partition) receivedBefore(ms int64) log.Offset {
	hw := p.highWatermark()
	found, ok, err := p.plog.OffsetForTime(ms, p.logStartOffset(), hw)
	switch {
	case err != nil:
		return 0
	case !ok:
		return hw
	}
	return min(found.Offset, hw)
}

// The smallest active segment, in bytes, that deleteDrained replaces: drainedBytes if entries were
// appended since the last sweep, restingBytes if not.
const (
	drainedBytes = 256 << 10
	restingBytes = 4 << 10
)

// deleteDrained starts a new segment if all records in the active one are deleted or archived, so
// that the old one can be removed. Each replica decides this for itself.
func (p *Partition) deleteDrained() error {
	g := p.group.Load()
	if g == nil {
		return nil
	}
	least, last := int64(drainedBytes), p.plog.LastIndex()
	if last == p.seen {
		least = restingBytes
	}
	p.seen = last
	rolled, err := p.plog.RollDrained(p.localStart(), least)
	// The Raft host trims all logs but the ephemeral ones.
	if due := rolled || p.plog.Ephemeral() && p.plog.Trimmable(p.localStart()); err != nil || !due {
		return err
	}
	return g.Checkpoint() // this removes the segments below the log start
}

// Queues returns the partitions of queues that this node leads and that have records.
func (m *Manager) Queues() []*Partition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var led []*Partition
	for _, r := range m.replicas {
		if p := r.partition; p != nil && p.IsQueue() && p.highWatermark() > p.logStartOffset() && p.Leads() {
			led = append(led, p)
		}
	}
	return led
}
