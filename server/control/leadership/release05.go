package leadership

import (
	"context"
	"slices"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/node/peer"
)

// Release 0.5 does not report whom it hears, and takes no relayed call for its leaderships. It asks the other
// brokers for both while it does not hear a broker.

// askWitnesses05 does the same, unless all brokers are known to run a later release.
func (v *View) askWitnesses05(ctx context.Context) {
	brokers := v.nodes.Brokers()
	unheard := nodeList(slices.DeleteFunc(slices.Clone(brokers), v.nodes.Hears))
	mayRun05 := func(node raft.NodeID) bool { return !v.nodes.Offers(node, peer.Report) }
	if len(unheard) == 0 || !slices.ContainsFunc(brokers, mayRun05) {
		return
	}
	witnesses := slices.DeleteFunc(brokers, func(node raft.NodeID) bool { return slices.Contains(unheard, node) })
	peer.CallEach(ctx, v.peers, witnesses, hearsayService, unheard, func(witness raft.NodeID, told sightings, _ error) {
		var hears []raft.NodeID
		for _, s := range told {
			v.record(s.node, s.leads)
			hears = append(hears, s.node)
		}
		v.nodes.SetHears05(witness, hears)
	})
}

// serveHearsay05 tells which of the nodes this one hears itself, and what they lead.
func (v *View) serveHearsay05(_ context.Context, _ raft.NodeID, asked nodeList) (told sightings, _ error) {
	for _, node := range v.nodes.Brokers() {
		if slices.Contains(asked, node) && v.nodes.Hears(node) {
			told = append(told, sighting{node, v.ledBy(node)})
		}
	}
	return told, nil
}

const hearsayService peer.Service[nodeList, sightings] = peer.Hearsay

type nodeList []raft.NodeID

// Fields implements wire.Message.
func (l *nodeList) Fields(f *wire.Fields) {
	f.Version(1)
	wire.List(f, (*[]raft.NodeID)(l), 1, func(node *raft.NodeID) { wire.Int(f, node) })
}

// sighting is a broker that another one hears.
type sighting struct {
	node  raft.NodeID
	leads leaderships
}

type sightings []sighting

// Fields implements wire.Message.
func (s *sightings) Fields(f *wire.Fields) {
	const leastBytes = 2 // of a sighting: one for each field
	f.Version(1)
	wire.List(f, (*[]sighting)(s), leastBytes, func(one *sighting) {
		wire.Int(f, &one.node)
		leads := string(peer.Encode(&one.leads)) // it has no length of its own
		if f.Str(&leads); f.Reading() {
			if err := peer.Decode([]byte(leads), &one.leads); err != nil {
				f.Fail(err)
			}
		}
	})
}
