package raft

import (
	"context"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
	"balsa/log"
)

// leadershipEvents calls StateMachine.LeadershipChanged for all groups of a host, in order, from
// one goroutine. An observation of the library only triggers it: it then reads the group's current
// state. So nothing is lost if several changes happen at once.
type leadershipEvents struct {
	host         *Host
	observations chan hraft.Observation

	mu     sync.Mutex
	groups map[*hraft.Raft]*Group
	news   chan leadershipNews
}

// leadershipNews is news that does not come from the library: a leader has applied everything from
// before its term, or a replica has stopped.
type leadershipNews struct {
	group   *Group
	epoch   log.Epoch
	stopped bool
}

func (e *leadershipEvents) init(h *Host) {
	e.host = h
	e.observations = make(chan hraft.Observation, 4096)
	e.groups = map[*hraft.Raft]*Group{}
	e.news = make(chan leadershipNews, 64)
}

// watch subscribes to the library's observations of a group.
func (h *Host) watch(g *Group) {
	e := &h.events
	e.mu.Lock()
	e.groups[g.raft] = g
	e.mu.Unlock()
	g.raft.RegisterObserver(hraft.NewObserver(e.observations, true, func(o *hraft.Observation) bool {
		switch o.Data.(type) {
		case hraft.LeaderObservation, hraft.RaftState:
			return h.ctx.Err() == nil
		}
		return false
	}))
}

func (e *leadershipEvents) forget(g *Group) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.groups, g.raft)
}

func (e *leadershipEvents) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-e.observations:
			e.mu.Lock()
			g := e.groups[o.Raft]
			e.mu.Unlock()
			if g != nil {
				e.observe(g)
			}
		case n := <-e.news:
			l := n.group.Leadership()
			switch {
			case n.stopped:
				n.group.publish(Leadership{Leader: NoNode, Epoch: l.Epoch})
				n.group.out.Store(true)
			case l.Leader == e.host.node && l.Epoch == n.epoch && !l.Ready:
				l.Ready = true
				n.group.publish(l)
			}
		}
	}
}

func (e *leadershipEvents) observe(g *Group) {
	g.trans.idle.wake() // a former leader must stop to replicate
	next := Leadership{Leader: NoNode, Epoch: log.Epoch(g.raft.CurrentTerm())}
	_, id := g.raft.LeaderWithID()
	if id != "" {
		next.Leader = parseNode(string(id))
	}
	leading := g.raft.State() == hraft.Leader
	if !leading && next.Leader == e.host.node {
		next.Leader = NoNode // the library has not finished the change
	}
	if leading {
		next.Leader = e.host.node
	}
	now := g.Leadership()
	if now.Leader == next.Leader && now.Epoch == next.Epoch {
		return
	}
	g.publish(next)
	if leading {
		go e.makeReady(g, next.Epoch)
	}
}

// makeReady makes a new leader ready, see Leadership.Ready. Once the leader has committed a barrier
// in its own term, it has applied everything from before.
func (e *leadershipEvents) makeReady(g *Group, epoch log.Epoch) {
	for g.raft.State() == hraft.Leader && g.raft.CurrentTerm() == uint64(epoch) {
		if g.Barrier(g.trans.ctx) == nil {
			e.tell(leadershipNews{group: g, epoch: epoch})
			return
		}
		// If the leadership is lost, the loop ends. If a transfer is under way, it may fail and the
		// leadership stay here, so try again.
		if !timers.Sleep(g.trans.ctx, readyRetry) {
			return
		}
	}
}

// readyRetry is the pause after a failed barrier.
const readyRetry = 50 * time.Millisecond

func (e *leadershipEvents) tell(n leadershipNews) {
	select {
	case e.news <- n:
	case <-e.host.ctx.Done():
	}
}

func (g *Group) publish(l Leadership) {
	g.leadership.Store(&l)
	g.machine.LeadershipChanged(l)
	if l.Leader != NoNode {
		g.leaderKnown(l.Leader)
	}
}
