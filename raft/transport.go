package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
	"balsa/log"
)

const (
	// requestBytes bounds the record bytes of one append request. A longer run of entries is sent
	// in several.
	requestBytes = 1 << 20
	// linkTimeout is how long an append waits for a broken link before it fails. After a failure
	// the library pauses for up to 10 s. Because the append waits instead, replication resumes as
	// soon as the peer is back.
	linkTimeout = 30 * time.Second
	// voteTimeout bounds the wait for a vote, and for the answer to TimeoutNow.
	voteTimeout = 5 * time.Second
	// positionPause is the least time between two requests with the same position to one follower.
	positionPause = time.Second
)

// groupTransport is one group's hraft.Transport. All groups share the links to the other nodes.
type groupTransport struct {
	host     *Host
	group    GroupID
	plog     *log.Log    // nil for the metadata group
	store    *entryStore // nil for the metadata group
	logs     hraft.LogStore
	stored   storedEntries
	arrivals arrivals
	disk     *diskState
	requests chan hraft.RPC
	started  atomic.Pointer[hraft.Raft] // nil until the library has started
	ctx      context.Context            // ends with the group
	cancel   context.CancelFunc
	idle     quiescence
	brake    brake
	// committed is woken before the metadata's state machine gets an entry, see noticeCommit.
	committed signal
	// askedVotes counts the requests for votes that wait for their answers.
	askedVotes atomic.Int32
	// hasAcked is set once this replica has acknowledged an append, see needsAppend.
	hasAcked atomic.Bool

	mu        sync.Mutex
	followers map[NodeID]*followerState
}

// followerState is the last answer of a follower to its leader. It saves requests that would say
// nothing new.
type followerState struct {
	// These fields describe the last append. acked says whether the follower acknowledged it, and
	// ackSession is the session that it used. After a new session the follower may have restarted,
	// so the leader must repeat the commit index.
	acked                             bool
	ackSession                        *session
	term, prevIndex, prevTerm, commit uint64
	ackedAt                           time.Time

	catchUp  catchUp
	lag      lag
	neededAt time.Time // see checkSpare
	pipeline *pipeline // nil while it is in use, and until an append is acknowledged

	position   uint64    // the index of the last position that was sent to the follower
	positionAt time.Time // when it was sent

	beatTerm atomic.Uint64 // the term of this node's heartbeats to the follower; 0: it gets none
	begunAt  time.Time     // when these heartbeats began
	heard    moment        // when the follower last accepted a heartbeat, or the heartbeats began
	// heardJoining takes the place of heard while the follower is a joiner, but not a learner.
	heardJoining moment
	noticing     atomic.Bool // a goroutine of noticeCommit runs
}

func newGroupTransport(h *Host, id GroupID, plog *log.Log, store *entryStore, disk *diskState) *groupTransport {
	t := &groupTransport{
		host: h, group: id, plog: plog, store: store, disk: disk, requests: make(chan hraft.RPC, 16), followers: map[NodeID]*followerState{},
	}
	t.ctx, t.cancel = context.WithCancel(h.ctx)
	return t
}

// Consumer returns the channel of requests from other nodes.
func (t *groupTransport) Consumer() <-chan hraft.RPC { return t.requests }

// LocalAddr returns this node's address, which is its id.
func (t *groupTransport) LocalAddr() hraft.ServerAddress {
	return hraft.ServerAddress(t.host.node.server())
}

// AppendEntriesPipeline declines. The library's pipeline merges no appends, and has a goroutine for each
// follower even while the group is idle. This package has its own, see pipeline.
func (t *groupTransport) AppendEntriesPipeline(hraft.ServerID, hraft.ServerAddress) (hraft.AppendPipeline, error) {
	return nil, hraft.ErrPipelineReplicationNotSupported
}

// EncodePeer returns a peer's address as bytes.
func (t *groupTransport) EncodePeer(_ hraft.ServerID, a hraft.ServerAddress) []byte { return []byte(a) }

// DecodePeer is the inverse of EncodePeer.
func (t *groupTransport) DecodePeer(b []byte) hraft.ServerAddress { return hraft.ServerAddress(b) }

// SetHeartbeatHandler declines the library's fast path for heartbeats. See
// groupTransport.heartbeat.
func (t *groupTransport) SetHeartbeatHandler(func(hraft.RPC)) {}

// errStalled means that a replica cannot lead, because its disk hangs or refused an append.
var errStalled = errors.New("the disk of this replica takes no entries")

// AppendEntries sends entries to a follower, or the commit index alone.
func (t *groupTransport) AppendEntries(id hraft.ServerID, _ hraft.ServerAddress, req *hraft.AppendEntriesRequest,
	resp *hraft.AppendEntriesResponse,
) error {
	t.skipTrimmed(req)
	return t.brakeIfClosed(t.appendTo(parseNode(string(id)), req, resp))
}

