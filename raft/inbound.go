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
)

// inbound answers the requests of one accepted connection. It implements handler.
type inbound struct {
	*accepted
	host     *Host
	from     NodeID
	greeting greeting // zero if the caller is anonymous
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

func (h *Host) newInbound(in *accepted) handler {
	return &inbound{accepted: in, host: h, from: NodeID(in.caller.from), parts: partCollector{limits: h.large}}
}

// open exchanges the rosters.
func (in *inbound) open() (err error) {
	if in.caller.incarnation == anonymous {
		return nil // an operator's command, or a node that asks to join
	}
	in.greeting, err = in.host.directory.greetCaller(in.accepted, in.host.checkSingle)
	return err
}

// check repeats the checks of open. The caller may have connected before this node had reached the original.
func (in *inbound) check() error {
	if in.caller.incarnation == anonymous {
		return nil
	}
	return cmp.Or(in.host.directory.checkDirectories(&in.greeting), in.host.checkSingle(in.caller))
}

// end drops the parts of a position that is incomplete.
func (in *inbound) end() { in.parts.drop() }

// handle serves a request.
func (in *inbound) handle(ctx context.Context, f frame) {
	switch f.typ {
	case frameHeartbeats:
		in.heartbeats(f)
	case frameAppend:
		in.append(ctx, f)
	case frameVote, frameTimeoutNow:
		in.election(ctx, f)
	case framePart:
		in.part(ctx, f)
	case frameSnapshot, frameLargeSnapshot:
		in.snapshot(ctx, f)
	case frameRoster:
		in.host.directory.answerRoster(in.accepted, f)
	case frameCall:
		in.call(ctx, f)
	default:
		in.respond(f, nil, fmt.Errorf("%w: type %#x", errFrame, f.typ))
	}
}

func (in *inbound) call(ctx context.Context, f frame) {
	if len(f.body) == 0 {
		in.respond(f, nil, frameErr(wire.ErrTruncated))
		return
	}
	service, payload := f.body[0], f.body[1:]
	answer, err := in.host.answer(ctx, in.from, service, payload)
	in.respond(f, answer, err)
}

func (in *inbound) append(ctx context.Context, f frame) {
	h, req, err := decodeAppend(in.from, f.body)
	if err != nil {
		in.host.logger.Error("refused entries from a peer", "peer", in.from, "group", h.group, "err", err)
		in.respond(f, nil, err)
		return
	}
	group, err := in.host.awaitGroup(ctx, h.group, openGrace)
	if err == nil {
		err = group.checkAppend(in.from, req)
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
			RPCHeader: rpcHeader(in.from), Term: v.term, LastLogIndex: v.lastIndex, LastLogTerm: v.lastTerm,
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
		cmd = &hraft.TimeoutNowRequest{RPCHeader: rpcHeader(in.from)}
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
		err = in.host.checkInstall(ctx, in.from, &r)
	}
	if err != nil {
		in.respond(f, nil, err)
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
