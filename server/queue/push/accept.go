package push

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// A session sends acknowledgements with its credit, one call at a time. The leader applies them at once, and
// answers without waiting for their commit. They share an entry with the group's next decision. A later
// answer confirms the commit. In any doubt the session recalls them, and its consumer repeats them as a
// ShareAcknowledge request: accepting a record twice changes nothing.
//
// While the leader has enough credit, it answers only when the entries that it has in flight anyway are
// committed. The next acknowledgements gather meanwhile, so a busy queue gets one call for each commit.

// Ack is the acknowledgement of a held message.
type Ack interface{ Held() Lock }

// Stage says how far an Ack has got.
type Stage uint8

// An Ack is Applied first, unless it is Recalled. It ends as Committed or Recalled.
const (
	// Applied means that the leader's decisions take the acknowledgement into account.
	Applied Stage = iota
	// Committed means that the session holds the message no more.
	Committed
	// Recalled means that the outcome is unknown. The consumer still holds the message.
	Recalled
)

// acks are the acknowledgements of a session that have not ended.
type acks struct {
	unsent, sent []Ack
	total        int64 // that were sent in this epoch
	awaited      bool  // see Accept
	watched      bool  // the session is in Service.unconfirmed
	fresh        bool  // it has called the leader since the last tick
	due          bool  // it must call, to learn of the commit
}

// Accept begins to acknowledge a message. If it returns false, the caller must send a ShareAcknowledge
// request instead. awaited says that something may wait until the acknowledgement is Applied.
func (s *Session) Accept(a Ack, awaited bool) bool {
	if !s.takesAcks() {
		return false
	}
	s.acks.unsent, s.acks.awaited = append(s.acks.unsent, a), awaited
	s.start()
	return true
}

// maxGathered is the number of acknowledgements that leave without waiting for a tick.
const maxGathered = 256

// AcceptLater is Accept for an acknowledgement that nothing waits for. It leaves with the next call or tick.
func (s *Session) AcceptLater(a Ack) bool {
	if !s.takesAcks() {
		return false
	}
	if s.acks.unsent = append(s.acks.unsent, a); len(s.acks.unsent) >= maxGathered {
		s.start()
	}
	s.watchAcks()
	return true
}

func (s *Session) takesAcks() bool {
	return s.place.Load() != nil && !s.detached && !s.closing
}

// Accepting says whether some acknowledgements have not ended.
func (s *Session) Accepting() bool { return len(s.acks.sent)+len(s.acks.unsent) > 0 }

// Recall ends all acknowledgements as Recalled.
func (s *Session) Recall() {
	if all := append(s.acks.sent, s.acks.unsent...); len(all) > 0 { //nolint:gocritic // both are emptied
		s.acks.sent, s.acks.unsent = nil, nil
		s.Consumer.Acknowledged(s, all, Recalled)
	}
}

// sendAcks sends an update with the unsent acknowledgements.
func (s *Session) sendAcks(at *place) (err error) {
	a := &s.acks
	request := acceptance{patient: !a.awaited && !s.lacksCredit(), locks: make([]Lock, len(a.unsent))}
	request.update, _ = s.nextUpdate()
	for i, ack := range a.unsent {
		request.locks[i] = ack.Held()
	}
	a.sent, a.unsent, a.total = append(a.sent, a.unsent...), nil, a.total+int64(len(request.locks))
	a.fresh, a.due = true, false
	s.watchAcks()
	var answer accepted
	ctx := s.calls
	s.unlocked(func() { answer, err = peer.Call(ctx, s.service.Peers, at.node, acceptService, request) })
	if err = cmp.Or(err, answer.err); err != nil || len(a.sent) == 0 { // they may have been recalled meanwhile
		return err
	}
	applied := a.sent[len(a.sent)-len(request.locks):]
	committed := a.sent[:max(len(a.sent)-int(max(a.total-answer.committed, 0)), 0)]
	a.sent = a.sent[len(committed):]
	for _, ack := range committed {
		s.Settled(ack.Held())
	}
	s.Consumer.Acknowledged(s, applied, Applied)
	s.Consumer.Acknowledged(s, committed, Committed)
	return nil
}

