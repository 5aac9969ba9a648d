package raft

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"balsa/internal/wire"
)

// inbound is one accepted connection. It reads requests of one peer, and answers them in any order.
type inbound struct {
	host   *Host
	nc     net.Conn            // replaced by greet; see HostConfig.Secure
	caller greeting            // its from is NoNode until greet has admitted it
	memory *semaphore.Weighted // bytes of requests that are not answered yet
	own    atomic.Int64        // the part of them that counts in no frameBudget
	out    outbox
	parts  partCollector

	handlers sync.WaitGroup
	calls    chan frame   // to the handlers that wait in nextCall; unbuffered
	idle     atomic.Int32 // their number
}

const (
	// greetTimeout bounds the time until a caller has said who it is, and proved it.
	greetTimeout = 5 * time.Second
	// maxHello bounds the first frame of a caller.
	maxHello = 1 << 10
	// inboundMemory bounds the memory of requests that are not answered yet. Further ones are not
	// read meanwhile. Each counts as smallRequest bytes at least, because it needs a goroutine.
	inboundMemory = maxFrame
	smallRequest  = 4 << 10
	// A request that has begun must be complete after frameTimeout, or later if it is long: it must
	// arrive at frameRate bytes per second.
	frameTimeout = 30 * time.Second
	frameRate    = 64 << 10
	// openGrace is how long a request waits for its group to open. Replicas of a new topic open at
	// slightly different times, and a refused vote would cost an election timeout.
	openGrace = time.Second
	// beatGrace bounds the wait for a group's answer to a heartbeat, because the answers of other
	// groups are in the same frame.
	beatGrace = 250 * time.Millisecond
)

func newInbound(h *Host, nc net.Conn) *inbound {
	return &inbound{
		host: h, nc: nc, caller: greeting{hello: hello{from: NoNode}}, calls: make(chan frame),
		memory: semaphore.NewWeighted(inboundMemory), out: outbox{nc: nc, pool: &h.pool}, parts: partCollector{limits: h.large},
	}
}

// serve reads requests until the connection breaks or ctx ends.
func (in *inbound) serve(ctx context.Context) error {
	defer in.parts.drop()
	defer in.handlers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	accepted := in.nc
	stop := context.AfterFunc(ctx, func() { _ = accepted.Close() }) // unblocks the reads below
	defer stop()
	if ok, err := in.greet(ctx); !ok || err != nil {
		return err
	}
	in.host.newcomers.named(accepted)
	r := bufio.NewReaderSize(in.nc, 64<<10)
	for {
		if _, err := r.Peek(1); err != nil {
			return nil // the peer ended the connection, or is gone: its own link says more
		}
		// The caller may have connected before this node had reached the original.
		if err := cmp.Or(in.host.checkDirectories(&in.caller), in.host.checkSingle(in.caller.hello)); err != nil {
			return err
		}
		f, err := in.read(ctx, r)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return fmt.Errorf("read a request: %w", err)
		}
		in.dispatch(ctx, f)
	}
}

// respond answers a request and returns its memory to the pool.
func (in *inbound) respond(f frame, body []byte, err error) {
	typ := f.typ | frameResponse
	if err != nil {
		typ, body = frameError, encodeError(err)
	}
	buf := in.host.pool.Get(frameHeaderLen + len(body))
	putFrameHeader(buf, typ, f.id, len(body))
	copy(buf[frameHeaderLen:], body)
	in.host.pool.Put(f.body) // not earlier: the answer may use the request's memory
	in.release(f)
	if err := in.out.write(buf); err != nil {
		_ = in.nc.Close() // serve then returns the reason
	}
}

// dispatch starts a request on its own goroutine. A slow group, disk or service must not delay the
// others that share the connection.
func (in *inbound) dispatch(ctx context.Context, f frame) {
	switch f.typ {
	case frameHeartbeats:
		in.handlers.Go(func() { in.heartbeats(f) })
	case frameAppend:
		in.handlers.Go(func() { in.append(ctx, f) })
	case frameVote, frameTimeoutNow:
		in.handlers.Go(func() { in.election(ctx, f) })
	case framePart:
		in.handlers.Go(func() { in.part(ctx, f) })
	case frameSnapshot, frameLargeSnapshot:
		in.handlers.Go(func() { in.snapshot(ctx, f) })
	case frameRoster:
		in.handlers.Go(func() { in.roster(f) })
	case frameCall:
		in.startCall(ctx, f)
	default:
		in.respond(f, nil, fmt.Errorf("%w: type %#x", errFrame, f.typ))
	}
}

func (in *inbound) append(ctx context.Context, f frame) {
	h, req, err := decodeAppend(in.caller.from, f.body)
	if err != nil {
		in.host.logger.Error("refused entries from a peer", "peer", in.caller.from, "group", h.group, "err", err)
		in.respond(f, nil, err)
		return
	}
	group, err := in.host.awaitGroup(ctx, h.group, openGrace)
	if err == nil {
		err = group.checkAppend(in.caller.from, req)
	}
	if err != nil {
		in.respond(f, nil, err)
		return
	}
	var resp *hraft.AppendEntriesResponse
	if h.ahead {
		resp, err = group.acceptInOrder(ctx, req)
	} else {
		resp, err = group.accept(req)
	}
	if err != nil {
		if errors.Is(err, ErrClosed) {
			f.body = nil // not for reuse: the library may still be writing these bytes to the log
		}
		in.respond(f, nil, err)
		return
	}
	in.respond(f, encodeAppendResponse(nil, resp), nil)
}

