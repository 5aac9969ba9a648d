package delivery

import (
	"slices"
	"sync/atomic"
	"time"

	"balsa/protocol/rules/routing"
	"balsa/server/queue/flow"
	"balsa/server/queue/share"
)

// Activity counts the messages of a replica, and knows when its share groups were last used.
type Activity struct {
	flow.Counter

	engine *Engine
	use    flow.Use
	polled flow.Use // see flow.Idle
	// followed says that another replica has led since this one last did.
	followed atomic.Bool
}

// Activity returns the Engine's counts.
func (e *Engine) Activity() *Activity { return &e.activity }

// NoteLeader tells that this replica or another one has begun to lead. The earlier leader may have had
// pollers, which need a moment to follow.
func (a *Activity) NoteLeader(leads, another bool) {
	if another {
		a.followed.Store(true)
	}
	if !leads {
		return
	}
	a.SetReplaying(false) // NoteAge hears nothing of a redelivery
	if a.followed.Swap(false) {
		a.polled.Note()
	}
}

// NoteAge tells when the entry that is being applied was written. A replica that does not lead may
// be replaying old entries, which must not count in its rates.
func (a *Activity) NoteAge(now, written time.Time) {
	replaying := now.Sub(written) > routing.RatePeriod
	if replaying {
		_, err := a.engine.Log.Leadership()
		replaying = err != nil
	}
	a.SetReplaying(replaying)
}

// count counts the deliveries and acknowledgements of an entry, before it is applied to the state s.
func (a *Activity) count(e *entry, s *share.Partition) {
	if s == nil || e.op == opDelete {
		a.Forget(e.group)
		return
	}
	now := a.engine.Now()
	for _, run := range e.change.Runs {
		if run.State != share.Acquired && run.State != share.Acknowledged {
			continue
		}
		before, _ := s.At(run.First)
		switch kind := flow.KindOf(before.Member); {
		case run.State == share.Acknowledged && before.State == share.Acknowledged:
			// The state is restated.
		case run.State == share.Acknowledged:
			if kind != flow.DeliveredNoAck && kind != flow.GotNoAck {
				a.Count(e.group, flow.Acknowledged, now, run.Len())
			}
		case before.State == share.Acquired && before.DeliveryCount == run.DeliveryCount && before.Member == run.Member:
			// The lock is renewed.
		case run.DeliveryCount > 1:
			a.Count(e.group, flow.KindOf(run.Member), now, run.Len())
			a.Count(e.group, flow.Redelivered, now, run.Len())
		default:
			if run.FirstSecond != 0 {
				a.NoteAge(now, time.Unix(int64(run.FirstSecond), 0))
			}
			a.Count(e.group, flow.KindOf(run.Member), now, run.Len())
		}
	}
}

// noteUse notes a use if a group is busy: a fetch waits for records, or a member holds one. An operator
// who has paused a group wants its records kept, so that counts too. The caller holds Engine.mu.
func (a *Activity) noteUse(s *sharePartition) {
	if s.config.Paused || s.leader.Counts().Acquired > 0 || a.engine.waiting.any() {
		a.use.Note()
	}
}

// noteRequest notes that a member has asked for records, or has answered for some.
func (a *Activity) noteRequest(member string) {
	if a.use.Note(); flow.IsPoller(member) {
		a.polled.Note()
	}
}

// Idle returns for how long no group has been busy or has asked for records. A leader knows nothing
// of the time before its term, so Idle.All is never longer than the term. Errors are those of
// Engine.Acquire.
func (a *Activity) Idle() (flow.Idle, error) {
	e := a.engine
	groups := e.replicated.ids()
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.checkTerm(); err != nil {
		return flow.Idle{}, err
	}
	for _, group := range groups {
		s, err := e.update(group)
		if err != nil {
			return flow.Idle{}, err
		}
		if e.waiting.shutOutCount.Load() > 0 || e.waiting.hasPoller(group) ||
			slices.ContainsFunc(s.leader.Holders(), flow.IsPoller) {
			a.polled.Note()
		}
	}
	return flow.Idle{All: a.use.Idle(), Pollers: a.polled.Idle()}, nil
}

// any says whether a fetch of any group waits.
func (w *waitingFetches) any() bool { return w.total.Load() > 0 || w.shutOutCount.Load() > 0 }

// hasPoller says whether a fetch of a group waits that is not a standing fetch.
func (w *waitingFetches) hasPoller(group string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.groups[group]
	return g != nil && slices.ContainsFunc(g.fetches, func(f *WaitingFetch) bool { return f.waker == nil })
}
