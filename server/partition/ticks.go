package partition

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
)

// A schedule is a producer with a reserved id. The sequence number of its batch is the tick's minute
// since 1970. So one entry has both the message and the fact that the tick was sent, and that fact
// outlives the message in every replica and snapshot. See docs/internals/adr/0025-schedules.md.

// LastTick returns the last tick of a schedule that this replica has applied, sent or skipped, or the
// zero time. It also says whether this replica leads.
func (p *Partition) LastTick(producer int64) (last time.Time, leads bool) {
	leads = p.Leads()
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	if state := p.machine.producers.producers[producer]; state != nil {
		last = time.Unix(60*int64(state.lastSequence()), 0).UTC()
	}
	return last, leads
}

// ProduceTick is Produce for the message of a schedule's tick. The error is
// DUPLICATE_SEQUENCE_NUMBER if that tick or a later one is committed or in flight.
func (p *Partition) ProduceTick(producer int64, tick time.Time, message batch.Record) (*Append, error) {
	b, err := batch.BuildRecords([]batch.Record{message}, batch.BuildOptions{
		Producer: &batch.Producer{ID: producer, Sequence: sequenceOf(tick)},
	})
	if err != nil {
		return nil, err
	}
	// A client's message with the tick's deduplication id must not take its place.
	return p.produce(b, nil, produceOptions{
		minSpace: raft.SpaceAmple, maxBytes: largestBatch(p.config.Load()), fromBroker: true, tick: true,
	})
}

func sequenceOf(tick time.Time) int32 { return int32(tick.Unix() / 60) }

// skippedTick is the payload of batch.KindSkippedTick. An empty batch could carry the sequence number
// too, but its offset would count as a waiting message.
type skippedTick struct {
	producer int64
	sequence int32
}

// Fields implements wire.Message.
func (s *skippedTick) Fields(f *wire.Fields) {
	wire.Int(f, &s.producer)
	wire.Int(f, &s.sequence)
}

// SkipOverlap proposes to skip a tick if the last message of its schedule is not done. It returns nil
// if the tick is to be sent. Errors: NOT_LEADER_OR_FOLLOWER, and DUPLICATE_SEQUENCE_NUMBER while a tick
// of the schedule is in flight.
func (p *Partition) SkipOverlap(producer int64, tick time.Time) (*raft.Proposal, error) {
	g, l, err := p.leader(-1)
	if err != nil {
		return nil, err
	}
	last, err := p.lastMessage(producer)
	if err != nil || last == noOffset || p.isDone(last) || p.delivery.Refused(last) {
		return nil, err
	}
	payload := wire.Append(nil, &skippedTick{producer, sequenceOf(tick)})
	return g.ProposeIn(l.Epoch, batch.KindSkippedTick, payload), nil
}

// lastMessage returns the offset of a schedule's last message, or noOffset. Errors are those of
// SkipOverlap.
func (p *Partition) lastMessage(producer int64) (log.Offset, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, _, err := p.leaderForProposal(); err != nil {
		return noOffset, err
	}
	m := p.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.forgetFailed(producer); len(m.inFlight[producer]) > 0 {
		return noOffset, fmt.Errorf("%w: a tick is in flight", kerr.DuplicateSequenceNumber)
	}
	if state := m.producers.producers[producer]; state != nil && len(state.batches) > 0 {
		return state.batches[len(state.batches)-1].base, nil
	}
	return noOffset, nil
}

// applySkippedTick extends the sequence numbers of a schedule's last batch up to the tick. So
// snapshots have the skip without a field of its own. The caller holds m.mu.
func (m *machine) applySkippedTick(e raft.Entry) {
	var skipped skippedTick
	invariant.Check(wire.Decode(e.Payload, &skipped) == nil, "entry %d of a skipped tick cannot be read", e.Index)
	if state := m.producers.producers[skipped.producer]; state != nil && len(state.batches) > 0 {
		last := &state.batches[len(state.batches)-1]
		last.last, state.seen = max(last.last, skipped.sequence), m.producers.sweeps
	}
}

// hasLaterTick says whether a schedule has sent or skipped a tick after the one in an entry of
// batch.KindSkippedTick, or is forgotten.
func (m *machine) hasLaterTick(payload []byte) bool {
	var skipped skippedTick
	err := wire.Decode(payload, &skipped)
	m.mu.Lock()
	defer m.mu.Unlock()
	state := m.producers.producers[skipped.producer]
	return err == nil && (state == nil || state.lastSequence() > skipped.sequence)
}

// refuseReserved refuses a client's write under the producer id of a schedule.
func refuseReserved(producer int64) error {
	if schedule.IsProducer(producer) {
		return fmt.Errorf("%w: producer id %d is reserved for schedules: get one with InitProducerId", kerr.InvalidRecord, producer)
	}
	return nil
}

// admitTick is admitBatch for a tick. Its sequence numbers rise, with gaps. The caller holds m.mu.
func (m *machine) admitTick(a *Append) error {
	id := a.header.ProducerID
	if state := m.expectedProducer(id); state != nil && a.header.BaseSequence <= state.lastSequence() {
		return fmt.Errorf("%w: the tick was sent before", kerr.DuplicateSequenceNumber)
	}
	m.inFlight[id] = append(m.inFlight[id], a)
	return nil
}

// scheduleExpiry is how long a replica keeps the last tick of a deleted schedule at least, in
// sweeps (Manager.Run). A starting node has old metadata, in which a schedule seems deleted, for
// far less time.
const scheduleExpiry = int64(24 * time.Hour / sweepInterval)

// expireSchedules forgets the last ticks of schedules that were deleted. Those of other schedules
// stay, however rarely they send. The caller holds p.machine.mu.
func (p *Partition) expireSchedules() {
	t := p.machine.producers
	if t.sweeps%scheduleExpiry != 0 {
		return
	}
	exists := map[int64]bool{}
	for config, value := range p.image().GroupConfigs(p.Topic) {
		if name, ok := strings.CutPrefix(config, schedule.ConfigPrefix); ok {
			stored, _ := schedule.Read(value) // the controller wrote it
			exists[schedule.Producer(name, stored.Created)] = true
		}
	}
	for id, state := range t.producers {
		if schedule.IsProducer(id) && !exists[id] && t.sweeps-state.seen >= scheduleExpiry {
			delete(t.producers, id)
		}
	}
}
