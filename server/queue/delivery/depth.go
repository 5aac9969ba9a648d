package delivery

import (
	"time"

	"balsa/log"
	"balsa/server/queue/share"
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
func (e *Engine) Depths() []Depth { return e.depths("", true) }

// CountDepths returns the depth of one group. If there is no such group and orAll is set, it returns
// the depths of all groups. Records that a group has not read yet may be delayed, expired or filtered
// out, so it reads them, as Progress does. After the deadline they all count as waiting.
func (e *Engine) CountDepths(group string, orAll bool, deadline time.Time) []Depth {
	depths := e.depths(group, orAll)
	for i := range depths {
		d := &depths[i]
		if d.Waiting+d.Delayed == 0 || time.Now().After(deadline) {
			continue
		}
		if n, err := e.Progress(d.Group, 0); err == nil {
			d.Waiting, d.InFlight, d.Delayed = max(n.Lag-n.InFlight-n.Delayed, 0), n.InFlight, n.Delayed
			d.DeadLettering = n.DeadLettering
		}
	}
	return depths
}

func (e *Engine) depths(only string, orAll bool) []Depth {
	if _, err := e.Log.Leadership(); err != nil {
		return nil
	}
	end := e.Log.HighWatermark()
	r := &e.replicated
	r.mu.Lock()
	defer r.mu.Unlock()
	groups := r.groups
	if s := groups[only]; s != nil {
		groups = groupStates{only: s}
	} else if !orAll {
		return nil
	}
	depths := make([]Depth, 0, len(groups))
	for group, s := range groups {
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
