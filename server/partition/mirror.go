package partition

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/invariant"
	"balsa/internal/wire"
	"balsa/log"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/raft"
)

// A mirror's partition takes the batches of another cluster at their own offsets (mirror_write.go),
// until it is promoted (mirror_promote.go). This file has its replicated state. See
// docs/internals/adr/0051-mirrors.md.

// mirrorState is the machine's state about a mirror. It is zero in other partitions.
type mirrorState struct {
	// State lacks Start. It has End and Open only from the phase Promoting on.
	mirroring.State
	epoch int32 // the source's leader epoch of the next batch
}

// mirrorVersion is the first machineVersion with a mirrorState.
const mirrorVersion = 7

// Fields implements wire.Message.
func (s *mirrorState) Fields(f *wire.Fields) {
	s.State.Fields(f)
	wire.Int(f, &s.epoch)
	if s.Phase > mirroring.Promoted {
		f.Fail(fmt.Errorf("unknown phase %d", s.Phase))
	}
}

// applyMirror applies an entry of batch.KindMirror. hw is the high watermark before it. The caller
// holds m.mu.
func (m *machine) applyMirror(e raft.Entry, hw log.Offset) {
	s := &m.mirror
	switch entry := parseMirrorEntry(e); entry.Step {
	case mirroring.StepCopy:
		invariant.Check(s.Phase <= mirroring.Copying, "entry %d copies to a mirror after its promotion", e.Index)
		s.Phase, s.epoch = mirroring.Copying, entry.Epoch
	case mirroring.StepForget:
		m.producers.forgetAll()
	case mirroring.StepPromote:
		s.Phase, s.End, s.Open, s.Last = mirroring.Promoting, int64(hw), entry.Open, entry.Last
	case mirroring.StepFinish:
		s.Phase = mirroring.Promoted
		m.producers.forgetAll()
	}
}

func parseMirrorEntry(e raft.Entry) (entry mirroring.Entry) {
	err := wire.Decode(e.Payload, &entry)
	invariant.Check(err == nil, "mirror entry %d: %v", e.Index, err)
	return entry
}

// applyCopied is applyBatch while the producers are those of the source. It keeps only producers with
// an open transaction: no producer will retry a batch here, and nothing would limit their number.
func (m *machine) applyCopied(e raft.Entry, hw log.Offset) {
	h, t := &e.Header, m.producers
	if m.mirror.Phase == mirroring.Copying {
		m.mirror.Last = mirroring.BatchOf(h, m.mirror.epoch)
	}
	switch {
	case h.IsControl():
		if m.applyMarker(e, hw) {
			delete(t.producers, h.ProducerID)
		}
	case h.IsTransactional() && h.Count > 0:
		if t.producer(h.ProducerID, h.ProducerEpoch).append(*h) {
			t.open = append(t.open, openTransaction{h.BaseOffset, h.ProducerID})
		}
	}
}

// forgetAll removes all producers, and with them the open transactions.
func (t *producerTable) forgetAll() {
	t.producers, t.open, t.restored = map[int64]*producer{}, nil, 0
}

// mirrorState returns the committed state, and the source's epoch that the log has announced last.
func (m *machine) mirrorState() mirrorState {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.mirror
	if s.Start = int64(m.p.logStartOffset()); s.Phase <= mirroring.Copying {
		s.End, s.Open = int64(m.p.highWatermark()), int32(len(m.producers.open))
	}
	return s
}

// MirrorState returns the committed state of a mirror's partition. It also begins a promotion that is
// due, but does not wait for it. Errors: NOT_LEADER_OR_FOLLOWER.
func (p *Partition) MirrorState() (mirroring.State, error) {
	if _, _, err := p.leader(-1); err != nil {
		return mirroring.State{}, err
	}
	p.promote()
	return p.machine.mirrorState().State, nil
}

// IsMirror says whether the partition refuses ordinary writers, because it is a mirror whose promotion
// is not complete. Its producers and transactions then belong to another cluster. On a ready leader,
// false is final.
func (p *Partition) IsMirror() bool {
	phase := mirroring.Phase(p.phase.Load())
	return phase.HasSourceProducers() || phase == mirroring.Unused && p.createdAsMirror
}

// HasSourceProducers says whether the state of a snapshot, without its catalog, is that of a mirror whose
// producer ids belong to another cluster. It is false for a state that cannot be read.
func HasSourceProducers(state []byte) bool {
	if len(state) == 0 || state[0] < mirrorVersion {
		return false
	}
	s, err := decodeMachineState(state)
	return err == nil && s.mirror.Phase.HasSourceProducers()
}

// mirrorRefusal is the error for an ordinary writer of a mirror.
func (p *Partition) mirrorRefusal() error {
	return kafkaerr.IsMirror.Mark(fmt.Errorf(
		"%w: topic %s is a mirror: write to its source, or run `balsa mirror promote` first",
		kerr.PolicyViolation, p.Topic))
}
