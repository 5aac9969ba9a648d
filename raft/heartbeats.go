package raft

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// heartbeats sends the heartbeats of all groups that this node leads to one peer, many in one
// frame. hashicorp/raft's own heartbeats take several goroutines and timers for each group, which
// were most of the cost of idle groups. So the library's timers never fire, see Timing.config, and
// this package notices by itself when a leader is lost: see heardLeader and keepsMajority.
type heartbeats struct {
	peer *peer

	mu   sync.Mutex
	next int // the part of led for the next frame
	led  [beatParts][]beat

	lastAnswer moment        // when the peer last answered a frame of heartbeats
	lastSign   moment        // when it last showed that it works; not set while the link is down
	resumed    moment        // when the last long silence of this session ended
	answered   moment        // when the latest answered frame of this session left
	draining   atomic.Bool   // the peer reported that it is stopping
	withdrawn  atomic.Bool   // it reported that, see Host.Withdraw; this outlasts the session
	space      atomic.Uint32 // the Space that the peer reported, see setSpace
}

// beat is the heartbeat of one group. It is sent as long as this node leads the group in the term.
type beat struct {
	group    *groupTransport
	follower *followerState
	term     uint64
}

const (
	// beatInterval is how often the peer's silence is checked.
	beatInterval = 100 * time.Millisecond
	// beatParts is the number of frames in which each group has one heartbeat.
	beatParts = 2
	beatLen   = groupIDLen + 8
)

// add begins to send the heartbeats of a group.
func (h *heartbeats) add(b beat) {
	h.mu.Lock()
	defer h.mu.Unlock()
	part := h.next
	for i := range h.led {
		if len(h.led[i]) < len(h.led[part]) {
			part = i
		}
	}
	h.led[part] = append(h.led[part], b)
}

// take returns the heartbeats for the next frame, in a list from beatLists.
func (h *heartbeats) take() *[]beat {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next = (h.next + 1) % beatParts
	led := slices.DeleteFunc(h.led[h.next], beat.over)
	h.led[h.next] = led
	due := beatLists.get()
	for _, b := range led {
		if !b.group.disk.stalled() { // a leader whose disk hangs is silent, so that its followers elect another
			*due = append(*due, b)
		}
	}
	return due
}

// over reports whether the heartbeat is no longer needed.
func (b beat) over() bool {
	return b.follower.beatTerm.Load() != b.term || !b.group.leadsIn(b.term)
}

// askAgain makes the library send the follower an append, even if the group is idle. Only an append
// carries the commit index, and only its answer tells the library of a later term or of missing entries.
func (b beat) askAgain() {
	b.group.mu.Lock()
	b.follower.acked, b.follower.catchUp = false, catchUp{}
	b.group.mu.Unlock()
	b.group.idle.wake()
}

// ackedBefore reports whether the leader relies on an acknowledgement from before a time.
func (b beat) ackedBefore(t time.Time) bool {
	b.group.mu.Lock()
	defer b.group.mu.Unlock()
	return b.follower.acked && b.follower.ackedAt.Before(t)
}

// leadsIn reports whether this replica leads in a term.
func (t *groupTransport) leadsIn(term uint64) bool {
	r := t.started.Load()
	return r != nil && t.ctx.Err() == nil && r.State() == hraft.Leader && r.CurrentTerm() == term
}

// run sends heartbeats over one session until stop is closed. If the peer does not answer for
// Timing.silence, run closes the connection and reports the peer as dead: a connection to a hung
// node may never break by itself. Other responses count for a while, because a busy node may be
// late with its answers to thousands of heartbeats.
func (h *heartbeats) run(s *session, stop <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	h.answered.clear()
	h.resumed.clear()
	h.lastAnswer.set()
	h.lastSign.set()
	defer h.lastSign.clear()
	h.peer.host.linkUp()
	h.draining.Store(false)
	defer h.setSpace(SpaceAmple)
	interval := min(beatInterval, h.peer.host.timing.frameEvery())
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	silent := false
	var watch pauseDetector
	var responses responseWatch
	timing := h.peer.host.timing
	for pause := time.Duration(0); ; pause -= interval {
		select {
		case <-stop:
			cancel()
			return
		case <-ticker.C:
		}
		if responses.arrived(s, timing) && !silent && !h.lastAnswer.longAgo(link.ProbeTimeout) {
			h.noteSign()
		}
		if watch.observe(interval, timing) && !silent && h.lastSign.longAgo(timing.silence()) {
			silent = true
			s.conns[link.ClassControl].Close()
			h.lastSign.clear()
			h.peer.host.peerDied(h.peer.node, "it does not answer")
		}
		if pause <= 0 { // without heartbeats, the empty frame shows whether the node is alive
			due := h.take()
			wg.Go(func() {
				defer beatLists.put(due)
				h.exchange(ctx, s, *due)
			})
			if h.lastAnswer.longAgo(beatParts * timing.frameEvery()) {
				wg.Go(func() { h.probe(ctx, s) })
			}
			if s.rosters.IsStale() {
				// Heartbeats carry no entries, so they do not wait for the peer's fsync.
				wg.Go(func() { s.rosters.Refresh(ctx) })
			}
			pause = timing.frameEvery()
		}
	}
}