// skipTrimmed begins a request at the log start, if the library has begun it one entry earlier. GetLog
// gives only the term of that entry. A follower that lacks it refuses, and then gets a position.
func (t *groupTransport) skipTrimmed(req *hraft.AppendEntriesRequest) {
	if t.plog == nil || len(req.Entries) == 0 {
		return
	}
	if first := req.Entries[0]; first.Index+1 == uint64(t.plog.FirstIndex()) {
		req.PrevLogEntry, req.PrevLogTerm, req.Entries = first.Index, first.Term, req.Entries[1:]
	}
}

func (t *groupTransport) appendTo(node NodeID, req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) error {
	p := t.host.peer(node)
	if p == nil {
		return fmt.Errorf("%w: node %d", ErrUnreachable, node)
	}
	if t.disk.stalled() && len(req.Entries) == 0 {
		return errStalled
	}
	t.beginHeartbeats(p, req.Term)
	s := p.current()
	if s == nil {
		ctx, cancel := context.WithTimeout(t.ctx, linkTimeout)
		var err error
		s, err = p.await(ctx)
		cancel()
		if err != nil {
			return err
		}
	}
	if len(req.Entries) == 0 {
		if news := t.idle.news(); t.alreadyAcked(node, s, req, resp) {
			if req.LeaderCommitIndex >= req.PrevLogEntry {
				t.idle.wait(news, req.PrevLogEntry, s, t.ctx.Done())
			}
			return nil
		}
	}
	if err := t.holdBackRemoval(node, req); err != nil {
		return err
	}
	c, err := t.sendEntries(s, node, req)
	if err != nil {
		return err
	}
	c.report(req, resp)
	if err := t.awaitDurable(req, resp); err != nil {
		return err
	}
	if fromJoiner(resp) && !t.isLearner(node) {
		return t.awaitRemoval(node, req.Term)
	}
	t.remember(node, s, req, resp, c.answered)
	if t.plog == nil && resp.Success && len(req.Entries) > 0 {
		t.noticeCommit(s, node, req)
	}
	return t.ignoreRemoved(node, req, resp)
}

// awaitDurable waits until the entries of an acknowledged request are durable on this node, see
// parallelSync.
func (t *groupTransport) awaitDurable(req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) error {
	n := len(req.Entries)
	if n == 0 || !resp.Success || t.store == nil {
		return nil
	}
	if err := t.store.parallel.wait(t.ctx, req.Entries[n-1].Index); err != nil {
		return fmt.Errorf("make entries durable here: %w", err)
	}
	return nil
}

// errNotStored tells the leader to send the same entries again.
var errNotStored = errors.New("the entries could not be stored")

// correctAnswer corrects the library's answer to a leader that sent entries. There are two cases:
//
//   - The entries are acknowledged. They must be durable first. The library skips entries that this
//     replica already has. But the replica may have written them as a leader, without an fsync.
//
//   - The entries could not be stored, for example on a full disk. The library's answer would mean
//     that the logs differ. The leader would go back entry by entry, and finally reset this log to
//     its own log start. Acknowledged entries would be lost, so it gets an error instead.
func (t *groupTransport) correctAnswer(req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) error {
	switch {
	case t.store == nil || resp.Term != req.Term || resp.NoRetryBackoff && !resp.Success:
		return nil
	case resp.Success:
		return t.awaitDurable(req, resp)
	default:
		return errNotStored
	}
}

// errRemoved replaces the answer of a node that is no longer a member.
var errRemoved = errors.New("the node was removed from the group")

// ignoreRemoved withholds a later term that a removed node answers with. Such a node may not know
// that it was removed, and raise its term by starting an election. The library's last requests to
// it would then depose the leader.
func (t *groupTransport) ignoreRemoved(node NodeID, req *hraft.AppendEntriesRequest, resp *hraft.AppendEntriesResponse) error {
	if resp.Term <= req.Term {
		return nil
	}
	if member, _ := t.isMember(node); member {
		return nil
	}
	return errRemoved
}

// beginHeartbeats makes sure that a follower gets this leader's heartbeats. The library sends every
// follower an append when a term begins, and when the follower becomes a member.
func (t *groupTransport) beginHeartbeats(p *peer, term uint64) {
	t.mu.Lock()
	f := t.follower(p.node)
	if f.lag.complete { // its lag counts from the first entry that it lacks
		f.lag.observe(f.match(), t.lastIndex(), time.Now())
	}
	begun := f.beatTerm.Load() >= term
	if !begun {
		f.beatTerm.Store(term)
		f.begunAt = time.Now()
		f.heard.set()
	}
	t.mu.Unlock()
	if !begun {
		p.beats.add(beat{group: t, follower: f, term: term})
	}
}

// lastContact returns when the follower last acknowledged something. The caller holds t.mu.
func (f *followerState) lastContact() time.Time {
	if at := f.heard.at.Load(); at != nil && at.After(f.ackedAt) {
		return *at
	}
	return f.ackedAt
}

// hearAll reports whether all followers have acknowledged something within a time.
func (t *groupTransport) hearAll(within time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	for _, f := range t.followers {
		if now.Sub(f.lastContact()) > within {
			return false
		}
	}
	return true
}

