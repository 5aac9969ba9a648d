package raft

import (
	"context"
	"fmt"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// RequestVote asks a node for its vote.
func (t *groupTransport) RequestVote(id hraft.ServerID, _ hraft.ServerAddress, req *hraft.RequestVoteRequest,
	resp *hraft.RequestVoteResponse,
) error {
	v := vote{term: req.Term, lastIndex: req.LastLogIndex, lastTerm: req.LastLogTerm, transfer: req.LeadershipTransfer}
	node := parseNode(string(id))
	t.askedVotes.Add(1)
	defer t.askedVotes.Add(-1)
	answer, err := t.elect(node, link.FrameVote, v)
	*resp = hraft.RequestVoteResponse{RPCHeader: rpcHeader(node), Term: answer.term, Granted: answer.transfer}
	return err
}

// TimeoutNow makes a node start an election at once. It is the last step of a leadership transfer.
func (t *groupTransport) TimeoutNow(id hraft.ServerID, _ hraft.ServerAddress, _ *hraft.TimeoutNowRequest,
	resp *hraft.TimeoutNowResponse,
) error {
	node := parseNode(string(id))
	_, err := t.elect(node, link.FrameTimeoutNow, vote{})
	*resp = hraft.TimeoutNowResponse{RPCHeader: rpcHeader(node)}
	return err
}

// elect sends a request that belongs to an election and returns the answer.
func (t *groupTransport) elect(node NodeID, typ link.Type, v vote) (vote, error) {
	if typ != link.FrameTimeoutNow && !t.disk.canLead() {
		return vote{}, errStalled // others may be able to append as the leader
	}
	p := t.host.peer(node)
	if p == nil {
		return vote{}, fmt.Errorf("%w: node %d", ErrUnreachable, node)
	}
	ctx, cancel := context.WithTimeout(t.ctx, voteTimeout)
	defer cancel()
	if typ == link.FrameVote && p.current() == nil {
		// A leader can hand over as soon as its own link is back. The link in this direction
		// follows in a moment.
		soon, cancel := context.WithTimeout(ctx, beatInterval)
		_, _ = p.await(soon) // the request below fails if the link is still down
		cancel()
	}
	v.group = t.group
	answer, err := p.request(ctx, link.ClassControl, typ, wire.Append(nil, &v))
	if err != nil {
		return vote{}, err
	}
	if typ == link.FrameTimeoutNow {
		return vote{}, nil
	}
	var got vote
	err = decodeBody(answer, &got)
	return got, err
}
