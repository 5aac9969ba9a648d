package push

import (
	"slices"

	"balsa/raft"
	"balsa/server/peer"
)

// leaderLink is this process's lease at another node, or at its own. Service.mu guards it.
type leaderLink struct {
	renewal  renewal
	renewing bool
}

// followLeaders renews the lease at each node to which a session is attached. A session whose leader or
// lease has changed attaches again.
func (s *Service) followLeaders() {
	leases := map[raft.NodeID][]uint64{} // under which the sessions are attached
	s.detachIf(func(session *Session, at *place) bool {
		if !slices.Contains(leases[at.node], at.lease) {
			leases[at.node] = append(leases[at.node], at.lease)
		}
		return session.leader().Leader != at.node
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, used := range leases {
		link := s.leaders[node]
		if link == nil {
			link = &leaderLink{renewal: renewal{process: s.process}}
			s.leaders[node] = link
		}
		if !link.renewing {
			link.renewing = true
			go s.renewAt(node, link, link.renewal, used)
		}
	}
}

func (s *Service) renewAt(node raft.NodeID, link *leaderLink, r renewal, used []uint64) {
	answer, err := peer.Call(s.life, s.Peers, node, leaseService, r)
	if err == nil { // otherwise the next renewal tells whether the lease has ended meanwhile
		for _, dropped := range answer.dropped {
			s.detachEpoch(dropped)
		}
		if len(used) > 1 || used[0] != answer.lease {
			s.detachIf(func(_ *Session, at *place) bool { return at.node == node && at.lease != answer.lease })
		}
		r.lease, r.notices = answer.lease, answer.notices
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	link.renewal, link.renewing = r, false
}

// detachIf makes some of the attached sessions attach again. moved runs without their locks, which a
// thousand idle consumers would otherwise feel.
func (s *Service) detachIf(moved func(*Session, *place) bool) {
	s.mu.Lock()
	sessions := make([]*Session, 0, len(s.sessions))
	for _, session := range s.sessions {
		sessions = append(sessions, session)
	}
	s.mu.Unlock()
	for _, session := range sessions {
		if at := session.place.Load(); at != nil && moved(session, at) {
			s.detachEpoch(incarnation{session.member, at.epoch})
		}
	}
}

// detachEpoch makes a session attach again, unless it has done so since an epoch.
func (s *Service) detachEpoch(i incarnation) {
	s.mu.Lock()
	session := s.sessions[i.member]
	s.mu.Unlock()
	if session == nil {
		return
	}
	session.Mutex.Lock()
	defer session.Mutex.Unlock()
	if session.epoch == i.epoch {
		session.detach()
	}
}
