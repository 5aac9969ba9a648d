package eos

import "time"

// pacer decides from the number of processed inputs whether the run can take another fault.
//
// If faults come faster than a cluster recovers, there is never any progress, and the run proves
// nothing. A new coordinator does not know when it last heard from a member, so it gives each one a
// full session timeout; Kafka does the same (GroupMetadataManager.onLoaded). If coordinators are
// killed more often than sessions end, the sessions of killed workers never end. Their partitions
// stay assigned to them, and the group fills with dead members. So faults stop while there is no
// progress. If there is none without faults either, the run has failed.
type pacer struct {
	calm  time.Duration // without progress: no more faults
	limit time.Duration // without progress: the run has failed

	best    int64 // the highest number of processed inputs
	since   time.Time
	calmed  bool
	pauses  int           // how often faults were paused
	longest time.Duration // without progress
}

// decision is the decision of a pacer.
type decision uint8

const (
	disturb decision = iota // go on with faults
	wait                    // cause no more of them
	stuck                   // give up
)

// restart resets the time without progress, because there were no inputs to process.
func (p *pacer) restart(now time.Time) { p.since, p.calmed = now, false }

// observe takes the number of processed inputs. A negative number means that it is unknown.
func (p *pacer) observe(now time.Time, done, inputs int64) decision {
	if done == inputs && done == p.best {
		p.restart(now) // without inputs there can be no progress
		return disturb
	}
	idle := now.Sub(p.since)
	p.longest = max(p.longest, idle)
	switch {
	case done > p.best:
		p.best = done
		p.restart(now)
		return disturb
	case idle >= p.limit:
		return stuck
	case idle < p.calm:
		return disturb
	}
	if !p.calmed {
		p.calmed = true
		p.pauses++
	}
	return wait
}