// probe sends a frame without heartbeats, which even a busy peer answers soon. The answer shows
// that the connection works.
func (h *heartbeats) probe(ctx context.Context, s *session) {
	if answer, err := s.conns[link.ClassControl].Request(ctx, link.FrameHeartbeats, nil, nil); err == nil {
		h.peer.host.pool.Put(answer)
	}
}

// responseWatch follows the responses of a session.
type responseWatch struct {
	all, control uint64    // the numbers of responses at the last call
	controlAt    time.Time // when the number of the control connection last grew
}

// arrived reports whether a response has come since the last call. None counts while the control
// connection is silent: a firewall may drop the packets of only that one.
func (w *responseWatch) arrived(s *session, t Timing) bool {
	before := *w
	w.all, w.control = s.responses(), s.conns[link.ClassControl].ResponseCount()
	if w.control != before.control {
		w.controlAt = time.Now()
	}
	return w.all != before.all && time.Since(w.controlAt) < t.silence()
}

// beatFields is a heartbeat in a frame. An implausible term does not fail the whole frame.
func beatFields(f *wire.Fields, group *GroupID, term *uint64) {
	groupFields(f, group)
	wire.Fixed64(f, term)
}

// exchange sends one frame and notes which followers answered.
func (h *heartbeats) exchange(ctx context.Context, s *session, due []beat) {
	body := wire.Encoder{B: h.peer.host.pool.Get(len(due) * beatLen)[:0]}
	for _, b := range due {
		beatFields(body.Fields(), &b.group.group, &b.term)
	}
	sent := time.Now()
	answer, err := s.conns[link.ClassControl].Request(ctx, link.FrameHeartbeats, body.B, nil)
	if h.peer.host.pool.Put(body.B); err != nil {
		return
	}
	h.lastAnswer.set()
	h.noteSign()
	d := wire.Decoder{B: answer}
	var status nodeStatus
	status.Fields(d.Fields())
	h.draining.Store(status.draining)
	h.setSpace(status.space)
	h.setWithdrawn(s, status.withdrawn)
	now := time.Now()
	s.distance.Observe(sent, now)
	for _, b := range due {
		switch result := nextBeatResult(&d); {
		case result == beatRefused:
			b.askAgain()
		case result == beatAcceptedByJoiner && !b.group.isLearner(h.peer.node):
			b.follower.heardJoining.at.Store(&now)
		case result == beatAcceptedNeedsAppend && b.ackedBefore(sent):
			b.follower.heard.at.Store(&now)
			b.askAgain() // the replica was opened again since that acknowledgement
		case result != beatUnanswered:
			b.follower.heard.at.Store(&now)
		}
	}
	h.answered.at.Store(&sent)
	h.peer.host.pool.Put(answer)
}

// silenceOf returns for how long the peer has not accepted a leader since it last did. While the
// peer works but is late with whole frames, that time stands still: the delay says nothing about
// one group.
func (h *heartbeats) silenceOf(accepted time.Time) time.Duration {
	if at := h.answered.at.Load(); at != nil && h.hasRecentSign() {
		return at.Sub(accepted)
	}
	return time.Since(accepted)
}

