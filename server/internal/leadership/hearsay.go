package leadership

import (
	"context"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/peer"
)

const (
	hearsayInterval = time.Second
	// hearsayAfter is the number of intervals for which a broker must be silent before the others are
	// asked about it. By then they have noticed its death, too.
	hearsayAfter = 2
)

// hearsay asks the other brokers about those that this node does not hear. If only the link between
// two brokers is broken, both go on leading partitions, and clients reach both. Without hearsay each
// would tell its clients that the other's partitions have no leader.
type hearsay struct {
	peers   *peer.Peers
	table   *Table
	brokers func() []raft.NodeID
	alive   func(raft.NodeID) bool // by this node's own link
	found   func(relayRoutes)      // gets the result of each round
}

// run asks until ctx ends. It sends nothing while this node hears all brokers.
func (h *hearsay) run(ctx context.Context) {
	silence := map[raft.NodeID]int{} // in intervals
	timers.Every(ctx, hearsayInterval, func() {
		var witnesses []raft.NodeID
		var silent nodeList
		before := silence
		silence = map[raft.NodeID]int{}
		for _, node := range h.brokers() {
			if h.alive(node) {
				witnesses = append(witnesses, node)
			} else if silence[node] = before[node] + 1; silence[node] > hearsayAfter {
				silent = append(silent, node)
			}
		}
		h.ask(ctx, witnesses, silent)
	})
}

func (h *hearsay) ask(ctx context.Context, witnesses []raft.NodeID, silent nodeList) {
	routes := relayRoutes{}
	if len(silent) > 0 {
		peer.CallEach(ctx, h.peers, witnesses, hearsayService, silent, func(witness raft.NodeID, told sightings, _ error) {
			for _, s := range told {
				h.table.record(s.node, s.leads)
				routes[s.node] = witness
			}
		})
	}
	h.found(routes)
}

// serve tells which of the nodes this one hears itself, and what they lead.
func (h *hearsay) serve(_ context.Context, _ raft.NodeID, asked nodeList) (told sightings, _ error) {
	for _, node := range h.brokers() {
		if slices.Contains(asked, node) && h.alive(node) {
			told = append(told, sighting{node, h.table.ledBy(node)})
		}
	}
	return told, nil
}

const hearsayService peer.Service[nodeList, sightings] = peer.Hearsay

type nodeList []raft.NodeID

// Fields implements peer.Message.
func (l *nodeList) Fields(f *peer.Fields) {
	f.Version(1)
	peer.List(f, (*[]raft.NodeID)(l), 1, func(node *raft.NodeID) { peer.Int(f, node) })
}

// sighting is a broker that another one hears.
type sighting struct {
	node  raft.NodeID
	leads leaderships
}

type sightings []sighting

// Fields implements peer.Message.
func (s *sightings) Fields(f *peer.Fields) {
	const leastBytes = 2 // of a sighting: one for each field
	f.Version(1)
	peer.List(f, (*[]sighting)(s), leastBytes, func(one *sighting) {
		peer.Int(f, &one.node)
		leads := string(peer.Encode(&one.leads)) // it has no length of its own
		if f.Str(&leads); f.Reading() {
			if err := peer.Decode([]byte(leads), &one.leads); err != nil {
				f.Fail(err)
			}
		}
	})
}
