package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// replaceStatic handles a static member that joins again without a member id, usually after a
// restart. It gets a new id, and requests with the old one are fenced. A stable group does not
// rebalance if its protocol stays the same (KIP-345).
func (l *Leader) replaceStatic(g *classicGroup, old *member, j joinCall) {
	previousLeader := g.leader
	m := l.replaceMember(g, old, l.newMemberID(*j.req.InstanceID))
	m.protocols = newProtocols(j.req.Protocols)
	m.rebalanceTimeout = j.rebalanceTimeout()
	m.sessionTimeout = millis(j.req.SessionTimeoutMillis)
	m.client = j.client
	m.join = j.reply
	l.restartSession(m, j.now)

	switch g.state {
	case stateStable:
		if g.selectProtocol() == g.protocol {
			l.storeReplaced(g, m, previousLeader, j.req.Version)
			return
		}
		l.rebalance(g, j.now, j.reason("static member "+m.id+" changes the protocol"))
	case stateCompletingRebalance:
		// The group's leader may have computed an assignment for the old id.
		l.prepareRebalance(g, j.now, j.reason("static member "+m.id+" was replaced"))
	default:
		l.maybeCompleteJoin(g, j.now)
	}
}

// replaceMember replaces old with a copy that has another id.
func (l *Leader) replaceMember(g *classicGroup, old *member, id string) *member {
	old.answerJoin(joinError(old.id, kerr.FencedInstanceID))
	old.answerSync(syncError(kerr.FencedInstanceID))
	l.timers.Cancel(&old.session)
	m := &member{
		id:               id,
		instanceID:       old.instanceID,
		client:           old.client,
		rebalanceTimeout: old.rebalanceTimeout,
		sessionTimeout:   old.sessionTimeout,
		protocols:        old.protocols,
		assignment:       old.assignment,
	}
	for i, other := range g.members {
		if other == old {
			g.members[i] = m
		}
	}
	delete(g.byID, old.id)
	g.byID[id] = m
	g.static[*m.instanceID] = id
	if g.leader == old.id {
		g.leader = id
	}
	if g.pendingSync[old.id] {
		delete(g.pendingSync, old.id)
		g.pendingSync[id] = true
	}
	l.armSession(g, m)
	return m
}

// storeReplaced stores the new member id and then answers the JoinGroup. It also restarts the
// session, which may have expired while the JoinGroup waited and no heartbeat was expected.
func (l *Leader) storeReplaced(g *classicGroup, m *member, previousLeader string, version int16) {
	generation := g.generation
	assignments := make(map[string][]byte, len(g.members))
	for _, other := range g.members {
		assignments[other.id] = other.assignment
	}
	l.write(g.id, []record{groupStored{g.id, g.membership(assignments)}}, false, func(now time.Time, err *kerr.Error) {
		if err != nil {
			m.answerJoin(joinError("", err))
			return
		}
		if g.state != stateStable || g.generation != generation {
			return // a rebalance has started, and answers the JoinGroup
		}
		r := g.joined(m)
		if version >= joinSkipAssignment {
			r.SkipAssignment = g.leader == m.id
		} else {
			// An older client would compute a new assignment if it learned that it leads the group.
			// So it gets the previous leader's id, which may be its own old one.
			r.LeaderID = previousLeader
			r.Members = nil
		}
		if m.answerJoin(r) {
			l.restartSession(m, now)
		}
	})
}
