package partition

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
)

// Append is a batch or a transaction marker that was proposed and may not be committed yet.
type Append struct {
	partition *Partition
	batch     batch.Batch
	proposal  *raft.Proposal // nil if the batch repeats one that is already committed
	header    batch.Header   // of the batch as proposed, before the log numbered it
	duplicate sequenced      // the committed batch that this one repeats; set if proposal is nil
	original  *log.Offset    // the offset to answer if all records repeat earlier ones: see produceOnce
	dropped   *duplicates    // nil if all records are new
	marker    *Marker        // nil for a batch of records

	enforces bool // Wait calls enforceRules
	hasTTL   bool // a record has a time to live of its own

	once sync.Once
	base log.Offset // set by once, when the proposal has settled
}

// Produced is the result of a successful Append.
type Produced struct {
	BaseOffset     log.Offset
	LogAppendTime  int64 // ms since 1970, or -1 with message.timestamp.type=CreateTime
	LogStartOffset log.Offset
	Repeated       []Repeated // records that were not stored (queue.deduplication)
}

// Produce validates b (leadership, size, checksum, records, timestamps, idempotence, transaction)
// and proposes it. It does not wait for the disk. It waits for the other nodes only before it returns
// OUT_OF_ORDER_SEQUENCE_NUMBER. Batches are stored in the order of the calls.
//
// Produce changes b in place, and b must stay untouched until the Append is settled. A batch that
// begins a transaction on this partition needs a Verification that the transaction coordinator has
// confirmed; for other batches v is nil.
//
// Errors: NOT_LEADER_OR_FOLLOWER, CORRUPT_MESSAGE, INVALID_RECORD, MESSAGE_TOO_LARGE,
// INVALID_TIMESTAMP, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE,
// KAFKA_STORAGE_ERROR, and POLICY_VIOLATION at a limit of package bounds, from a full queue, from a
// mirror and from the log of the schema registry.
//
// It marks the records that pose as dead letters of topics to which the sender may not write, and
// those that name another user as their sender.
func (p *Partition) Produce(from Sender, b batch.Batch, v *Verification) (*Append, error) {
	return p.produce(b, v, produceOptions{
		minSpace: raft.SpaceAmple, maxBytes: largestBatch(p.config.Load()),
		mayWrite: from.MayWrite, user: from.User, client: from.Client, onFull: from.OnFull, registry: from.Registry,
	})
}

// Sender describes the client that produces a batch.
type Sender struct {
	Client   string                  // its id, for warnings about its records
	MayWrite func(topic string) bool // nil: it may write to all topics
	// User is the only name that its records may have as queueing.UserIDHeader. Empty: any. It needs MayWrite.
	User     string
	OnFull   queueing.OnFull
	Registry bool // it is the schema registry
}

// largestDeadLetter bounds a batch of dead letters, in bytes. Clients must be able to fetch it.
const largestDeadLetter = 32 << 20

// ProduceDeadLetters is Produce for dead letters, with three exceptions. They may be written while
// disk space is low, because the dead records are only deleted after that. They may exceed
// max.message.bytes, because the headers of a dead letter make the record larger: above
// largestDeadLetter the error is MESSAGE_TOO_LARGE. And they are never taken for duplicates,
// because two different messages with the same value may die.
func (p *Partition) ProduceDeadLetters(b batch.Batch) (*Append, error) {
	a, err := p.produce(b, nil, produceOptions{minSpace: raft.SpaceLow, maxBytes: largestDeadLetter, fromBroker: true})
	if errors.Is(err, batch.ErrTooLarge) {
		return nil, fmt.Errorf("%w: %w", kerr.MessageTooLarge, err)
	}
	return a, err
}

// produceOptions depend on who writes a batch.
type produceOptions struct {
	minSpace   raft.Space // refuse the batch when less space than this is left
	maxBytes   int        // the largest batch
	fromBroker bool       // a tick or dead letters: neither deduplicated nor counted as a new producer
	tick       bool       // the batch is that of a schedule: see ProduceTick
	registry   bool       // the client is the schema registry
	// mayWrite says to which topics the client may write; nil: to all.
	mayWrite func(topic string) bool
	user     string // Sender.User
	client   string // its id
	onFull   queueing.OnFull
	// inspector is nil for dead letters and ticks: nobody could correct their headers.
	inspector *inspector
	policyTTL bool // limitTTL has given the records a time to live
}

