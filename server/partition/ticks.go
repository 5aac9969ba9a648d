package partition

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/schedule"
	"balsa/log/batch"
	"balsa/raft"
)

// A schedule is a producer with a reserved id. The sequence number of its batch is the tick's minute
// since 1970. So one entry has both the message and the fact that the tick was sent, and that fact
// outlives the message in every replica and snapshot. See docs/adr/0025-schedules.md.

// LastTick returns the last tick of a schedule that this replica has applied, or the zero time. It
// also says whether this replica leads. Unlike a client's request, it does not hurry an election.
func (p *Partition) LastTick(producer int64) (last time.Time, leads bool) {
	if g := p.group.Load(); g != nil {
		l := g.Leadership()
		leads = l.Leader == g.Host() && l.Ready
	}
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
		Producer: &batch.Producer{ID: producer, Sequence: int32(tick.Unix() / 60)},
	})
	if err != nil {
		return nil, err
	}
	// A client's message with the tick's deduplication id must not take its place.
	return p.produce(b, nil, produceLimits{space: raft.SpaceAmple, bytes: largestBatch(p.config.Load()), repeat: true, tick: true})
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

// scheduleExpiry is how long a replica keeps the last tick of a deleted schedule at least, in rounds of
// Manager.Run. A starting node has old metadata, in which a schedule seems deleted, for far less time.
const scheduleExpiry = int64(24 * time.Hour / tickInterval)

// expireSchedules forgets the last ticks of schedules that were deleted. Those of other schedules
// stay, however rarely they send. The caller holds p.machine.mu.
func (p *Partition) expireSchedules() {
	t := p.machine.producers
	if t.tick%scheduleExpiry != 0 {
		return
	}
	exists := map[int64]bool{}
	for config, value := range p.image().GroupConfigs[p.Topic] {
		if name, ok := strings.CutPrefix(config, schedule.ConfigPrefix); ok {
			stored, _ := schedule.Read(value) // the controller wrote it
			exists[schedule.Producer(name, stored.Created)] = true
		}
	}
	for id, state := range t.producers {
		if schedule.IsProducer(id) && !exists[id] && t.tick-state.seen >= scheduleExpiry {
			delete(t.producers, id)
		}
	}
}
