package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
)

// Member is a member of a group. A learner (the library's non-voter) receives all entries, but has
// no vote and does not count towards a commit.
type Member struct {
	Node  NodeID
	Voter bool
}

// Members returns the group's membership as this replica knows it: the latest one in its log, which
// may not be committed yet. It is empty for a joining replica that has not received any.
func (g *Group) Members() []Member {
	if g.ephemeral != nil {
		return []Member{{Node: g.host.node, Voter: true}}
	}
	f := g.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	servers := f.Configuration().Servers
	members := make([]Member, 0, len(servers))
	for _, s := range servers {
		members = append(members, Member{Node: parseNode(string(s.ID)), Voter: s.Suffrage == hraft.Voter})
	}
	return members
}

// Voters returns the group's voting members.
func (g *Group) Voters() []NodeID {
	var nodes []NodeID
	for _, m := range g.Members() {
		if m.Voter {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// leads reports whether this replica leads; false before the library has started.
func (g *Group) leads() bool {
	r := g.trans.started.Load()
	return r != nil && r.State() == hraft.Leader
}

// leadsIn reports whether this replica leads in an epoch.
func (g *Group) leadsIn(epoch log.Epoch) bool {
	if g.ephemeral != nil {
		return g.Leadership() == Leadership{Leader: g.host.node, Epoch: epoch, Ready: true}
	}
	return g.trans.leadsIn(uint64(epoch))
}

// leadsOthers reports whether this replica leads, and needs another voter to commit.
func (g *Group) leadsOthers() bool {
	if !g.leads() {
		return false
	}
	voters := 0
	for _, s := range g.trans.started.Load().GetConfiguration().Configuration().Servers {
		if s.Suffrage == hraft.Voter {
			voters++
		}
	}
	return voters > 1
}

// Votes reports whether this replica is a voting member, as far as it knows.
func (g *Group) Votes() bool {
	_, voter := g.isMember(g.host.node)
	return voter || g.ephemeral != nil
}

// isMember reports whether node is a member, and whether it is a voter.
func (g *Group) isMember(node NodeID) (member, voter bool) { return g.trans.isMember(node) }

// isMember is Group.isMember. Before the library has started there are no members.
func (t *groupTransport) isMember(node NodeID) (member, voter bool) {
	r := t.started.Load()
	if r == nil {
		return false, false
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if parseNode(string(s.ID)) == node {
			return true, s.Suffrage == hraft.Voter
		}
	}
	return false, false
}

// Progress tells how far a member has replicated the log, as the leader knows it.
type Progress struct {
	Member
	// Match is the last entry that the member is known to have; 0 if this leader has not heard from
	// it yet.
	Match log.Index
	// Offset is the Kafka offset after that entry; 0 in the metadata group, whose entries have no
	// offsets.
	Offset log.Offset
	// LastContact is when the member last acknowledged something. LastCaughtUp is when it last had
	// everything that the leader had. Both are zero if that never happened in this leader's term,
	// and the current time for the leader itself.
	LastContact, LastCaughtUp time.Time
}

// Progress returns the progress of every member, for DescribeQuorum and for replication lag. Only
// the leader knows it: on a follower only the Member fields are valid.
func (g *Group) Progress() []Progress {
	members := g.Members()
	all := make([]Progress, 0, len(members))
	now, last := time.Now(), g.trans.lastIndex()
	for _, m := range members {
		p := Progress{Member: m}
		if m.Node == g.host.node {
			p.Match, p.LastContact, p.LastCaughtUp = log.Index(last), now, now
		} else {
			g.trans.describe(&p, last, now)
		}
		if g.plog != nil && p.Match > 0 {
			if o, err := g.plog.OffsetOf(p.Match + 1); err == nil {
				p.Offset = o
			}
		}
		all = append(all, p)
	}
	return all
}

// CommitIndex returns the last entry that this replica knows to be committed.
func (g *Group) CommitIndex() log.Index {
	if g.ephemeral != nil {
		return g.plog.LastIndex()
	}
	return log.Index(g.raft.CommitIndex())
}

// changeTimeout bounds the wait for the library to accept a change of membership. It accepts one
// at a time, and none before the leader has committed an entry of its own term.
const changeTimeout = 5 * time.Second

// change asks the library for a change of members, and waits until it is committed.
func (g *Group) change(ctx context.Context, ask func() hraft.IndexFuture) error {
	g.changingIn.Store(g.raft.CurrentTerm())
	if err := g.await(ctx, ask()); err != nil {
		return err
	}
	g.changingIn.Store(0)
	return nil
}

// addLearner makes node a member without a vote. It returns when the change is committed.
func (g *Group) addLearner(ctx context.Context, node NodeID) error {
	if member, _ := g.isMember(node); member {
		return nil
	}
	g.trans.forget(node)
	id, address := hraft.ServerID(node.server()), hraft.ServerAddress(node.server())
	add := func() hraft.IndexFuture { return g.raft.AddNonvoter(id, address, 0, changeTimeout) }
	if err := g.change(ctx, add); err != nil {
		return fmt.Errorf("add learner %d to group %s: %w", node, g.id, err)
	}
	return nil
}

// promote gives a learner a vote. It returns when the change is committed.
func (g *Group) promote(ctx context.Context, node NodeID) error {
	member, voter := g.isMember(node)
	if voter {
		return nil
	}
	if !member {
		return fmt.Errorf("promote node %d in group %s: it is not a member", node, g.id)
	}
	id, address := hraft.ServerID(node.server()), hraft.ServerAddress(node.server())
	add := func() hraft.IndexFuture {
		promotion := g.raft.AddVoter(id, address, 0, changeTimeout)
		// The library sends the promotion before it counts node as a voter, so it may miss node's
		// acknowledgement. If another voter is down, only a later entry can then commit the
		// promotion, and an idle group has none.
		g.raft.Barrier(changeTimeout)
		return promotion
	}
	if err := g.change(ctx, add); err != nil {
		return fmt.Errorf("promote node %d in group %s: %w", node, g.id, err)
	}
	return nil
}

// errLeaderLeaves refuses a leader's removal of itself.
var errLeaderLeaves = errors.New("a leader must hand over its leadership before it can be removed")

// remove ends a node's membership. It returns when the change is committed.
func (g *Group) remove(ctx context.Context, node NodeID) error {
	if node == g.host.node {
		return fmt.Errorf("remove node %d from group %s: %w", node, g.id, errLeaderLeaves)
	}
	if member, _ := g.isMember(node); !member {
		return nil
	}
	remove := func() hraft.IndexFuture { return g.raft.RemoveServer(hraft.ServerID(node.server()), 0, changeTimeout) }
	if err := g.change(ctx, remove); err != nil {
		return fmt.Errorf("remove node %d from group %s: %w", node, g.id, err)
	}
	g.trans.forget(node)
	return nil
}

// proven returns an index up to which everything is committed, and this leader's term. It commits
// an entry first, which a deposed leader could not.
func (g *Group) proven(ctx context.Context) (log.Index, uint64, error) {
	l := g.Leadership()
	if l.Leader != g.host.node || !l.Ready {
		return 0, 0, ErrNotLeader
	}
	if err := g.await(ctx, g.raft.Barrier(changeTimeout)); err != nil {
		return 0, 0, fmt.Errorf("prove leadership of group %s: %w", g.id, err)
	}
	// The epoch was read first. If this node has been elected again since, the epoch is too low,
	// which is safe.
	return g.CommitIndex(), uint64(l.Epoch), nil
}