func (p *Partition) produce(b batch.Batch, v *Verification, opts produceOptions) (*Append, error) {
	g, l, err := p.leader(-1)
	if err != nil {
		return nil, err // check this first: validating the records takes time
	}
	if p.isRegistryLog && !opts.registry {
		return nil, errRegistryLog
	}
	if p.IsMirror() {
		if err := p.admitWriter(); err != nil {
			return nil, err
		}
	}
	if g.Space() > opts.minSpace {
		return nil, &FullDiskError{Nodes: g.FullDisks()}
	}
	if !opts.fromBroker {
		opts.inspector = p.newInspector()
	}
	a, err := p.checkAndPropose(b, v, opts)
	if full, ok := errors.AsType[*fullError](err); ok {
		return nil, p.refuseFull(g, l, full)
	}
	if errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		return nil, p.confirmRefusal(g, l, err)
	}
	return a, err
}

// confirmRefusal returns refusal if this replica really leads, else NOT_LEADER_OR_FOLLOWER. A
// deposed leader lacks the batches that its successor has stored, so it sees a gap in the sequence
// numbers where there is none. A producer would take that for a loss of acknowledged records.
func (p *Partition) confirmRefusal(g *raft.Group, l raft.Leadership, refusal error) error {
	return cmp.Or(p.confirmLeadership(g, l), refusal)
}

// confirmLeadership returns NOT_LEADER_OR_FOLLOWER unless a majority still follows this replica.
func (p *Partition) confirmLeadership(g *raft.Group, l raft.Leadership) error {
	ctx, cancel := context.WithTimeout(p.life, readyTimeout)
	defer cancel()
	if g.ConfirmLeadership(ctx, l.Epoch) != nil {
		return fmt.Errorf("%w: this replica cannot confirm that it still leads", kerr.NotLeaderForPartition)
	}
	return nil
}

