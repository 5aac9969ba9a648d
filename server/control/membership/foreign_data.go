package membership

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
)

// A node may be started with the data directory of its namesake in another cluster.
// The clusters refuse each other's connections. But the directory of a single node is a majority by
// itself, so the node would take records that its clients' cluster never gets.

// placement is the place that a node's settings give it among other nodes.
type placement struct {
	node    raft.NodeID
	address string // of its peer listener
}

// judge compares the cluster of a node's data with those of the nodes that its settings name.
// confirmed says that the node's own cluster has answered and no other one.
//
// Strangers are no proof: they may have the wrong disks, or the addresses of removed nodes. Another
// cluster counts only if it has a leader and expects this node at this address. More of its nodes
// must also answer than of the own one.
func (p placement) judge(own string, answers map[string]joinAnswer) (confirmed bool, err error) {
	votes := map[string]int{}
	for _, a := range answers {
		if a.ClusterID != "" {
			votes[a.ClusterID]++
		}
	}
	for _, address := range slices.Sorted(maps.Keys(answers)) {
		a := answers[address]
		if a.Led && a.Peers[p.node] == p.address && votes[a.ClusterID] > votes[own] {
			return false, fmt.Errorf("it has the data of cluster %s, but the node at %s belongs to cluster %s", own, address, a.ClusterID)
		}
	}
	return votes[own] > 0 && len(votes) == 1, nil
}

// strangers returns the addresses of the nodes of other clusters. The nodes of another secure
// cluster give no answer, but their certificates come from an unknown CA.
func strangers(own string, answers map[string]joinAnswer, failures map[string]error) (addresses []string) {
	for address, a := range answers {
		if a.ClusterID != "" && a.ClusterID != own {
			addresses = append(addresses, address)
		}
	}
	for address, err := range failures {
		if errors.As(err, &x509.UnknownAuthorityError{}) {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// namedOthers returns the addresses of the other nodes in --peers and --join.
func (n *Node) namedOthers() []string {
	others := slices.Concat(n.otherPeers(), n.settings.JoinAddresses())
	slices.Sort(others)
	return slices.DeleteFunc(slices.Compact(others), func(a string) bool { return a == n.settings.PeerAddress() })
}

// WatchCluster returns an error if the data directory belongs to another cluster than the nodes
// that the settings name. It warns of other strangers among them. It asks until it knows, or until
// ctx ends. It closes asked after the first round that found no fault.
//
// A node that needs others for a majority cannot serve by itself. So it only waits, see Foreign:
// the mistake may be that of the other nodes, which have begun a cluster without their volumes.
func (m *Members) WatchCluster(ctx context.Context, asked chan<- struct{}) error {
	n := m.node
	own, others := n.identity.ClusterID, n.namedOthers()
	if own == "" && len(others) == 0 && n.settings.HasPeers() {
		return m.watchClaims(ctx, asked)
	}
	if own == "" || len(others) == 0 { // a new directory belongs to no cluster yet
		close(asked)
		return nil
	}
	p := n.placement()
	told := map[string]bool{}
	closeAsked := sync.OnceFunc(func() { close(asked) })
	defer m.foreign.Store(false)
	for {
		answers, failures := askAbout(ctx, n.Dialer, p, others)
		confirmed, err := p.judge(own, answers)
		if err != nil {
			err = fmt.Errorf("data directory %s belongs to another cluster: %w: start node %d with its own "+
				"directory, or correct --peers and --join. If the other nodes lack their data, mount their volumes, "+
				"and keep this directory: it may be the last copy", n.settings.DataDir, err, n.id)
			if len(m.metadata.Voters()) <= 1 {
				return err
			}
			if !m.foreign.Swap(true) {
				n.logger.Error("the node waits for its own cluster", "reason", err)
			}
		} else {
			m.foreign.Store(false)
			closeAsked()
		}
		for _, address := range strangers(own, answers, failures) {
			if !told[address] {
				told[address] = true
				n.logger.Warn("a node in --peers or --join belongs to another cluster: that node or this one has the wrong data directory or address",
					"addr", address, "dir", n.settings.DataDir, "cluster", own)
			}
		}
		if confirmed || m.serving() && len(m.metadata.Voters()) > 1 || !timers.Sleep(ctx, joinInterval) {
			return nil
		}
	}
}

// watchClaims is WatchCluster for a new directory whose settings name no other node. The first node of a
// cluster that has grown has such settings, so without its volume it begins a new cluster. Only its peers can
// tell. A directory that has served before ignores such calls, because the caller may have the wrong data.
func (m *Members) watchClaims(ctx context.Context, asked chan<- struct{}) error {
	n, called := m.node, time.After(raft.ClaimTime)
	for len(m.metadata.Members()) <= 1 {
		select {
		case by := <-m.host.Claims():
			if len(m.metadata.Members()) <= 1 {
				return fmt.Errorf("data directory %s was empty at this start, but node %d of another cluster lists "+
					"node %d as a member. If the volume is missing, mount it. If its data is lost, start a new "+
					"directory with --join. If this node is meant to run alone, stop node %[2]d or leave out "+
					"--peer-listen", n.settings.DataDir, by, n.id)
			}
		case <-called:
			close(asked)
			asked = nil
		case <-ctx.Done():
			return nil
		}
	}
	if asked != nil {
		close(asked)
	}
	return nil
}

// Foreign reports whether WatchCluster lets the node wait, because its peers belong to another cluster.
func (m *Members) Foreign() bool { return m.foreign.Load() }

// AwaitOwnCluster holds back clients while the data may be that of another cluster. It returns
// false if ctx ended. The metadata must be current.
//
// A node that votes alone needs no other node to get this far. So it waits for the first answers of
// the others. It also waits while its metadata has never heard of any other node in --peers.
func (m *Members) AwaitOwnCluster(ctx context.Context, asked <-chan struct{}) bool {
	if len(m.metadata.Voters()) > 1 && !m.Foreign() {
		return true
	}
	select {
	case <-asked:
	case <-ctx.Done():
		return false
	}
	for warned := false; m.knowsNoPeer(); warned = true {
		if !warned {
			m.node.logger.Warn("the data directory knows none of the other nodes in --peers: "+
				"it is that of a single node, or of another cluster. "+
				"Clients wait until one of them has joined, which needs an empty data directory there",
				"dir", m.node.settings.DataDir, "cluster", m.node.ClusterID())
		}
		if !timers.Sleep(ctx, joinInterval) {
			return false
		}
	}
	return true
}

// knowsNoPeer says whether --peers names other nodes, none of which is or was a member of the
// cluster.
func (m *Members) knowsNoPeer() bool {
	n := m.node
	image, members := n.image(), m.metadata.Members()
	others := 0
	for _, p := range n.settings.Peers {
		id := raft.NodeID(p.ID)
		if id == n.id {
			continue
		}
		if image.Unregistered[id] || slices.ContainsFunc(members, func(member raft.Member) bool { return member.Node == id }) {
			return false
		}
		others++
	}
	return others > 0
}
