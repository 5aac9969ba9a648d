package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
)

// MaxLag is how long a follower may lack an entry of its leader and stay in sync, like Kafka's
// replica.lag.time.max.ms.
const MaxLag = 5 * time.Second

const (
	// transferLag is how many entries a follower may lack when it takes over the leadership, because
	// proposals wait meanwhile. A busy leader always has some in flight.
	transferLag = 1024
	// firstAnswer is how long the followers of a new leader may take to answer its first append. They
	// usually need milliseconds.
	firstAnswer = 2 * time.Second
)

// catchUp knows whether a follower has caught up since its link came up. Before that it may have been
// away, and a few entries can be many bytes.
//
// A busy leader has always written more when an answer comes. So the follower only has to reach the
// place where the leader's log ended when it gave its first answer.
type catchUp struct {
	session *session // the link
	goal    uint64
	done    bool
}

// acked notes that the follower has all entries up to last, while the leader's log ends at end.
func (c *catchUp) acked(s *session, last, end uint64) {
	if c.session != s {
		*c = catchUp{session: s, goal: end}
	}
	// The log may end before the goal: another leader may have removed entries since.
	c.done = c.done || last >= min(c.goal, end)
}

// lag measures how far a follower is behind in time. A busy follower may never have the leader's last
// entry, so it is compared with the end that the leader's log had at an earlier moment.
type lag struct {
	hadAllOf time.Time // the follower has all entries that the leader had at this time
	goal     uint64    // the leader's last entry at goalAt
	goalAt   time.Time
	complete bool // the follower had all entries at the last call of observe
}

// observe notes that the follower has all entries up to match, while the leader's log ends at end.
func (l *lag) observe(match, end uint64, now time.Time) {
	switch l.goal = min(l.goal, end); {
	case l.complete || match >= end:
		l.hadAllOf = now
	case match >= l.goal:
		l.hadAllOf = l.goalAt
	default:
		return
	}
	l.goal, l.goalAt, l.complete = end, now, match >= end
}

// match returns the last entry that the follower is known to have. The caller holds t.mu.
func (f *followerState) match() uint64 {
	if !f.acked {
		return 0
	}
	return f.prevIndex
}

// lagTime returns the age of the latest state of the leader's log that the follower is known to have. It
// counts from when the leader began to send entries at the earliest. The caller holds t.mu.
func (f *followerState) lagTime(end uint64) time.Duration {
	now := time.Now()
	f.lag.observe(f.match(), end, now)
	at := f.lag.hadAllOf
	if f.lag.complete {
		at = f.lastContact() // an idle group sends only heartbeats
	}
	return min(now.Sub(at), now.Sub(f.begunAt))
}

// syncState is a follower as its leader sees it.
type syncState struct {
	inSync      bool   // it has caught up over the present link, and lags by MaxLag at most
	lacks       uint64 // entries
	incarnation uint64 // of the process that has acknowledged
	term        uint64 // of its last entry
}

func (t *groupTransport) syncStateOf(node NodeID) syncState {
	p := t.host.peer(node)
	if p == nil {
		return syncState{}
	}
	s := p.current()
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(node)
	if s == nil || !f.acked || f.ackSession != s {
		return syncState{}
	}
	end := t.lastIndex()
	lacks := end - min(f.prevIndex, end)
	return syncState{f.catchUp.done && (lacks == 0 || f.lagTime(end) <= MaxLag), lacks, s.incarnation, f.prevTerm}
}

// caughtUp is Group.CaughtUp.
func (t *groupTransport) caughtUp(node NodeID) bool {
	s := t.syncStateOf(node)
	return s.inSync && s.lacks <= transferLag
}

// KeepsUp reports whether node has caught up over its present link, and has all entries that this leader
// had MaxLag ago.
func (g *Group) KeepsUp(node NodeID) bool { return g.trans.syncStateOf(node).inSync }

// InSync reports whether this replica leads in an epoch, and knows that one process of node has
// caught up and votes. incarnation names the process, see Host.Incarnation. The process then has all
// entries that were committed before it started, or before node became a member. node may be this node.
func (g *Group) InSync(epoch log.Epoch, node NodeID, incarnation uint64) bool {
	if l := g.Leadership(); l.Epoch != epoch || !l.Ready || !g.leadsIn(epoch) {
		return false
	}
	if node == g.host.node {
		return incarnation == g.host.endpoint.Incarnation
	}
	// A removed member acknowledges the last entries, and then deletes its log. A rebuilt one cannot
	// stand in for another replica until it has its vote.
	if _, voter := g.isMember(node); !voter {
		return false
	}
	// The follower may have caught up when this replica led before. An entry of this term shows
	// that it also has the entries of the leaders in between.
	s := g.trans.syncStateOf(node)
	return s.inSync && s.incarnation == incarnation && s.term == uint64(epoch)
}

// isNewTo is Group.IsNewTo for the leader of a term.
func (t *groupTransport) isNewTo(node NodeID, term uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(node)
	return f.term < term && (f.beatTerm.Load() < term || time.Since(f.begunAt) < firstAnswer)
}

// lagTime is Group.LagTime.
func (t *groupTransport) lagTime(node NodeID) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.follower(node).lagTime(t.lastIndex())
}

// describe fills in the follower's state.
func (t *groupTransport) describe(into *Progress, last uint64, now time.Time) {
	var s *session
	if p := t.host.peer(into.Node); p != nil {
		s = p.current()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(into.Node)
	if f.acked {
		into.Match = log.Index(f.prevIndex)
	}
	if f.lag.complete && f.match() < last {
		f.lag.observe(f.match(), last, now) // the new entries have not been sent yet
	}
	into.LastContact, into.LastCaughtUp = f.lastContact(), f.lag.hadAllOf
	if f.acked && s != nil && f.ackSession == s && f.prevIndex >= last {
		into.LastContact, into.LastCaughtUp = now, now
	}
}

// ackedIn reports whether a follower has acknowledged its last append, in a term. f may be nil.
func (f *followerState) ackedIn(term uint64) bool { return f != nil && f.acked && f.term == term }

// follows reports whether a follower has caught up and acknowledges appends of a term. f may be nil.
func (f *followerState) follows(term uint64) bool {
	return f.ackedIn(term) && f.catchUp.done
}

// hasMajority reports whether this leader has a majority with the voters that follow it in a term and
// meet a condition. The caller holds t.mu.
func (t *groupTransport) hasMajority(term uint64, meets func(NodeID, *followerState) bool) bool {
	r := t.started.Load()
	if r == nil {
		return false
	}
	voters, counted := 0, 0
	for _, member := range r.GetConfiguration().Configuration().Servers {
		if member.Suffrage != hraft.Voter {
			continue
		}
		voters++
		n := parseNode(string(member.ID))
		if f := t.followers[n]; n == t.host.node || f.follows(term) && meets(n, f) {
			counted++
		}
	}
	return counted > voters/2
}

// acknowledged is ackedIn for a node.
func (t *groupTransport) acknowledged(node NodeID, term uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.followers[node].ackedIn(term)
}
