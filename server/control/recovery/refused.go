package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// A node whose data directory the cluster refuses waits for an operator, and has no links. A recovery calls
// it at its address, plans as if it were a joiner, and makes it one first. Its logs stay, and may be the most
// complete ones.

// asJoiner makes the report of a refused node look as it will when the node has started again.
func (r *report) asJoiner() {
	r.Directory.Joining, r.Metadata.Joining, r.Metadata.Leads = true, true, false
	for _, replica := range r.Replicas {
		replica.Joining, replica.Leads = true, false
	}
}

// dialTimeout bounds the search for a node at one address, where a dead machine may never answer.
const dialTimeout = 2 * time.Second

// reportWithoutLink asks a node for its report if either it or this node is refused. Otherwise it returns
// raft.ErrUnreachable, as it does for a refused node that the operator has named as lost. image may be nil.
func (n *node) reportWithoutLink(
	ctx context.Context, id raft.NodeID, image *metadata.Image, lost bool,
) (*report, error) {
	refused := n.Host.Refusal() != nil
	if lost && !refused {
		return nil, raft.ErrUnreachable
	}
	addresses := n.Addresses()[id]
	if image != nil {
		if registered := image.Brokers[id].PeerAddress; registered != "" && !slices.Contains(addresses, registered) {
			addresses = append(addresses, registered)
		}
	}
	for _, address := range addresses {
		ping, cancel := context.WithTimeout(ctx, dialTimeout)
		_, err := n.callAt(ping, address, step{Ping: true})
		if cancel(); err != nil {
			continue
		}
		answer, err := n.callAt(ctx, address, step{Survey: true})
		r, err := reportIn(id, answer, err)
		if err != nil {
			return nil, err
		}
		ours := r.Cluster == "" || n.Cluster() == "" || r.Cluster == n.Cluster()
		wanted := r.Directory.Refused && !lost || !r.Directory.Refused && refused
		if ours && wanted && r.Node == id {
			r.address = address
			return r, nil
		}
	}
	return nil, raft.ErrUnreachable
}

func (n *node) callAt(ctx context.Context, address string, s step) (result, error) {
	a, err := peer.CallAddress(ctx, n.Dialer, address, n.Host.Node(), stepService, message[step]{s})
	return a.value, err
}

// checkRefused returns an error if a refused node would take the place of one that runs.
func (s *survey) checkRefused() error {
	for _, id := range s.nodes() {
		for _, witness := range s.nodes() {
			if witness != id && s.reports[id].Directory.Refused && slices.Contains(s.reports[witness].Hears, id) {
				return fmt.Errorf("node %d hears another node %d than the one with the refused data directory: "+
					"stop the one that is not to go on", witness, id)
			}
		}
	}
	return nil
}

// orderRejoins makes the refused nodes start again as joiners.
func (n *node) orderRejoins(ctx context.Context, p *plan) (err error) {
	for _, id := range p.Refused {
		if r := p.reports[raft.NodeID(id)]; r.address != "" {
			_, failure := n.callAt(ctx, r.address, step{Rejoin: r.Directory.ID})
			err = errors.Join(err, failure)
		}
	}
	if err != nil {
		return fmt.Errorf("the recovery has not finished, so run it again: %w", err)
	}
	n.rejoin(p.reports[n.Host.Node()].Directory.ID)
	return nil
}

// rejoin carries out step.Rejoin. It does nothing if the refusal has ended meanwhile.
func (n *node) rejoin(directory uint64) {
	if own := n.Host.Directory(); own.ID == directory && own.Refused {
		n.Rejoin()
	}
}
