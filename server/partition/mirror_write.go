package partition

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/raft"
)

const (
	// largestCopy bounds a copied batch, in bytes. The source may have stored it under another
	// max.message.bytes, so only the frames between nodes set a limit.
	largestCopy = 128 << 20
	// longestCopy bounds the offsets by which one write extends the log. Each 2³¹ of them take a segment.
	longestCopy = 1 << 41
	// lastCopiedOffset leaves room for the records after a promotion.
	lastCopiedOffset = 1 << 62
)

// MirrorAppend is a sequence of entries that the leader of a mirror has proposed. The log takes each only
// at the offset that the leader expects. So it takes none after one that has failed.
type MirrorAppend struct {
	partition *Partition
	group     *raft.Group
	epoch     log.Epoch
	next      log.Offset     // the end of the log after the entries so far
	last      *raft.Proposal // proposals settle in order, so it stands for all; nil if there is none
	err       error          // of the entry after last, which has ended the sequence
}

// propose adds an entry that takes a number of offsets.
func (a *MirrorAppend) propose(kind batch.Kind, payload []byte, offsets log.Offset) {
	if a.err != nil {
		return
	}
	if proposal := a.group.ProposeBehind(a.epoch, a.next, kind, payload); proposal.Failed() {
		a.err = proposal.Err()
	} else {
		a.last, a.next = proposal, a.next+offsets
	}
}

func (a *MirrorAppend) proposeStep(e mirroring.Entry) {
	a.propose(batch.KindMirror, wire.Append(nil, &e), 0)
}

// skipTo fills the log with gaps up to an offset.
func (a *MirrorAppend) skipTo(to log.Offset) {
	for a.next < to && a.err == nil {
		offsets := min(to-a.next, math.MaxInt32)
		gap := batch.Gap(1, int64(offsets))
		gap.Stamp(a.next, a.epoch)
		a.propose(batch.KindGap, gap, offsets)
	}
}

// moveStart moves the log start offset, at most to the end of the log.
func (a *MirrorAppend) moveStart(to log.Offset) {
	if to = min(to, a.next); to > a.partition.logStartOffset() {
		a.propose(batch.KindLogStart, binary.BigEndian.AppendUint64(nil, uint64(to)), 0)
	}
}

// Settled says whether all entries have succeeded or failed, so that the memory of the batches may be
// reused.
func (a *MirrorAppend) Settled() bool { return a.last == nil || a.last.Settled() }

// Wait returns when all entries are committed, or one has failed. The result has no base offset. Errors
// are those of Append.Wait. After an error the log may have the first entries.
func (a *MirrorAppend) Wait(ctx context.Context) (Produced, error) {
	err := a.err
	if a.last != nil {
		if failed := a.last.Wait(ctx); failed != nil {
			err = failed
		}
	}
	if err != nil {
		return Produced{}, produceError(err)
	}
	return Produced{BaseOffset: -1, LogAppendTime: -1, LogStartOffset: a.partition.logStartOffset()}, nil
}

// WriteMirror validates the batches of a mirror's source, and proposes them at their own offsets. It does
// not wait for the disk. It changes records in place, and they must stay untouched until the result is
// settled. After an error no batch is written.
//
// Errors: POLICY_VIOLATION unless the topic is a mirror that is not promoted. OFFSET_OUT_OF_RANGE if the
// log does not end at w.End, or another write is in flight. NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR,
// and those of batch.InspectStored.
func (p *Partition) WriteMirror(w mirroring.Write, records []byte) (*MirrorAppend, error) {
	if err := p.admitCopy(w); err != nil {
		return nil, err // check this first: validating the records takes time
	}
	headers, err := inspectCopy(w, records)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	g, l, err := p.leaderForProposal()
	if err != nil {
		return nil, err
	}
	if p.mirrorAppend != nil && !p.mirrorAppend.Settled() {
		return nil, fmt.Errorf("%w: another write to the mirror is in flight", kerr.OffsetOutOfRange)
	}
	if err := p.admitCopy(w); err != nil {
		return nil, err
	}
	p.mirrorAppend = &MirrorAppend{partition: p, group: g, epoch: l.Epoch, next: log.Offset(w.End)}
	p.mirrorAppend.proposeCopy(p.machine.mirrorState(), log.Offset(w.Start), headers, records)
	return p.mirrorAppend, nil
}

