package membership

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"balsa/raft"
)

// otherPeers returns the addresses of the other initial brokers.
func (n *Node) otherPeers() []string {
	var addresses []string
	for _, p := range n.settings.Peers {
		if p.ID != n.settings.NodeID {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}

// Dial connects to another broker, and tries another of its addresses after each failure. It
// implements raft.HostConfig.Dial.
func (n *Node) Dial(ctx context.Context, node raft.NodeID, failed int) (net.Conn, error) {
	addresses := n.addressesOf(node)
	if len(addresses) == 0 {
		return nil, fmt.Errorf("%w: the address of node %d is not known", raft.ErrUnreachable, node)
	}
	index := failed % len(addresses)
	nc, err := n.Dialer.Dial(ctx, addresses[index], node)
	n.names.dialed(addresses[index], err)
	if err != nil && index > 0 {
		// The error is not wrapped: "connection refused" proves that a node is dead, but not at an
		// address where the node may have been long ago.
		return nil, fmt.Errorf("%w: %s", raft.ErrUnreachable, err.Error())
	}
	return nc, err
}

// Addresses returns the possible addresses of all other brokers that this node has heard of.
func (n *Node) Addresses() map[raft.NodeID][]string {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(n.book.lastSaved().Peers)), maps.Keys(n.image().Brokers))
	for _, p := range n.settings.Peers {
		ids = append(ids, raft.NodeID(p.ID))
	}
	all := map[raft.NodeID][]string{}
	for _, id := range ids {
		if id != n.id {
			all[id] = n.addressesOf(id)
		}
	}
	return all
}

// addressesOf returns the possible addresses of another broker, best first: the one with which it
// asks to join, the one with which it last registered, and the one in --peers.
//
// Each may be outdated. A broker that was rebuilt elsewhere registers its new address, while the
// configuration of the others stays the same. If all brokers have moved, only their new
// configuration is right, because they cannot register before they have found one another.
func (n *Node) addressesOf(node raft.NodeID) []string {
	var addresses []string
	add := func(a string) {
		if a != "" && !slices.Contains(addresses, a) {
			addresses = append(addresses, a)
		}
	}
	image, saved := n.image(), n.book.lastSaved()
	registered := image.Brokers[node].PeerAddress
	if image.Version < saved.MetadataVersion && saved.Peers[node] != "" {
		registered = "" // a starting node goes through older images than the saved one
	}
	add(n.book.addressOf(node, registered))
	add(saved.Peers[node])
	for _, p := range n.settings.Peers {
		if raft.NodeID(p.ID) == node {
			add(p.Address)
		}
	}
	return addresses
}

// addressBook has the addresses of brokers that the metadata does not have yet.
type addressBook struct {
	mu      sync.Mutex              // guards the fields below
	asked   map[raft.NodeID]joining // the brokers that ask to join this cluster
	learned map[raft.NodeID]string  // the brokers of the cluster that this broker joins
	saved   savedAddresses          // as in addressesFile; its map is never changed
}

func newAddressBook() *addressBook {
	return &addressBook{asked: map[raft.NodeID]joining{}, learned: map[raft.NodeID]string{}}
}

type joining struct {
	address string
	at      time.Time
}

func (b *addressBook) lastSaved() savedAddresses {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.saved
}

func (b *addressBook) setSaved(saved savedAddresses) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.saved = saved
}

// recent returns the brokers that asked to join lately.
func (b *addressBook) recent() []raft.NodeID {
	b.mu.Lock()
	defer b.mu.Unlock()
	var nodes []raft.NodeID
	for n, a := range b.asked {
		if time.Since(a.at) < joinFresh {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// addressOf returns a broker's address. registered is the one in the metadata. It may be outdated
// if the broker asks to join from another address, and empty while this broker joins.
func (b *addressBook) addressOf(n raft.NodeID, registered string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if a, ok := b.asked[n]; ok && time.Since(a.at) < joinFresh {
		return a.address
	}
	if registered != "" {
		return registered
	}
	return b.learned[n]
}
