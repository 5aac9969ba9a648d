package raft

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/raft/internal/directory"
	"balsa/raft/internal/link"
)

// inbound answers the requests of one accepted connection. It implements handler.
type inbound struct {
	*link.Inbound
	host     *Host
	from     NodeID
	greeting directory.Greeting // zero if the caller is anonymous
	parts    partCollector
}

const (
	// openGrace is how long a request waits for its group to open. Replicas of a new topic open at
	// slightly different times, and a refused vote would cost an election timeout.
	openGrace = time.Second
	// beatGrace bounds the wait for a group's answer to a heartbeat, because the answers of other
	// groups are in the same frame.
	beatGrace = 250 * time.Millisecond
)

func (h *Host) newInbound(in *link.Inbound) link.Handler {
	return &inbound{Inbound: in, host: h, from: NodeID(in.Caller.From), parts: partCollector{limits: h.large}}
}

// Open exchanges the rosters.
func (in *inbound) Open() (err error) {
	if in.Caller.Incarnation == link.Anonymous {
		return nil // an operator's command, or a node that asks to join
	}
	in.greeting, err = in.host.directory.GreetCaller(in.Inbound, in.host.checkSingle)
	return err
}

// Check repeats the checks of open. The caller may have connected before this node had reached the original.
func (in *inbound) Check() error {
	if in.Caller.Incarnation == link.Anonymous {
		return nil
	}
	return cmp.Or(in.host.directory.Check(&in.greeting), in.host.checkSingle(in.Caller))
}

// End drops the parts of a position that is incomplete.
func (in *inbound) End() { in.parts.drop() }

// Handle serves a request.
func (in *inbound) Handle(ctx context.Context, f link.Frame) {
	switch f.Type {
	case link.FrameHeartbeats:
		in.heartbeats(f)
	case link.FrameAppend:
		in.append(ctx, f)
	case link.FrameVote, link.FrameTimeoutNow:
		in.election(ctx, f)
	case link.FramePart:
		in.part(ctx, f)
	case link.FrameSnapshot, link.FrameLargeSnapshot:
		in.snapshot(ctx, f)
	case link.FrameRoster:
		in.host.directory.AnswerRoster(in.Inbound, f)
	case link.FrameCall:
		in.call(ctx, f)
	default:
		in.Respond(f, nil, fmt.Errorf("%w: type %#x", link.ErrMalformed, f.Type))
	}
}

func (in *inbound) call(ctx context.Context, f link.Frame) {
	if len(f.Body) == 0 {
		in.Respond(f, nil, frameErr(wire.ErrTruncated))
		return
	}
	service, payload := f.Body[0], f.Body[1:]
	answer, err := in.host.answer(ctx, in.from, service, payload)
	in.Respond(f, answer, err)
}

func (in *inbound) append(ctx context.Context, f link.Frame) {
	h, req, err := decodeAppend(in.from, f.Body)
	if err != nil {
		in.host.logger.Error("refused entries from a peer", "peer", in.from, "group", h.group, "err", err)
		in.Respond(f, nil, err)
		return
	}
	group, err := in.host.awaitGroup(ctx, h.group, openGrace)
	if err == nil {
		err = group.checkAppend(in.from, req)
	}
	if err != nil {
		in.Respond(f, nil, err)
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
			f.Body = nil // not for reuse: the library may still be writing these bytes to the log
		}
		in.Respond(f, nil, err)
		return
	}
	in.Respond(f, encodeAppendResponse(nil, resp), nil)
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

func (in *inbound) election(ctx context.Context, f link.Frame) {
	var v vote
	if err := decodeBody(f.Body, &v); err != nil {
		in.Respond(f, nil, err)
		return
	}
	var cmd any
	switch f.Type {
	case link.FrameVote:
		cmd = &hraft.RequestVoteRequest{
			RPCHeader: rpcHeader(in.from), Term: v.term, LastLogIndex: v.lastIndex, LastLogTerm: v.lastTerm,
			LeadershipTransfer: v.transfer,
		}
	default:
		if in.host.draining.Load() {
			in.Respond(f, nil, errors.New("this node is stopping and takes no leadership"))
			return
		}
		if g := in.host.lookup(v.group); g != nil && !g.disk.canLead() {
			in.Respond(f, nil, errStalled)
			return
		}
		cmd = &hraft.TimeoutNowRequest{RPCHeader: rpcHeader(in.from)}
	}
	resp, err := in.deliver(ctx, v.group, hraft.RPC{Command: cmd})
	if err != nil {
		in.Respond(f, nil, err)
		return
	}
	var body []byte
	if resp, ok := resp.(*hraft.RequestVoteResponse); ok {
		body = wire.Append(nil, &vote{term: resp.Term, transfer: resp.Granted})
	}
	in.Respond(f, body, nil)
}

func (in *inbound) snapshot(ctx context.Context, f link.Frame) {
	var r snapshotRequest
	err := decodeBody(f.Body, &r)
	if err == nil && f.Type == link.FrameLargeSnapshot {
		err = in.parts.complete(&r)
	}
	if err == nil {
		err = in.host.checkInstall(ctx, in.from, &r)
	}
	if err != nil {
		in.Respond(f, nil, err)
		return
	}
	g, req := r.group, &r.install
	req.RPCHeader, req.Size = rpcHeader(in.from), int64(len(r.snapshot))
	rpc := hraft.RPC{Command: req, Reader: bytes.NewReader(r.snapshot)}
	if group := in.host.lookup(g); group != nil && group.holds(req.LastLogIndex, req.LastLogTerm) {
		// The log must stay as it is (Ongaro and Ousterhout, "In Search of an Understandable
		// Consensus Algorithm", figure 13, step 6), but the library would reset it. So the library
		// gets only the term.
		rpc = hraft.RPC{Command: &hraft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term}}
	}
	resp, err := in.deliver(ctx, g, rpc)
	if err != nil {
		f.Body = nil // see append
		in.Respond(f, nil, err)
		return
	}
	switch a := resp.(type) {
	case *hraft.InstallSnapshotResponse:
		in.Respond(f, encodeAppendResponse(nil, &hraft.AppendEntriesResponse{Term: a.Term, Success: a.Success}), nil)
	case *hraft.AppendEntriesResponse:
		in.Respond(f, encodeAppendResponse(nil, a), nil)
	default:
		in.Respond(f, nil, fmt.Errorf("snapshot answered with %T", resp))
	}
}
