package membership

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"balsa/internal/throttle"
	"balsa/raft"
)

// Empty nodes may only lack their volumes, so a majority of them must not begin a cluster. A new data
// directory gets a random token, and has no vote until all nodes in --peers have answered with theirs. The
// node then stores those tokens. With them it releases a founder that has not heard all answers itself
// (docs/internals/adr/0037-directories.md).

const (
	// foundingInterval is how often a waiting founder asks its peers, unless one of them calls first.
	foundingInterval = time.Second
	// foundingReminder is the time between two equal lines about it in the log.
	foundingReminder = 10 * time.Second
)

// tokens has the token of each founder's data directory.
type tokens map[raft.NodeID]string

// founding is this node's part in the founding of its cluster.
type founding struct {
	called chan struct{} // gets a value when a peer calls that the node waits for

	mu       sync.Mutex // guards the fields below
	token    string     // of this directory; empty unless the node waits
	founders tokens     // nil while the node waits, and if the identity names none
	round    foundingRound
}

// foundingRound is the result of one question to all peers.
type foundingRound struct {
	empty    tokens      // of this node, and of the peers that wait too
	member   raft.NodeID // a peer whose cluster has had this node with another directory, or NoNode
	founders tokens      // not nil if the node may vote
	joins    bool        // the cluster exists, and the node must join it
}

// judgeRound weighs the answers of the peers. own is this directory's token.
func (n *Node) judgeRound(own string, answers map[string]joinAnswer) foundingRound {
	r := foundingRound{empty: tokens{n.id: own}, member: raft.NoNode}
	registered := false
	for _, p := range n.settings.Peers {
		switch id, a := raft.NodeID(p.ID), answers[p.Address]; {
		case id == n.id:
		case a.Empty != "":
			r.empty[id] = a.Empty
		case a.Registered:
			registered, r.member = true, id
			r.joins = r.joins || n.settings.JoinIfEmpty && !a.NeedsRestore
		case a.Newcomer:
			r.joins = true
		case a.Founders[n.id] == own:
			r.founders = a.Founders
		case a.Led && r.founders == nil: // the cluster has a majority, and this founder has never registered
			r.founders = tokens{n.id: own}
		case a.Founders != nil:
			r.member = id
		}
	}
	if len(r.empty) == len(n.settings.Peers) {
		r.founders = r.empty
	} else if registered || r.joins {
		r.founders = nil
	}
	return r
}

// answer adds this node's part to the answer to a question of another node.
func (f *founding) answer(from raft.NodeID, a *joinAnswer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	a.Empty, a.Founders = f.token, f.founders
	if f.token != "" && f.round.empty[from] == "" {
		select {
		case f.called <- struct{}{}:
		default:
		}
	}
}

// Founding reports whether the node has no vote, because it waits for the other founders.
func (n *Node) Founding() bool {
	n.founding.mu.Lock()
	defer n.founding.mu.Unlock()
	return n.founding.token != ""
}

// mustJoin reports whether a waiting founder has found that its cluster exists.
func (f *founding) mustJoin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.token != "" && f.round.joins
}

// awaitFounders returns when the node may vote, or ctx ends.
func (m *Members) awaitFounders(ctx context.Context) {
	n, f := m.node, &m.node.founding
	var lines throttle.LogLines[string]
	for began := time.Now(); n.Founding() && ctx.Err() == nil; {
		answers, _ := askAbout(ctx, n.Dialer, n.placement(), n.otherPeers())
		r := n.judgeRound(n.identity.Founding, answers)
		f.mu.Lock()
		f.round = r
		f.mu.Unlock()
		reason := m.FoundingAdvice(true)
		if r.founders != nil && m.host.Refusal() == nil {
			err := n.found(r.founders)
			if err == nil {
				m.host.Release()
				m.metadata.CampaignIfLeaderless()
				return
			}
			reason = err.Error()
		}
		// Nodes that start together need no warning, and a refused one has its own.
		if time.Since(began) >= foundingInterval && m.host.Refusal() == nil {
			if _, due := lines.Due(reason, time.Now(), foundingReminder); due {
				n.logger.Warn("the data directory is empty, and the node waits for its peers", "reason", reason)
			}
		}
		select {
		case <-f.called:
		case <-time.After(foundingInterval):
		case <-ctx.Done():
		}
	}
}

// found ends the wait. The tokens are durable before the node votes, because another founder may need them.
func (n *Node) found(founders tokens) error {
	id := n.identity
	id.Founding, id.Founders = "", founders
	if err := writeIdentity(n.fs, n.settings.DataDir, id); err != nil {
		return err
	}
	n.founding.mu.Lock()
	defer n.founding.mu.Unlock()
	n.founding.token, n.founding.founders = "", id.Founders
	return nil
}

// storedFounders returns identity.Founders as the data directory has it now.
func (f *founding) storedFounders() tokens {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.founders
}

// FoundingAdvice says whom a founder waits for, and is empty if it does not wait. Only a trusted reader gets
// addresses.
func (m *Members) FoundingAdvice(trusted bool) string {
	n := m.node
	n.founding.mu.Lock()
	token, r := n.founding.token, n.founding.round
	n.founding.mu.Unlock()
	switch {
	case token == "":
		return ""
	case r.member != raft.NoNode:
		return fmt.Sprintf("node %d has started on an empty data directory, but node %d knows it with another. "+
			"If its volume is missing, mount it. If its data is lost, start it with --join", n.id, r.member)
	}
	var awaited []string
	for _, p := range n.settings.Peers {
		name := fmt.Sprint("node ", p.ID)
		if trusted {
			name += " at " + p.Address
		}
		if id := raft.NodeID(p.ID); id != n.id && r.empty[id] == "" {
			awaited = append(awaited, name)
		}
	}
	if len(awaited) == 0 {
		return ""
	}
	return fmt.Sprintf("node %d has an empty data directory, and waits for %s. A new cluster begins when all nodes "+
		"in --peers run, and all are empty. If the cluster exists, mount this node's volume",
		n.id, strings.Join(awaited, " and "))
}
