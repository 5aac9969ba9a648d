package delivery

import "balsa/log"

// Depth is how many records of a partition a share group has in each state.
type Depth struct {
	Group         string
	Start         log.Offset // the group is done with all records below it
	Waiting       int64      // includes the records that the group has not read yet, even if they are delayed
	InFlight      int64      // received by a member and not acknowledged
	Delayed       int64
	DeadLettering int64 // given up; the dead letter is not written yet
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
		n := s.Counts()
		depths = append(depths, Depth{
			Group: group, Start: s.Start(), Waiting: n.Available + max(0, int64(end-s.End())), InFlight: n.Acquired, Delayed: n.Delayed,
			DeadLettering: n.Archiving,
		})
	}
	return depths
}
