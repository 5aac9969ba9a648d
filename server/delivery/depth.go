package delivery

import (
	"balsa/log"
	"balsa/server/share"
)

// Depth is how many records of a partition a share group has in each state.
type Depth struct {
	Group         string
	Start         log.Offset // the group is done with all records below it
	Waiting       int64      // includes the records that the group has not read yet, even if they are delayed
	InFlight      int64      // received by a member and not acknowledged
	Delayed       int64
	DeadLettering int64 // given up; the dead letter is not written yet
	// Finished grows with each record that workers acknowledge or give up. Each replica counts for
	// itself, so only differences within one leader epoch have a meaning.
	Finished int64
	Epoch    share.Epoch // changes when the group is reset
}

// Depths returns the depth of each share group. It reads no records, so it costs little. It returns
// nothing unless this replica leads.
func (e *Engine) Depths() []Depth {
	if _, err := e.Log.Leadership(); err != nil {
		return nil
	}
	end := e.Log.HighWatermark()
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	depths := make([]Depth, 0, len(r.groups))
	for group, s := range r.groups {
		d := depthOf(group, s, end)
		d.Finished, d.Epoch = r.finished[group], s.Epoch()
		depths = append(depths, d)
	}
	return depths
}

// FollowedBacklog returns 0 unless this replica is a follower and knows of records that wait for a group.
// Then it returns a version, which changes when records come or go.
func (e *Engine) FollowedBacklog(group string) (version int64) {
	if _, err := e.Log.Leadership(); err == nil {
		return 0
	}
	end := e.Log.HighWatermark()
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.groups[group]; s == nil || depthOf(group, s, end).Waiting == 0 {
		return 0
	}
	return int64(end) + r.updates[group]
}

// depthOf returns the depth of a group in a log that ends before an offset.
func depthOf(group string, s *share.Partition, end log.Offset) Depth {
	n := s.Counts()
	return Depth{
		Group: group, Start: s.Start(), Waiting: n.Available + max(0, int64(end-s.End())),
		InFlight: n.Acquired, Delayed: n.Delayed, DeadLettering: n.Archiving,
	}
}