// watchAcks has the next tick call confirmAcks for the session.
func (s *Session) watchAcks() {
	if !s.acks.watched {
		s.acks.watched = true
		s.service.mu.Lock()
		defer s.service.mu.Unlock()
		s.service.unconfirmed = append(s.service.unconfirmed, s)
	}
}

func (s *Service) takeUnconfirmed() (sessions []*Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sessions, s.unconfirmed = s.unconfirmed, nil
	return sessions
}

// confirmAcks makes idle sessions send their acknowledgements, and ask whether these are committed.
func confirmAcks(sessions []*Session) {
	for _, s := range sessions {
		s.Mutex.Lock()
		switch s.acks.watched = false; {
		case len(s.acks.unsent) > 0:
			s.start()
		case len(s.acks.sent) == 0:
			s.acks.sent = nil // frees the array
		case s.acks.fresh:
			s.acks.fresh = false
			s.watchAcks()
		default:
			s.acks.due = true
			s.start()
		}
		s.Mutex.Unlock()
	}
}

// serveAcceptance answers sendAcks, on the leader of the partition.
func (s *Service) serveAcceptance(ctx context.Context, from raft.NodeID, a acceptance) (accepted, error) {
	_, p, err := s.admitUpdate(from, &a.update)
	if err != nil || p == nil {
		return accepted{err: cmp.Or[error](err, kerr.ShareSessionNotFound)}, nil
	}
	committed, err := p.acknowledge(&a)
	if err == nil && (a.grant.number > 0 || a.ask > 0) && !p.update(&a.update) {
		err = kerr.ShareSessionNotFound
	}
	if err == nil && a.patient {
		_ = p.engine.Proposed(p.group).Wait(ctx) // the next call finds a failure
	}
	return accepted{err, committed}, nil
}

// uncommitted is a decision about acknowledgements, and their number.
type uncommitted struct {
	*delivery.Decision
	acks int
}

// acknowledge applies acknowledgements, and returns how many of the recipient's are committed. It leaves
// an open offer alone: the engine wakes the pusher if the acknowledgements free a record.
func (p *pusher) acknowledge(a *acceptance) (committed int64, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.find(a.member)
	if r == nil || r.epoch != a.epoch {
		return 0, kerr.ShareSessionNotFound
	}
	if _, _, err := p.admit(r); err != nil {
		return 0, err
	}
	slices.SortFunc(a.locks, func(a, b Lock) int { return cmp.Compare(a.Offset, b.Offset) })
	for locks := range slices.Chunk(a.locks, share.MaxChangeRuns) {
		d, err := p.engine.Acknowledge(delivery.AcknowledgeArgs{
			Group: p.group, Member: r.member, Acks: acceptsOf(locks), Unawaited: true,
		})
		if err != nil {
			return 0, err
		}
		r.uncommitted = append(r.uncommitted, uncommitted{d, len(locks)})
	}
	for len(r.uncommitted) > 0 {
		first := r.uncommitted[0]
		if settled, failed := first.Outcome(); failed {
			return 0, kerr.NotLeaderForPartition
		} else if !settled {
			break
		}
		r.uncommitted[0], r.uncommitted = uncommitted{}, r.uncommitted[1:]
		r.committed += int64(first.acks)
	}
	return r.committed, nil
}

// acceptsOf makes ranges of ascending locks.
func acceptsOf(locks []Lock) (all []share.Ack) {
	accept := []share.AckType{share.Accept}
	for _, l := range locks {
		if n := len(all) - 1; n >= 0 && all[n].Last+1 == l.Offset && all[n].Delivery == l.DeliveryCount {
			all[n].Last = l.Offset
		} else {
			all = append(all, share.Ack{First: l.Offset, Last: l.Offset, Types: accept, Delivery: l.DeliveryCount})
		}
	}
	return all
}
