package partition

import (
	"maps"
	"slices"
	"sync"

	"balsa/raft"
)

// OutOfService returns the local replicas that do not count in their groups: they are set aside,
// their log has failed, or they have no vote yet. Its cost does not depend on the number of
// replicas that are in service.
func (m *Manager) OutOfService() []raft.GroupID {
	suspects := m.suspects.take()
	m.mu.RLock()
	defer m.mu.RUnlock()
	out := slices.Collect(maps.Keys(m.aside))
	for id := range suspects {
		if r := m.replicas[id]; r != nil && !r.inService() {
			out = append(out, id)
			m.suspects.add(id)
		}
	}
	return out
}

func (r *localReplica) inService() bool {
	return r.plog.Failed() == nil && !r.takenOut() && !r.group.Joining() && r.group.Votes()
}

// suspects are the open replicas that may be out of service. A replica becomes a suspect when it
// opens and when its leadership changes, which includes its failure, and stays one until it is seen
// in service. All replicas are suspects at each check of the retention, because the group may have
// taken the vote of one.
type suspects struct {
	mu  sync.Mutex
	ids map[raft.GroupID]struct{}
}

func (s *suspects) add(ids ...raft.GroupID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		s.ids[id] = struct{}{}
	}
}

func (s *suspects) take() map[raft.GroupID]struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := s.ids
	s.ids = map[raft.GroupID]struct{}{}
	return ids
}