// accept passes a leader's append to the library, and returns the answer for that leader.
func (g *Group) accept(req *hraft.AppendEntriesRequest) (*hraft.AppendEntriesResponse, error) {
	g.skipTrimmed(req)
	answer, err := g.deliver(hraft.RPC{Command: req})
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*hraft.AppendEntriesResponse)
	if !ok {
		return nil, fmt.Errorf("append answered with %T", answer)
	}
	if err := g.trans.correctAnswer(req, resp); err != nil {
		return nil, err
	}
	if resp.Success {
		g.trans.hasAcked.Store(true)
	}
	return resp, nil
}

// deliver passes a request to its group and waits for the answer.
func (in *inbound) deliver(ctx context.Context, id GroupID, rpc hraft.RPC) (any, error) {
	g, err := in.host.awaitGroup(ctx, id, openGrace)
	if err != nil {
		return nil, err
	}
	return g.deliver(rpc)
}

// deliver passes a request to the library and waits for the answer.
func (g *Group) deliver(rpc hraft.RPC) (any, error) {
	if g.host.withdrawn.Load() {
		return nil, errStalled
	}
	joins := g.Joining() // read first: the replica may finish joining after it has answered
	if isElection(rpc.Command) && joins {
		return nil, errJoining // votingGuard would refuse as well, but the library would raise the term first
	}
	if err := g.prepareElection(rpc.Command); err != nil {
		return nil, err
	}
	answer, reused := g.host.answers.Get().(chan hraft.RPCResponse)
	if !reused {
		answer = make(chan hraft.RPCResponse, 1)
	}
	rpc.RespChan = answer
	select {
	case g.trans.requests <- rpc: // quicker than the next select
	default:
		select {
		case g.trans.requests <- rpc:
		case <-g.trans.ctx.Done():
			return nil, ErrClosed
		}
	}
	select {
	case a := <-answer:
		g.host.answers.Put(answer) // only now: the library answers once, but may do so late
		if g.trans.ctx.Err() == nil {
			g.checkVote(a.Response)
			if joins {
				return asJoiner(a.Response), a.Error
			}
			return a.Response, a.Error
		}
	case <-g.trans.ctx.Done():
	}
	return nil, ErrClosed // a group that is closing may have a term that is not stored, see termKeeper
}

// isElection reports whether a request asks a replica to vote, or to start an election.
func isElection(request any) bool {
	switch request.(type) {
	case *hraft.RequestVoteRequest, *hraft.TimeoutNowRequest:
		return true
	}
	return false
}

func (in *inbound) election(ctx context.Context, f frame) {
	var v vote
	if err := decodeBody(f.body, &v); err != nil {
		in.respond(f, nil, err)
		return
	}
	var cmd any
	switch f.typ {
	case frameVote:
		cmd = &hraft.RequestVoteRequest{
			RPCHeader: rpcHeader(in.caller.from), Term: v.term, LastLogIndex: v.lastIndex, LastLogTerm: v.lastTerm,
			LeadershipTransfer: v.transfer,
		}
	default:
		if in.host.draining.Load() {
			in.respond(f, nil, errors.New("this node is stopping and takes no leadership"))
			return
		}
		if g := in.host.lookup(v.group); g != nil && !g.disk.canLead() {
			in.respond(f, nil, errStalled)
			return
		}
		cmd = &hraft.TimeoutNowRequest{RPCHeader: rpcHeader(in.caller.from)}
	}
	resp, err := in.deliver(ctx, v.group, hraft.RPC{Command: cmd})
	if err != nil {
		in.respond(f, nil, err)
		return
	}
	var body []byte
	if resp, ok := resp.(*hraft.RequestVoteResponse); ok {
		body = wire.Append(nil, &vote{term: resp.Term, transfer: resp.Granted})
	}
	in.respond(f, body, nil)
}

func (in *inbound) snapshot(ctx context.Context, f frame) {
	var r snapshotRequest
	err := decodeBody(f.body, &r)
	if err == nil && f.typ == frameLargeSnapshot {
		err = in.parts.complete(&r)
	}
	if err == nil {
		err = in.host.checkInstall(ctx, in.caller.from, &r)
	}
	if err != nil {
		in.respond(f, nil, err)
		return
	}
	g, req := r.group, &r.install
	req.RPCHeader, req.Size = rpcHeader(in.caller.from), int64(len(r.snapshot))
	rpc := hraft.RPC{Command: req, Reader: bytes.NewReader(r.snapshot)}
	if group := in.host.lookup(g); group != nil && group.holds(req.LastLogIndex, req.LastLogTerm) {
		// The log must stay as it is (Ongaro and Ousterhout, "In Search of an Understandable
		// Consensus Algorithm", figure 13, step 6), but the library would reset it. So the library
		// gets only the term.
		rpc = hraft.RPC{Command: &hraft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term}}
	}
	resp, err := in.deliver(ctx, g, rpc)
	if err != nil {
		f.body = nil // see append
		in.respond(f, nil, err)
		return
	}
	switch a := resp.(type) {
	case *hraft.InstallSnapshotResponse:
		in.respond(f, encodeAppendResponse(nil, &hraft.AppendEntriesResponse{Term: a.Term, Success: a.Success}), nil)
	case *hraft.AppendEntriesResponse:
		in.respond(f, encodeAppendResponse(nil, a), nil)
	default:
		in.respond(f, nil, fmt.Errorf("snapshot answered with %T", resp))
	}
}
