package push

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
	"balsa/server/queue/delivery"
)

// serveUpdate answers a session, on the leader of its partition.
func (s *Service) serveUpdate(ctx context.Context, from raft.NodeID, u update) (updated, error) {
	l, p, err := s.admitUpdate(from, &u)
	if err != nil {
		return updated{err: err}, nil
	}
	if u.attach != nil {
		lost, err := s.attach(ctx, &u, l)
		return updated{err: err, lease: l.id, lost: lost}, nil
	}
	if p == nil || !p.update(&u) {
		return updated{err: kerr.ShareSessionNotFound}, nil
	}
	return updated{lease: l.id}, nil
}

// admitUpdate checks the sender of an update, and renews its lease. The pusher is nil if there is none.
func (s *Service) admitUpdate(from raft.NodeID, u *update) (*lease, *pusher, error) {
	owner, valid := processIn(u.member)
	switch {
	case !valid:
		return nil, nil, kerr.InvalidRequest
	case !s.Trusted && from != s.process.node:
		return nil, nil, kerr.ClusterAuthorizationFailed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.renew(owner), s.pushers[u.target], nil
}

// update applies the call of an attached session. It returns false if the session is not attached.
func (p *pusher) update(u *update) bool {
	p.lock()
	defer p.unlock()
	r := p.find(u.member)
	if r == nil || r.epoch != u.epoch {
		return false
	}
	r.accept(u.grant)
	r.ask = max(r.ask, int(u.ask))
	return true
}

// attach returns when the member's locks match its view, and that is committed.
func (s *Service) attach(ctx context.Context, u *update, l *lease) (lost []Lock, _ error) {
	engine, err := s.Engine(u.TopicPartition)
	if err != nil {
		return nil, err
	}
	p := s.lockPusher(u.target, engine)
	r := &recipient{incarnation: u.incarnation, Profile: u.attach.Profile, lease: l, grant: u.grant, ask: int(u.ask)}
	lost, decision, err := p.attach(r, u.attach)
	p.unlock()
	if err != nil {
		return nil, err
	}
	return lost, p.await(ctx, r, decision)
}

// lockPusher returns the pusher of a target, locked. It makes one if there is none.
func (s *Service) lockPusher(t target, engine *delivery.Engine) *pusher {
	for {
		s.mu.Lock()
		p := s.pushers[t]
		if p == nil {
			p = &pusher{service: s, target: t, engine: engine}
			p.fetch, s.pushers[t] = delivery.NewStandingFetch(p), p
		}
		s.mu.Unlock()
		p.lock()
		if !p.closed && p.engine == engine {
			return p
		}
		p.dropAll() // its replica was opened anew
		p.unlock()
	}
}

// attach replaces the earlier recipient of a session. The caller holds p.mu.
func (p *pusher) attach(r *recipient, a *attachment) (lost []Lock, _ *delivery.Decision, _ error) {
	inherits := len(p.recipients) == 0
	if _, err := p.stand(delivery.Demand{Credit: p.credit}); err != nil {
		return nil, nil, err
	}
	earlier := p.find(r.member)
	if p.term.Epoch != a.term || earlier != nil && earlier.epoch >= r.epoch {
		return nil, nil, kerr.FencedLeaderEpoch
	}
	if earlier != nil {
		p.remove(earlier)
	}
	if inherits {
		p.engine.ReleaseHolders(p.service.hasEnded)
	}
	lost, decision, err := p.engine.Reconcile(p.group, r.member, a.holding)
	if err != nil || a.closes {
		return lost, decision, err
	}
	if _, _, err := p.admit(r); err != nil { // after Reconcile, which only gives records up
		return nil, nil, err
	}
	p.turns++
	r.turn, p.recipients = p.turns, append(p.recipients, r)
	return lost, decision, nil
}

// await waits for a decision about a recipient's records. If it fails, the locks are in doubt, so the
// session must attach again.
func (p *pusher) await(ctx context.Context, r *recipient, d *delivery.Decision) error {
	err := d.Wait(ctx)
	if err != nil {
		p.dropIf(func(other *recipient) bool { return other == r })
	}
	return err
}

func (p *pusher) dropIf(gone func(*recipient) bool) {
	p.lock()
	defer p.unlock()
	for _, r := range slices.Clone(p.recipients) {
		if gone(r) {
			p.drop(r)
		}
	}
}

// dropAll drops all recipients. The caller holds p.mu.
func (p *pusher) dropAll() {
	for len(p.recipients) > 0 {
		p.drop(p.recipients[len(p.recipients)-1])
	}
}

// drop ends a recipient, and returns the records that it has not begun to send. The next renewal of
// the lease tells the session. The caller holds p.mu.
func (p *pusher) drop(r *recipient) {
	if r.removed {
		return
	}
	for _, unsent := range r.queue {
		if unsent.Delivery != nil {
			p.engine.Return(p.group, r.member, unsent.Delivery)
		}
	}
	p.remove(r)
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	r.lease.dropped = append(r.lease.dropped, r.incarnation)
}

// remove ends a recipient, and leaves its records locked. The caller holds p.mu.
func (p *pusher) remove(r *recipient) {
	for _, unsent := range r.queue {
		unsent.memory.Release()
	}
	r.removed, r.queue = true, nil
	p.recipients = slices.DeleteFunc(p.recipients, func(other *recipient) bool { return other == r })
}

// find returns the recipient of a member, or nil. The caller holds p.mu.
func (p *pusher) find(member string) *recipient {
	for _, r := range p.recipients {
		if r.member == member {
			return r
		}
	}
	return nil
}

func (p *pusher) extendLocks() {
	p.mu.Lock()
	defer p.mu.Unlock()
	members := make([]string, len(p.recipients))
	for i, r := range p.recipients {
		members[i] = r.member
	}
	p.engine.Extend(p.group, members, lockTime)
}
