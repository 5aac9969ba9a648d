package partition

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/raft"
)

// expectedProducer returns the state that a producer will have once everything in flight is
// committed, or nil if the producer is unknown. The caller holds m.mu, and does not change the result.
func (m *machine) expectedProducer(id int64) *producer {
	committed, inFlight := m.producers.producers[id], m.inFlight[id]
	if len(inFlight) == 0 {
		return committed
	}
	var v *producer
	if committed != nil {
		c := *committed
		c.batches = slices.Clone(committed.batches)
		v = &c
	} else {
		v = newProducer(inFlight[0].header.ProducerEpoch)
	}
	for _, a := range inFlight {
		if a.marker != nil {
			v.end(a.marker.record(), a.header.MaxTimestamp)
		} else {
			v.append(a.header)
		}
	}
	return v
}

// removeCommitted removes a batch that was committed from those in flight.
func (m *machine) removeCommitted(h batch.Header) {
	inFlight := m.inFlight[h.ProducerID]
	i := slices.IndexFunc(inFlight, func(a *Append) bool { return a.matches(h) })
	if i < 0 {
		return
	}
	m.setInFlight(h.ProducerID, slices.Delete(inFlight, i, i+1))
}

func (m *machine) setInFlight(id int64, inFlight []*Append) {
	if len(inFlight) == 0 {
		delete(m.inFlight, id) // most producers never return
		return
	}
	m.inFlight[id] = inFlight
}

// forgetFailed removes the failed appends at the end of a producer's appends in flight. One that
// has others behind it stays, because they would look like a sequence with another start or a gap.
// The caller holds m.mu and p.mu.
func (m *machine) forgetFailed(id int64) {
	inFlight := m.inFlight[id]
	n := len(inFlight)
	for n > 0 && inFlight[n-1].failed() {
		n--
	}
	if n == len(inFlight) {
		return
	}
	if n == 0 {
		m.noteLost(inFlight[0])
	}
	m.setInFlight(id, slices.Delete(inFlight, n, len(inFlight)))
}

// checkInFlight is forgetFailed for a caller that decides by expectedProducer. It fails while
// appends are in flight behind a failed one. The leader's term is ending then, and the expected
// state will never be reached.
func (m *machine) checkInFlight(id int64) error {
	if m.forgetFailed(id); slices.ContainsFunc(m.inFlight[id], (*Append).failed) {
		return fmt.Errorf("%w: an earlier write of producer %d has failed, and later ones are still in flight", kerr.NotLeaderForPartition, id)
	}
	return nil
}

// forgetInFlight removes all appends from those in flight. The caller holds m.mu.
func (m *machine) forgetInFlight() {
	for _, inFlight := range m.inFlight {
		m.noteLost(inFlight[0])
	}
	clear(m.inFlight)
}

// lostBatch is a batch that its producer has to send again.
type lostBatch struct {
	epoch    int16
	sequence int32
	until    time.Time
}

func (m *machine) noteLost(a *Append) {
	if h := &a.header; a.marker == nil && m.producers.producers[h.ProducerID] == nil {
		m.lost[h.ProducerID] = lostBatch{h.ProducerEpoch, h.BaseSequence, time.Now().Add(timers.ClientRetry)}
	}
}

// checkBehindLost refuses a batch if an earlier one of its producer was lost. The producer may have
// sent both before it learned of that. An unknown producer may start at any sequence number, so
// this batch would be stored, and the earlier one never. The caller holds m.mu.
func (m *machine) checkBehindLost(h *batch.Header) error {
	lost, ok := m.lost[h.ProducerID]
	if ok && lost.epoch == h.ProducerEpoch && lost.sequence < h.BaseSequence && time.Until(lost.until) > 0 && m.expectedProducer(h.ProducerID) == nil {
		return fmt.Errorf("%w: the batch with sequence %d was not stored, and has to come first", kerr.NotLeaderForPartition, lost.sequence)
	}
	return nil
}

// failed says whether a can no longer be committed. An append that was in flight when leadership
// was lost may still be committed, so it does not count as failed. It stays in flight until
// beginTerm. Otherwise a retry could be taken for a new batch before this replica learns that it no
// longer leads.
func (a *Append) failed() bool {
	return a.Settled() && !errors.Is(a.proposal.Err(), raft.ErrLeadershipLost)
}

// forgetFailed removes the failed appends of all producers from those in flight.
func (p *Partition) forgetFailed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.machine.mu.Lock()
	defer p.machine.mu.Unlock()
	for id := range p.machine.inFlight {
		p.machine.forgetFailed(id)
	}
	maps.DeleteFunc(p.machine.lost, func(_ int64, l lostBatch) bool { return time.Until(l.until) <= 0 })
}

// matches says whether a committed batch with header h is a.
func (a *Append) matches(h batch.Header) bool {
	return a.header.ProducerEpoch == h.ProducerEpoch && a.header.BaseSequence == h.BaseSequence &&
		a.header.LastOffsetDelta == h.LastOffsetDelta && a.header.IsControl() == h.IsControl()
}
