package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
)

const (
	// transferLag is how many entries a follower may lack and still count as caught up. A busy leader
	// always has some in flight.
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

// caughtUp reports whether node has acknowledged nearly everything over the present link.
func (t *groupTransport) caughtUp(node NodeID) bool {
	_, _, ok := t.caughtUpAs(node)
	return ok
}

// caughtUpAs is caughtUp. It also returns the incarnation of the process that acknowledged, and the
// term of its last entry.
func (t *groupTransport) caughtUpAs(node NodeID) (incarnation, term uint64, ok bool) {
	p := t.host.peer(node)
	if p == nil {
		return 0, 0, false
	}
	s := p.current()
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(node)
	if s == nil || !f.acked || f.ackSession != s {
		return 0, 0, false
	}
	return s.incarnation, f.prevTerm, f.catchUp.done && f.prevIndex+transferLag >= t.lastIndex()
}

// InSync reports whether this replica leads in an epoch, and knows that one process of node has
// caught up and votes. incarnation names the process, see Host.Incarnation. The process then has all
// entries that were committed before it started, or before node became a member. node may be this node.
func (g *Group) InSync(epoch log.Epoch, node NodeID, incarnation uint64) bool {
	if l := g.Leadership(); l.Epoch != epoch || !l.Ready || !g.leadsIn(epoch) {
		return false
	}
	if node == g.host.node {
		return incarnation == g.host.incarnation
	}
	// A removed member acknowledges the last entries, and then deletes its log. A rebuilt one cannot
	// stand in for another replica until it has its vote.
	if _, voter := g.isMember(node); !voter {
		return false
	}
	// The follower may have caught up when this replica led before. An entry of this term shows
	// that it also has the entries of the leaders in between.
	process, term, ok := g.trans.caughtUpAs(node)
	return ok && process == incarnation && term == uint64(epoch)
}

// isNewTo is Group.IsNewTo for the leader of a term.
func (t *groupTransport) isNewTo(node NodeID, term uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(node)
	return f.term < term && (f.beatTerm.Load() < term || time.Since(f.begunAt) < firstAnswer)
}

// lagTime returns the time since node last had all entries, or since the leader began to send them.
func (t *groupTransport) lagTime(node NodeID) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(node)
	at := f.caughtUpAt
	if f.acked && f.prevIndex >= t.lastIndex() {
		at = f.lastContact() // an idle group sends only heartbeats
	}
	return min(time.Since(at), time.Since(f.begunAt))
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
	into.LastContact, into.LastCaughtUp = f.lastContact(), f.caughtUpAt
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
