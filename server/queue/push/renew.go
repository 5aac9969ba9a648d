package push

import (
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/node/peer"
)

// leaderLink is this process's lease at another node, or at its own. Service.mu guards it.
type leaderLink struct {
	validity
	renewal          renewal
	renewing, failed bool
	sessions         map[uint64]int // that are attached there, by their leases
}

// moveTo notes where a session is attached; nil: nowhere.
func (s *Session) moveTo(to *place) {
	from, service := s.place.Swap(to), s.service
	service.mu.Lock()
	defer service.mu.Unlock()
	if from != nil {
		sessions := service.leaders[from.node].sessions
		if sessions[from.lease]--; sessions[from.lease] == 0 {
			delete(sessions, from.lease)
		}
	}
	if to != nil {
		service.linkTo(to.node).sessions[to.lease]++
	}
}

// linkTo returns the link to a node, and makes it if there is none. The caller holds s.mu.
func (s *Service) linkTo(node raft.NodeID) *leaderLink {
	if s.leaders[node] == nil {
		s.leaders[node] = &leaderLink{
			validity: validity{sent: time.Now()}, renewal: renewal{process: s.process}, sessions: map[uint64]int{},
		}
	}
	return s.leaders[node]
}

// renewAll renews the lease at all brokers while it is needed. Otherwise it could run out at a broker
// that has just become a leader or the controller. A node that answers names the sessions whose partitions
// it no longer leads. Only those of a silent node look for their leaders.
func (s *Service) renewAll() {
	var silent []raft.NodeID
	s.mu.Lock()
	if len(s.sessions)+s.keepers == 0 {
		s.mu.Unlock()
		return
	}
	for node := range s.Image().Brokers {
		link := s.linkTo(node)
		if (link.renewing || link.failed) && len(link.sessions) > 0 {
			silent = append(silent, node)
		}
		if !link.renewing {
			link.renewing = true
			go s.renewAt(node, link, link.renewal)
		}
	}
	s.mu.Unlock()
	if len(silent) > 0 {
		s.detachIf(func(session *Session, at *place) bool {
			return slices.Contains(silent, at.node) && session.leader().Leader != at.node
		})
	}
}

func (s *Service) renewAt(node raft.NodeID, link *leaderLink, r renewal) {
	sent := time.Now()
	answer, err := peer.Call(s.life, s.Peers, node, leaseService, r)
	s.mu.Lock()
	if link.renewing, link.failed = false, err != nil; err != nil { // the next renewal tells of the lease
		s.mu.Unlock()
		return
	}
	link.note(sent, time.Now(), answer.lease == r.lease)
	link.renewal.lease, link.renewal.notices = answer.lease, answer.notices
	lapsed := len(link.sessions) > min(link.sessions[answer.lease], 1) // some session has another lease
	s.mu.Unlock()
	for _, dropped := range answer.dropped {
		s.detachEpoch(dropped)
	}
	if lapsed {
		s.detachIf(func(_ *Session, at *place) bool { return at.node == node && at.lease != answer.lease })
	}
}

// detachIf makes some of the attached sessions attach again. moved runs without their locks.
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
