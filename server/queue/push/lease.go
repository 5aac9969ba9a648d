package push

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/queue/share"
)

const (
	// LeaseTime is how long a lease lasts without a renewal.
	LeaseTime = 10 * time.Second
	// deadLeaseTime replaces LeaseTime if the process has a successor, or its host refuses connections.
	// It is not 0, because a firewall can refuse them too, and a third node then relays the renewals.
	deadLeaseTime = time.Second
	// lockTime is the lock of pushed records. The leader extends it while their session is attached. So
	// it ends only under a leader that knows no leases, or after a long time without a leader.
	lockTime = 2 * time.Minute
)

// process is one run of a broker.
type process struct {
	node raft.NodeID
	run  uint64
}

func processOf(node raft.NodeID, incarnation [16]byte) process {
	return process{node, binary.BigEndian.Uint64(incarnation[8:])}
}

// member returns the member id of a session. It names the process, so that any later leader knows on
// which lease its locks depend.
func (p process) member(number uint64) string {
	return queueing.DetachedPrefix + strconv.FormatUint(number, 36) + fmt.Sprintf("@%d.", p.node) +
		strconv.FormatUint(p.run, 36)
}

// processIn is the reverse of process.member. ok is false for any other member.
func processIn(member string) (_ process, ok bool) {
	_, name, _ := strings.Cut(member, "@")
	digits, letters, _ := strings.Cut(name, ".")
	node, badNode := strconv.ParseInt(digits, 10, 32)
	run, badRun := strconv.ParseUint(letters, 36, 64)
	return process{raft.NodeID(node), run}, share.Detached(member) && badNode == nil && badRun == nil
}

// lease is a leader's knowledge that a process lives. Service.mu guards its fields, except id.
type lease struct {
	id      uint64
	renewed time.Time
	// silence counts ticks in place of time, so that a pause of the leader ends no lease.
	silence time.Duration
	ended   bool // its records are being released
	watched bool // see Service.Ended

	// dropped are the sessions that must attach again, after the first known ones.
	dropped []incarnation
	known   uint64
}

// renew renews the lease of a process, or begins one. The caller holds s.mu.
func (s *Service) renew(p process) *lease {
	l := s.leases[p]
	if l == nil || l.ended {
		l = s.beginLease(p)
	}
	l.renewed, l.silence = time.Now(), 0
	return l
}

// beginLease replaces the lease of a process. The caller holds s.mu.
func (s *Service) beginLease(p process) *lease {
	s.leases[p] = &lease{id: rand.Uint64()}
	notify(s.needed)
	return s.leases[p]
}

func (s *Service) serveRenewal(_ context.Context, _ raft.NodeID, r renewal) (renewed, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.renew(r.process)
	if n := r.notices - l.known; r.lease == l.id && r.notices > l.known && n <= uint64(len(l.dropped)) {
		l.dropped, l.known = slices.Delete(l.dropped, 0, int(n)), r.notices
	}
	return renewed{lease: l.id, notices: l.known + uint64(len(l.dropped)), dropped: slices.Clone(l.dropped)}, nil
}

// seemsDead says whether a process has a successor, or its host refuses connections.
func (s *Service) seemsDead(p process) bool {
	return p != s.process && (s.Refuses(p.node) || processOf(p.node, s.Image().Brokers[p.node].Incarnation) != p)
}

// expireLeases counts one tick, and returns the leases that end with it.
func (s *Service) expireLeases() map[*lease]process {
	ended := map[*lease]process{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, l := range s.leases {
		l.silence += tickInterval
		if !l.ended && (l.silence > LeaseTime || l.silence > deadLeaseTime && s.seemsDead(p)) {
			l.ended, ended[l] = true, p
		}
	}
	return ended
}

// endLeases drops the recipients of ended leases, and releases their records.
func (s *Service) endLeases(ended map[*lease]process) {
	for _, p := range s.allPushers() {
		p.dropIf(func(r *recipient) bool { _, gone := ended[r.lease]; return gone })
	}
	s.releaseEnded()
	s.mu.Lock()
	defer s.mu.Unlock()
	for l, p := range ended {
		if s.leases[p] == l && !l.watched {
			delete(s.leases, p)
		}
	}
}

// Ended returns those of some processes whose leases have ended here. It reports an end until a call leaves the
// process out. A process that the last call has left out gets time to renew its lease, because it may just have
// begun to need one.
func (s *Service) Ended(watched map[routing.Process]bool) (ended map[routing.Process]bool) {
	ended, current := map[routing.Process]bool{}, map[*lease]bool{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for named := range watched {
		p := processOf(raft.NodeID(named.Node), named.Incarnation)
		l := s.leases[p]
		if l == nil {
			l = s.beginLease(p)
		}
		if !l.watched {
			l.watched, l.silence = true, min(l.silence, LeaseTime/2)
		}
		ended[named], current[l] = l.ended || s.succeeds(p), true
	}
	for p, l := range s.leases {
		if l.watched && !current[l] {
			if l.watched = false; l.ended {
				delete(s.leases, p)
			}
		}
	}
	return ended
}

// Lives says whether the present process of a node has a lease here.
func (s *Service) Lives(node raft.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.leases[processOf(node, s.Image().Brokers[node].Incarnation)]
	return l != nil && !l.ended
}

// succeeds says whether another process ran on this node before.
func (s *Service) succeeds(p process) bool { return p.node == s.process.node && p != s.process }

func (s *Service) releaseEnded() {
	for _, engine := range s.Engines() {
		engine.ReleaseHolders(s.hasEnded)
	}
}

// hasEnded says whether a member holds its records under a lease that has ended.
func (s *Service) hasEnded(_, member string) bool {
	ended, _ := s.leaseOf(member, time.Time{})
	return ended
}

// leaseOf says whether the lease of a member has ended. If not, doubtful says that it was not renewed
// since some time. Both are false for a member without a lease.
func (s *Service) leaseOf(member string, since time.Time) (ended, doubtful bool) {
	p, leased := processIn(member)
	if !leased {
		return false, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.leases[p]
	if s.succeeds(p) {
		return true, false
	}
	if l == nil { // an earlier leader has pushed the records, so the process gets time to find this one
		l = s.beginLease(p)
	}
	return l.ended, !l.ended && l.renewed.Before(since)
}