// hears reports whether a node has acknowledged something within a time.
func (t *groupTransport) hears(node NodeID, within time.Duration) bool {
	p := t.host.peer(node)
	t.mu.Lock()
	f := t.followers[node]
	var last time.Time
	if f != nil {
		last = f.lastContact()
	}
	t.mu.Unlock()
	return f != nil && p != nil && p.beats.silenceOf(last) <= within
}

func (t *groupTransport) follower(n NodeID) *followerState {
	f := t.followers[n]
	if f == nil {
		f = &followerState{}
		t.followers[n] = f
	}
	return f
}

// alreadyAcked answers an empty append on behalf of a follower if it would tell the follower
// nothing new. The library sends one every CommitTimeout.
func (t *groupTransport) alreadyAcked(n NodeID, s *session, req *hraft.AppendEntriesRequest,
	resp *hraft.AppendEntriesResponse,
) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(n)
	if !f.acked || f.ackSession != s || f.term != req.Term || f.prevIndex != req.PrevLogEntry ||
		f.prevTerm != req.PrevLogTerm || f.commit != min(req.LeaderCommitIndex, req.PrevLogEntry) {
		return false
	}
	*resp = hraft.AppendEntriesResponse{RPCHeader: rpcHeader(n), Term: req.Term, LastLog: req.PrevLogEntry, Success: true}
	return true
}

// remember stores a follower's answer to an append, which came at the given time.
func (t *groupTransport) remember(n NodeID, s *session, req *hraft.AppendEntriesRequest,
	resp *hraft.AppendEntriesResponse, at time.Time,
) {
	last, lastTerm := req.PrevLogEntry, req.PrevLogTerm
	if k := len(req.Entries); k > 0 {
		last, lastTerm = req.Entries[k-1].Index, req.Entries[k-1].Term
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(n)
	if req.Term < f.term {
		return // it comes late, and in an idle group no further answer would correct it
	}
	if f.acked && (!resp.Success || last < f.prevIndex || s != f.ackSession) {
		// The answer may be late, from before the node was removed and added again. The goroutine
		// that replicates now may be quiescent, and must ask once more.
		t.idle.wake()
	}
	if f.ackedIn(req.Term) && !resp.Success {
		f.catchUp = catchUp{} // the follower may have lost entries that it had acknowledged
	}
	f.ackSession, f.acked = s, resp.Success
	if resp.Success {
		f.ackedAt = at
		end := t.lastIndex()
		f.catchUp.acked(s, last, end)
		f.lag.observe(last, end, at)
	}
	f.term, f.prevIndex, f.prevTerm, f.commit = req.Term, last, lastTerm, min(req.LeaderCommitIndex, last)
}

// InstallSnapshot sends the position at the log start to a follower.
func (t *groupTransport) InstallSnapshot(id hraft.ServerID, _ hraft.ServerAddress, req *hraft.InstallSnapshotRequest,
	resp *hraft.InstallSnapshotResponse, data io.Reader,
) error {
	return t.brakeIfClosed(t.installOn(parseNode(string(id)), req, resp, data))
}

func (t *groupTransport) installOn(node NodeID, req *hraft.InstallSnapshotRequest, resp *hraft.InstallSnapshotResponse,
	data io.Reader,
) error {
	p := t.host.peer(node)
	if p == nil {
		return fmt.Errorf("%w: node %d", ErrUnreachable, node)
	}
	if wait := t.positionDelay(node, req.LastLogIndex); wait > 0 && !timers.Sleep(t.ctx, wait) {
		return ErrClosed
	}
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	answer, err := t.sendSnapshot(p, snapshotRequest{group: t.group, install: *req, snapshot: snapshot})
	if err != nil {
		return err
	}
	a, err := decodeAppendResponse(node, answer)
	*resp = hraft.InstallSnapshotResponse{RPCHeader: rpcHeader(node), Term: a.Term, Success: a.Success}
	if err == nil && fromJoiner(&a) && !t.isLearner(node) {
		return t.awaitRemoval(node, req.Term)
	}
	return err
}

// positionDelay returns how long to wait before a position is sent to a follower. If a follower
// accepts a position but refuses the entries after it, the library repeats both without a pause.
func (t *groupTransport) positionDelay(n NodeID, index uint64) (wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.follower(n)
	if f.position == index {
		wait = max(0, positionPause-time.Since(f.positionAt))
	}
	f.position, f.positionAt = index, time.Now().Add(wait)
	return wait
}

// lastIndex returns the last index of this replica's log; 0 before the library has started.
func (t *groupTransport) lastIndex() uint64 {
	if t.plog != nil {
		return uint64(t.plog.LastIndex())
	}
	if r := t.started.Load(); r != nil {
		return r.LastIndex()
	}
	return 0
}

// forget deletes a follower's state when its membership begins or ends.
func (t *groupTransport) forget(node NodeID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if f := t.followers[node]; f != nil {
		f.beatTerm.Store(0)
		delete(t.followers, node)
	}
}
