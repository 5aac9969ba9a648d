package partition

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
)

// promotionDue says whether the partition is a mirror that its leader has to promote. That includes a
// mirror's log in an ordinary topic, which a restore under another name makes.
func (p *Partition) promotionDue() bool {
	if !p.IsMirror() {
		return false
	}
	if mirroring.Phase(p.phase.Load()) == mirroring.Promoting {
		return true // an earlier leader had newer metadata
	}
	t := p.image().TopicByID(p.ID.Topic)
	return t != nil && !mirroring.Follows(t.Configs)
}

// promote proposes the rest of a promotion that is due, if this replica leads and has no entries of the
// mirror in flight. It returns the entries in flight, or nil. After a failure the next call goes on
// from the committed state.
func (p *Partition) promote() *MirrorAppend {
	if !p.promotionDue() {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	g, l, err := p.leaderForProposal()
	if err != nil {
		return nil
	}
	if p.mirrorAppend != nil && !p.mirrorAppend.Settled() {
		return p.mirrorAppend
	}
	s := p.machine.mirrorState()
	if s.Phase == mirroring.Promoted {
		return nil
	}
	a := &MirrorAppend{partition: p, group: g, epoch: l.Epoch, next: p.highWatermark()}
	if s.Phase < mirroring.Promoting {
		a.proposeStep(mirroring.Entry{Step: mirroring.StepPromote, Open: s.Open, Last: s.Last})
	}
	for _, abort := range p.machine.abortsOfOpen() {
		a.propose(batch.KindData, abort.Build(p.now().UnixMilli()), 1)
	}
	a.proposeStep(mirroring.Entry{Step: mirroring.StepFinish})
	p.mirrorAppend, p.next = a, a.next
	return a
}

// abortsOfOpen returns a marker that aborts each open transaction.
func (m *machine) abortsOfOpen() []batch.EndTransaction {
	m.mu.Lock()
	defer m.mu.Unlock()
	aborts := make([]batch.EndTransaction, len(m.producers.open))
	for i, open := range m.producers.open {
		epoch := m.producers.producers[open.producer].epoch
		aborts[i] = batch.EndTransaction{ProducerID: open.producer, ProducerEpoch: epoch}
	}
	return aborts
}

// admitWriter returns nil if this replica leads a partition that takes ordinary writers. It waits up to
// readyTimeout for a promotion that is due. The caller does not hold p.mu. Errors: POLICY_VIOLATION,
// NOT_LEADER_OR_FOLLOWER.
func (p *Partition) admitWriter() error {
	if _, _, err := p.leader(-1); err != nil || !p.IsMirror() {
		return err
	}
	if !p.promotionDue() && p.IsMirror() { // the promotion may just have ended
		return p.mirrorRefusal()
	}
	ctx, cancel := context.WithTimeout(p.life, readyTimeout)
	defer cancel()
	for range 2 { // the last copy, and the promotion
		if a := p.promote(); a != nil {
			_, _ = a.Wait(ctx) // the phase tells the outcome
		}
	}
	if p.IsMirror() {
		return fmt.Errorf("%w: the promotion of topic %s is not complete yet", kerr.NotLeaderForPartition, p.Topic)
	}
	return nil
}

// lastCopied returns the offset of the last batch that a mirror has copied. ok is false from the promotion on.
func (p *Partition) lastCopied() (base log.Offset, ok bool) {
	s := p.machine.mirrorState()
	return log.Offset(s.Last.Base), s.Phase == mirroring.Copying
}
