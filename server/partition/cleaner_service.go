package partition

import (
	"context"
	"fmt"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/node/peer"
)

// cleanedService tells a partition's leader how far another node has compacted its replica.
const cleanedService peer.Service[cleanedRequest, cleanedResponse] = peer.Compacted

type cleanedRequest struct{ group raft.GroupID }

// Fields implements wire.Message.
func (r *cleanedRequest) Fields(f *wire.Fields) {
	f.Version(1)
	name := []byte(r.group.String())
	f.Rest(&name)
	if f.Reading() {
		var ok bool
		if r.group, ok = raft.ParseGroupID(string(name)); !ok {
			f.Fail(fmt.Errorf("%q is not the name of a replica", name))
		}
	}
}

type cleanedResponse struct{ to log.Offset }

// Fields implements wire.Message.
func (r *cleanedResponse) Fields(f *wire.Fields) {
	f.Version(1)
	wire.Fixed64(f, &r.to)
}

// cleanedBy asks a node up to which offset its replica is compacted.
func (m *Manager) cleanedBy(ctx context.Context, node raft.NodeID, id raft.GroupID) (log.Offset, error) {
	if !m.Host.Alive(node) { // waiting would delay the decisions about all other partitions
		return 0, fmt.Errorf("ask node %d how far %s is compacted: %w", node, id, raft.ErrUnreachable)
	}
	resp, err := peer.Call(ctx, m.Peers, node, cleanedService, cleanedRequest{id})
	if err != nil {
		m.Logger.Debug("a replica did not report how far it is compacted, so tombstones stay", "group", id, "node", node, "err", err)
		return 0, fmt.Errorf("ask node %d how far %s is compacted: %w", node, id, err)
	}
	return resp.to, nil
}

func (m *Manager) serveCleaned(_ context.Context, _ raft.NodeID, r cleanedRequest) (cleanedResponse, error) {
	cleaned, ok := m.cleanedTo(r.group)
	if !ok {
		return cleanedResponse{}, fmt.Errorf("node has no replica of %s in service", r.group)
	}
	return cleanedResponse{cleaned}, nil
}