// checkAndPropose validates a batch, checks its sequence numbers and its transaction, and proposes it.
func (p *Partition) checkAndPropose(b batch.Batch, v *Verification, opts produceOptions) (*Append, error) {
	b, h, err := p.validate(b, &opts)
	if err == nil && !opts.tick {
		err = refuseReserved(h.ProducerID)
	}
	if err == nil {
		err = p.admitProducer(h.ProducerID, opts)
	}
	if err != nil {
		return nil, err
	}
	if p.config.Load().DeduplicateIDs {
		return p.produceOnce(b, h, opts)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	g, l, err := p.leaderForProposal()
	if err != nil {
		return nil, err
	}
	if err := v.check(l); err != nil {
		return nil, err
	}
	h.BaseOffset = 0 // the log assigns offsets, not the client
	a := &Append{partition: p, batch: b, header: h}
	if h.ProducerID >= 0 {
		if earlier, err := p.machine.admitBatch(a, v); err != nil || earlier != nil {
			return earlier, err
		}
	}
	if err := p.admitToQueue(a, opts); err != nil {
		return nil, err
	}
	if h.ProducerID >= 0 {
		v.batchAppended()
	}
	p.propose(g, l, a)
	return a, nil
}

// propose proposes a batch, and offers it to the fetches that wait for records. If that fails,
// a.Wait returns the error; inFlight refers to the batch until the caller has called a.Settled. The
// caller has held p.mu since leaderForProposal.
func (p *Partition) propose(g *raft.Group, l raft.Leadership, a *Append) {
	b, h := a.batch, a.header
	p.delivery.BeginProduce(l, p.next)
	defer p.delivery.EndProduce()
	if a.proposal = g.ProposeIn(l.Epoch, batch.KindData, b); a.proposal.Failed() {
		return
	}
	h.BaseOffset = p.assignOffsets(&h)
	p.delivery.HandOff(l, b, &h)
}

// leaderForProposal returns the same as leader, for callers that propose or look at the proposals
// in flight. The caller holds p.mu.
func (p *Partition) leaderForProposal() (*raft.Group, raft.Leadership, error) {
	g, l, err := p.leader(-1)
	if err == nil && l != p.leading {
		p.beginTerm(l)
	}
	return g, l, err
}

// beginTerm forgets the batches and verifications of earlier terms. That is safe because a leader
// has applied everything that earlier terms committed before it becomes ready. The caller holds
// p.mu.
func (p *Partition) beginTerm(l raft.Leadership) {
	// The next proposal follows the present end of the log: a proposal of an earlier term can no
	// longer be appended.
	p.leading, p.next = l, p.plog.NextOffset()
	clear(p.verifying)
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	p.machine.forgetInFlight()
}

// assignOffsets returns the offset that a batch will get, which was just proposed. The caller has
// held p.mu since leaderForProposal.
func (p *Partition) assignOffsets(h *batch.Header) log.Offset {
	base := p.next
	p.next += log.Offset(h.LastOffsetDelta) + 1
	return base
}

// admitBatch checks the sequence numbers and the transaction of a batch against committed batches
// and those in flight. It adds a new batch to those in flight. For a duplicate batch it returns the
// Append to wait for. The caller holds p.mu.
func (m *machine) admitBatch(a *Append, v *Verification) (*Append, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	id := a.header.ProducerID
	if err := m.checkInFlight(id); err != nil {
		return nil, err
	}
	if schedule.IsProducer(id) {
		return nil, m.admitTick(a)
	}
	if err := m.checkBehindLost(&a.header); err != nil {
		return nil, err
	}
	duplicate, err := m.expectedProducer(id).check(a.header, v)
	if err != nil {
		return nil, err
	}
	if duplicate == nil {
		m.inFlight[id] = append(m.inFlight[id], a)
		return nil, nil
	}
	for _, e := range m.inFlight[id] {
		if e.matches(a.header) {
			return e, nil
		}
	}
	a.duplicate, a.batch = *duplicate, nil
	return a, nil
}

// Settled says whether the append has succeeded or failed, so that the batch's memory may be
// reused.
func (a *Append) Settled() bool {
	if a.proposal == nil {
		return true
	}
	if !a.proposal.Settled() {
		return false
	}
	a.resolve()
	return true
}

// Wait returns when the batch is committed or has failed. If ctx ends first, the error is
// REQUEST_TIMED_OUT and the batch may still be committed. NOT_LEADER_OR_FOLLOWER tells the client
// to retry with the new leader. If the batch was committed after all, an idempotent retry gets its
// offset.
func (a *Append) Wait(ctx context.Context) (Produced, error) {
	start := a.partition.logStartOffset()
	if a.proposal == nil {
		r := Produced{BaseOffset: a.duplicate.base, LogAppendTime: -1, LogStartOffset: start}
		if a.partition.config.Load().LogAppendTime {
			r.LogAppendTime = a.duplicate.timestamp
		}
		return a.withOriginals(r), nil
	}
	if err := a.proposal.Wait(ctx); err != nil {
		return Produced{}, produceError(err)
	}
	if a.resolve(); a.enforces {
		a.enforceRules()
	}
	r := Produced{BaseOffset: a.base, LogAppendTime: -1, LogStartOffset: start}
	if a.header.IsLogAppendTime() {
		r.LogAppendTime = a.header.MaxTimestamp
	}
	return a.withOriginals(r), nil
}

// withOriginals completes r with the offsets of the originals, if the batch has duplicates.
func (a *Append) withOriginals(r Produced) Produced {
	r.Repeated = a.dropped.list(r.BaseOffset)
	if a.header.ProducerID >= 0 { // the retry of a stored batch finds its own records, which are no duplicates
		own := func(d Repeated) bool { return d.Original == r.BaseOffset+log.Offset(d.Index) }
		r.Repeated = slices.DeleteFunc(r.Repeated, own)
	}
	if a.original != nil {
		r.BaseOffset = *a.original
	}
	return r
}

// resolve reads the base offset from the settled batch and lets go of its memory. A retry on
// another connection may wait for the same Append, so the offset must be read before the first
// caller reuses that memory. Whoever sees first that the Append is settled calls resolve.
func (a *Append) resolve() {
	a.once.Do(func() {
		a.base = a.batch.Header().BaseOffset
		a.batch = nil
	})
}
