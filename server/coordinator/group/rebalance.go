package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// rebalance starts a rebalance, or continues the current one.
func (l *Leader) rebalance(g *classicGroup, now time.Time, reason string) {
	if g.state == statePreparingRebalance {
		l.maybeCompleteJoin(g, now)
		return
	}
	l.prepareRebalance(g, now, reason)
}

// prepareRebalance starts a rebalance: all members have to rejoin.
func (l *Leader) prepareRebalance(g *classicGroup, now time.Time, reason string) {
	if g.state == stateCompletingRebalance {
		for _, m := range g.members {
			m.assignment = nil
			l.finishSync(g, m, now, kerr.RebalanceInProgress)
		}
	}
	clear(g.pendingSync)
	l.timers.Cancel(&g.syncTimer)

	initial := g.state == stateEmpty
	from := g.state
	g.setState(statePreparingRebalance, now)
	l.logRebalance(len(g.members) > 1, "group rebalance begins",
		"group", g.id, "generation", g.generation, "state", from.String(),
		"members", len(g.members), "reason", reason)
	switch {
	case initial:
		delay := l.env.Config.InitialRebalanceDelay
		l.scheduleInitialJoin(g, now, delay, max(g.rebalanceTimeout()-delay, 0))
	case g.allJoined():
		l.completeJoin(g, now)
	default:
		l.scheduleJoin(g, now)
	}
}

// scheduleJoin completes the join phase after the rebalance timeout.
func (l *Leader) scheduleJoin(g *classicGroup, now time.Time) {
	g.joinTimer.Fire = func(now time.Time) { l.completeJoin(g, now) }
	l.timers.Schedule(&g.joinTimer, now.Add(g.rebalanceTimeout()))
}

// scheduleInitialJoin completes the first join phase of a group after delay. If members have joined
// in the meantime it waits again, up to the rebalance timeout in total, of which remaining is left.
func (l *Leader) scheduleInitialJoin(g *classicGroup, now time.Time, delay, remaining time.Duration) {
	g.joinTimer.Fire = func(now time.Time) {
		if g.newMember && remaining > 0 {
			g.newMember = false
			l.scheduleInitialJoin(g, now, min(l.env.Config.InitialRebalanceDelay, remaining), max(remaining-delay, 0))
			return
		}
		l.completeJoin(g, now)
	}
	l.timers.Schedule(&g.joinTimer, now.Add(delay))
}

// maybeCompleteJoin completes the join phase if all members have joined. The first join phase of a
// group always waits for its delay.
func (l *Leader) maybeCompleteJoin(g *classicGroup, now time.Time) {
	if g.state == statePreparingRebalance && !g.initial && g.allJoined() {
		l.completeJoin(g, now)
	}
}

// maybeCompleteAnyJoin completes the join phase after a member or a pending member id was removed.
// As in Kafka, this also ends the first join phase of a group if all remaining members have joined.
func (l *Leader) maybeCompleteAnyJoin(g *classicGroup, now time.Time) {
	if g.state == statePreparingRebalance && g.allJoined() {
		l.completeJoin(g, now)
	}
}

// completeJoin starts the next generation with the members that have joined. It removes the dynamic
// members that have not. Static members stay until their sessions expire.
func (l *Leader) completeJoin(g *classicGroup, now time.Time) {
	l.timers.Cancel(&g.joinTimer)
	for _, m := range append([]*member(nil), g.members...) {
		if m.join == nil && m.instanceID == nil {
			l.env.Logger.Info("group member did not rejoin", "group", g.id, "member", m.id)
			l.removeMember(g, m, kerr.UnknownMemberID)
		}
	}
	if len(g.members) > 0 && !g.electJoined() {
		// All members are static and absent: wait until one rejoins or their sessions expire.
		l.scheduleJoin(g, now)
		return
	}
	g.generation++
	g.newMember = false
	clear(g.pendingSync)
	if len(g.members) == 0 {
		l.becomeEmpty(g, now)
		return
	}
	g.protocol = g.selectProtocol()
	g.subscribed = g.subscribedTopics()
	g.setState(stateCompletingRebalance, now)
	l.logRebalance(len(g.members) > 1, "group generation begins",
		"group", g.id, "generation", g.generation, "members", len(g.members),
		"protocol", g.protocol, "leader", g.leader)
	for _, m := range g.members {
		m.answerJoin(g.joined(m))
		m.isNew = false
		l.restartSession(m, now)
		g.pendingSync[m.id] = true
	}
	l.timers.Schedule(&g.syncTimer, now.Add(g.rebalanceTimeout()))
}

// electJoined chooses another group leader if the current one has not rejoined. It returns false if
// no member has joined.
func (g *classicGroup) electJoined() bool {
	if m := g.byID[g.leader]; m != nil && m.join != nil {
		return true
	}
	for _, m := range g.members {
		if m.join != nil {
			g.leader = m.id
			return true
		}
	}
	return false
}

// becomeEmpty completes a rebalance without members.
func (l *Leader) becomeEmpty(g *classicGroup, now time.Time) {
	g.protocol, g.leader = "", ""
	g.subscribed = g.subscribedTopics()
	g.setState(stateEmpty, now)
	l.env.Logger.Debug("group is empty", "group", g.id, "generation", g.generation)
	l.write(g.id, []record{groupStored{g.id, g.membership(nil)}}, false, func(time.Time, *kerr.Error) {
		// If this write fails, a new leader loads the previous generation, whose members then
		// expire.
	})
}

// expireSync removes the members that have not sent SyncGroup within the rebalance timeout.
func (l *Leader) expireSync(g *classicGroup, now time.Time) {
	if len(g.pendingSync) == 0 || g.state != stateCompletingRebalance && g.state != stateStable {
		return
	}
	for _, m := range append([]*member(nil), g.members...) {
		if g.pendingSync[m.id] {
			l.env.Logger.Info("group member did not sync", "group", g.id, "member", m.id)
			l.removeMember(g, m, kerr.UnknownMemberID)
		}
	}
	l.prepareRebalance(g, now, "members did not sync")
}

// logRebalance logs a step of a rebalance. An operator wants to know of it if it affects other members.
// The visit of a lone consumer is routine.
func (l *Leader) logRebalance(affectsOthers bool, message string, args ...any) {
	if affectsOthers {
		l.env.Logger.Info(message, args...)
	} else {
		l.env.Logger.Debug(message, args...)
	}
}