// admitCopy checks a write against the committed state.
func (p *Partition) admitCopy(w mirroring.Write) error {
	g, l, err := p.leader(-1)
	switch hw := p.highWatermark(); {
	case err != nil:
		return err
	case !p.createdAsMirror:
		return fmt.Errorf("%w: topic %s is not a mirror", kerr.PolicyViolation, p.Topic)
	case !p.IsMirror() || p.promotionDue():
		return fmt.Errorf("%w: topic %s was promoted, so it takes no more copies", kerr.PolicyViolation, p.Topic)
	case log.Offset(w.End) != hw:
		return fmt.Errorf("%w: the mirror ends at offset %d, not at %d", kerr.OffsetOutOfRange, hw, w.End)
	case g.Space() > raft.SpaceAmple:
		// A mirror has no retention, so only its source's log start can free the disk.
		if start := min(log.Offset(w.Start), hw); start > p.logStartOffset() {
			g.ProposeIn(l.Epoch, batch.KindLogStart, binary.BigEndian.AppendUint64(nil, uint64(start)))
		}
		return &FullDiskError{Nodes: g.FullDisks()}
	}
	return nil
}

// inspectCopy validates a write, and returns the headers of its batches.
func inspectCopy(w mirroring.Write, records []byte) (headers []batch.Header, err error) {
	next := log.Offset(w.End)
	limit := min(min(next, lastCopiedOffset)+longestCopy, lastCopiedOffset)
	tooFar := func(o log.Offset) error {
		return fmt.Errorf("%w: offset %d is too far after the mirror's end %d: one write can reach offset %d",
			batch.ErrInvalidRecord, o, w.End, limit)
	}
	if len(records) == 0 && log.Offset(w.Start) > limit {
		return nil, tooFar(log.Offset(w.Start))
	}
	for len(records) > 0 {
		h, err := inspectFirst(records)
		switch {
		case err != nil:
			return nil, fmt.Errorf("the batch after offset %d: %w", next, err)
		case h.BaseOffset < next:
			return nil, fmt.Errorf("%w: it begins at offset %d, before %d", batch.ErrInvalidRecord, h.BaseOffset, next)
		case h.BaseOffset > limit || h.NextOffset() > limit:
			return nil, tooFar(h.BaseOffset)
		}
		headers, next, records = append(headers, h), h.NextOffset(), records[h.Length:]
	}
	return headers, nil
}

// inspectFirst validates the first of some batches.
func inspectFirst(records []byte) (batch.Header, error) {
	h, err := batch.ParseHeader(records)
	if err != nil {
		return h, err
	}
	h, err = batch.InspectStored(records[:min(int(h.Length), len(records))], batch.Limits{MaxBytes: largestCopy})
	if err == nil && h.IsTransactional() {
		err = refuseReserved(h.ProducerID)
	}
	return h, err
}

// proposeCopy proposes the entries of a valid write. s is the state before it, and start the source's log
// start offset.
func (a *MirrorAppend) proposeCopy(s mirrorState, start log.Offset, headers []batch.Header, records []byte) {
	announce := func(epoch int32) {
		if s.Phase != mirroring.Copying || s.epoch != epoch {
			s.Phase, s.epoch = mirroring.Copying, epoch
			a.proposeStep(mirroring.Entry{Step: mirroring.StepCopy, Epoch: epoch})
		}
	}
	if start > a.next && s.Open > 0 {
		// Their markers may be among the missed records. The log start moves first, so that no consumer
		// takes their records for committed ones.
		a.moveStart(a.next)
		a.proposeStep(mirroring.Entry{Step: mirroring.StepForget})
	}
	for i := range headers {
		h := &headers[i]
		announce(max(int32(h.Epoch), -1))
		a.skipTo(h.BaseOffset)
		a.propose(batch.KindData, records[:h.Length:h.Length], h.NextOffset()-h.BaseOffset)
		records = records[h.Length:]
	}
	if len(headers) == 0 {
		if s.Phase == mirroring.Unused {
			announce(-1)
		}
		a.skipTo(start)
	}
	a.moveStart(start)
}
