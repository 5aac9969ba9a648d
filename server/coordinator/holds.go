package coordinator

import "github.com/twmb/franz-go/pkg/kerr"

// Holds is group.Leader.Holds for the shard of a group. The error answers a request about the group
// if this node does not coordinate it.
func (h *Host) Holds(group, topic string) (bool, *kerr.Error) {
	_, s, err := h.shardOf(group)
	if err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader != nil {
		return s.leader.Holds(group, topic), nil
	}
	if err = s.notLeadingError(); err == kerr.CoordinatorLoadInProgress {
		err = kerr.CoordinatorNotAvailable // old transactional producers know only this one
	}
	return false, err
}

// EachHold is group.Leader.EachHold for all shards that this node coordinates.
func (h *Host) EachHold(visit func(group, topic string, shared bool)) {
	for _, s := range h.allShards() {
		s.mu.Lock()
		if s.leader != nil {
			s.leader.EachHold(visit)
		}
		s.mu.Unlock()
	}
}
