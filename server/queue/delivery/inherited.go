package delivery

import "balsa/server/queue/share"

// Locks survive a change of leader, so a worker keeps its job while it works. But Kafka's locks do not,
// and so its clients drop their acknowledgements for an earlier leader. A member that fetches from the
// new leader without having acknowledged anything there has abandoned its records.

// inheritedMembers returns the members that hold records, except detached ones.
func inheritedMembers(l *share.Leader) map[string]bool {
	members := map[string]bool{}
	for r := range l.InFlight() {
		if !share.Detached(r.Member) {
			members[r.Member] = true
		}
	}
	return members
}

// releaseAbandoned releases the records that a fetching member holds from an earlier leader. The caller
// holds e.mu.
func (e *Engine) releaseAbandoned(s *sharePartition, member string) {
	if !s.inherited[member] {
		return
	}
	delete(s.inherited, member)
	e.releaseMember(s, member)
}
