package archiver

import (
	"context"
	"errors"

	"balsa/raft"
	"balsa/server/node/peer"
)

// Release 0.5 has no newsService. It asks for a node's whole state, and tells its own so.
const stateService peer.Service[peer.Empty, nodeState] = peer.Archive

func (a *Archiver) serve05(peers *peer.Peers) {
	peer.Handle(peers, stateService, func(context.Context, raft.NodeID, peer.Empty) (nodeState, error) {
		return a.state(), nil
	})
}

// nodes05 are nodes that may run release 0.5.
type nodes05 []raft.NodeID

// note adds a node if it lacks newsService.
func (n *nodes05) note(node raft.NodeID, err error) {
	if errors.Is(err, peer.ErrNoService) {
		*n = append(*n, node)
	}
}

// ask adds the states of the nodes that answer.
func (n *nodes05) ask(ctx context.Context, peers *peer.Peers, answers map[raft.NodeID]*nodeState) {
	peer.CallEach(ctx, peers, *n, stateService, peer.Empty{}, func(node raft.NodeID, s nodeState, err error) {
		if err == nil {
			answers[node] = &s
		}
	})
}
