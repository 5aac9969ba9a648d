package group

import (
	"time"

	"balsa/internal/timers"
)

// memberTimers holds the timers of a member that is not in a classic group. Each of them removes
// the member from its group.
type memberTimers struct {
	session   timers.Timer // the member has sent no heartbeat in time
	rebalance timers.Timer // it has not revoked its partitions or tasks in time

	join timers.Timer // a classic member of a consumer group has not rejoined in time
	sync timers.Timer // it has not fetched its assignment in time
}

// newMemberTimers returns timers that call remove.
func (l *Leader) newMemberTimers(group, member string, remove func(now time.Time)) *memberTimers {
	fence := func(reason string) func(time.Time) {
		return func(now time.Time) {
			l.env.Logger.Info("group member is fenced", "group", group, "member", member, "reason", reason)
			remove(now)
		}
	}
	t := &memberTimers{}
	t.session.Fire = fence("session expired")
	t.rebalance.Fire = fence("assignment not revoked in time")
	t.join.Fire = fence("not rejoined in time")
	t.sync.Fire = fence("not synced in time")
	return t
}

// limitRevocation starts the timer of a member that has to revoke partitions or tasks, and stops
// that of another one.
func (l *Leader) limitRevocation(t *memberTimers, revoking bool, deadline time.Time) {
	if revoking {
		l.timers.Schedule(&t.rebalance, deadline)
	} else {
		l.timers.Cancel(&t.rebalance)
	}
}

// removeTimers cancels the timers of a member, and removes them from those of its group.
func (l *Leader) removeTimers(live map[string]*memberTimers, id string) {
	t := live[id]
	delete(live, id)
	for _, timer := range []*timers.Timer{&t.session, &t.rebalance, &t.join, &t.sync} {
		l.timers.Cancel(timer)
	}
}