// heartbeats answers a frame of heartbeats. Groups answer at once unless they wait for the disk.
// When beatGrace is over, the remaining ones count as not answering.
func (in *inbound) heartbeats(f link.Frame) {
	n := len(f.Body) / beatLen
	list := answerLists.get()
	defer answerLists.put(list)
	*list = append(*list, make([]beatAnswer, n)...)
	answers := *list
	now := time.Now()
	d := wire.Decoder{B: f.Body}
	for i := range answers {
		var id GroupID
		var term uint64
		beatFields(d.Fields(), &id, &term)
		g := in.host.lookup(id)
		if g == nil || checkTerm(term) != nil || in.host.withdrawn.Load() {
			continue
		}
		a := &answers[i]
		a.group, a.joins = g, g.Joining()
		if g.hearsAgain(in.from, term, &now) {
			a.term = term
			continue
		}
		a.later = make(chan hraft.RPCResponse, 1)
		g.trans.heartbeat(in.from, term, a.later)
	}
	body := wire.Encoder{B: in.host.pool.Get(1 + n*(1+appendResponseLen))[:0]}
	status := in.host.status()
	status.Fields(body.Fields())
	deadline := time.NewTimer(beatGrace)
	defer deadline.Stop()
	late, scratch := false, &hraft.AppendEntriesResponse{}
	for i := range answers {
		resp := answers[i].await(deadline.C, &late, scratch)
		known := resp != nil
		if known && answers[i].joins {
			resp, _ = asJoiner(resp).(*hraft.AppendEntriesResponse)
		}
		if known && !answers[i].group.trans.hasAcked.Load() {
			resp.LastLog = needsAppend
		}
		if body.Fields().Bool(&known); known {
			(*appendResponse)(resp).Fields(body.Fields())
		}
	}
	in.Respond(f, body.B, nil)
	in.host.pool.Put(body.B)
}

// beatAnswer is the answer to one heartbeat of a frame.
type beatAnswer struct {
	group *Group // nil: there is no replica of it here
	joins bool   // the replica was joining when the heartbeat came
	term  uint64
	later chan hraft.RPCResponse // nil: the replica has accepted the leader of term
}

// await returns the answer, or nil if there is none by the deadline. It may use scratch for it.
func (a *beatAnswer) await(deadline <-chan time.Time, late *bool, scratch *hraft.AppendEntriesResponse) *hraft.AppendEntriesResponse {
	switch {
	case a.group == nil || a.later != nil && *late:
		return nil
	case a.later == nil:
		*scratch = hraft.AppendEntriesResponse{Term: a.term, Success: true}
		return scratch
	}
	select {
	case l := <-a.later:
		if a.group.trans.ctx.Err() == nil { // see deliver
			resp, _ := l.Response.(*hraft.AppendEntriesResponse)
			return resp
		}
	case <-deadline:
		*late = true
	}
	return nil
}

// heartbeat passes a leader's heartbeat to the library's main loop. If the loop is busy, the
// heartbeat gets no answer.
//
// The library also has a fast path beside the loop (SetHeartbeatHandler). That sets the term even
// while the loop grants a vote in a later one, so a voter's term could go backwards.
func (t *groupTransport) heartbeat(from NodeID, term uint64, answer chan<- hraft.RPCResponse) {
	select {
	case t.requests <- hraft.RPC{
		Command:  &hraft.AppendEntriesRequest{RPCHeader: rpcHeader(from), Term: term},
		RespChan: answer,
	}:
	default:
	}
}

// hearsAgain notes a heartbeat of the leader that this replica follows already. It returns false if
// the library has to look at the heartbeat.
func (g *Group) hearsAgain(from NodeID, term uint64, now *time.Time) bool {
	l := g.leadership.Load()
	if l.Leader != from || uint64(l.Epoch) != term || g.trans.ctx.Err() != nil || g.disk.stalled() ||
		g.raft.State() == hraft.Leader || g.raft.CurrentTerm() != term {
		return false
	}
	g.heard.at.Store(now)
	return true
}

// keepsMajority reports whether this replica, which leads, has heard from a majority of the voters
// within Timing.Lease, or can get one by removing a joiner. A voter that is a joiner is not heard,
// see asJoiner.
func (g *Group) keepsMajority() bool {
	lease := g.host.timing.Lease
	if g.trans.hearAll(lease) {
		return true
	}
	voters, heard := g.Voters(), 0
	for _, v := range voters {
		if v == g.host.node || g.trans.hears(v, lease) {
			heard++
		}
	}
	return 2*heard > len(voters) || 2*heard == len(voters) && g.canRemoveJoiner(voters)
}

// followNobody makes this replica give up its leadership, or the leader that it follows.
func (g *Group) followNobody() { g.trans.followNobodyIn(g.raft.CurrentTerm()) }
