package amqp

import (
	"context"
	"slices"
	"strings"
	"time"

	"balsa/internal/wire"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/queue/flow"
)

// The positions in the tally of an exchange. They are sent to other brokers.
const (
	publishedIn = iota
	publishedOut
	returned
	dropped
)

// The positions in the tally of a stream, likewise.
const (
	delivered = iota
	acknowledged
)

// traffic counts the messages of this node's clients that no leader sees: those of exchanges, and the
// deliveries of streams, whose consumers have no state at the leader.
type traffic struct {
	exchanges meters[routing.Name]
	streams   meters[metadata.TopicID]
}

func (t *traffic) follow(image func() *metadata.Image) {
	t.exchanges.living = func() func(routing.Name) bool { return livingExchanges(image().Routing) }
	t.streams.living = func() func(metadata.TopicID) bool {
		now := image()
		return func(id metadata.TopicID) bool { return now.TopicByID(id) != nil }
	}
}

// livingExchanges returns a test for exchanges that are worth a meter. Every virtual host exists, so
// the built-in exchanges count only where something is declared.
func livingExchanges(t routing.Topology) func(routing.Name) bool {
	used := map[string]bool{routing.DefaultVHost: true}
	for q := range t.Queues() {
		used[q.Name.VHost] = true
	}
	for b := range t.Bindings() {
		used[b.Source.VHost] = true
	}
	return func(n routing.Name) bool {
		builtIn := n.Name == "" || strings.HasPrefix(n.Name, routing.ReservedPrefix)
		return t.Exchange(n) != nil && (!builtIn || used[n.VHost])
	}
}

// countPublish counts a message that its queues have answered. The caller holds conn.mu, if there is one.
func (t *traffic) countPublish(vhost string, p *publishing) {
	n := tally{publishedIn: 1, publishedOut: int64(p.copies)}
	switch {
	case p.refused || p.routed:
	case p.mandatory:
		n[returned] = 1
	default:
		n[dropped] = 1
	}
	t.exchanges.add(routing.Name{VHost: vhost, Name: p.Exchange}, time.Now(), n)
}

// countStreamed counts a delivery from a stream.
func (t *traffic) countStreamed(d *delivery) {
	t.streams.add(d.consumer.stream.topic.ID, d.sent, tally{delivered: 1})
}

// countAck counts a client's answer to a delivery, if it is basic.ack for a stream.
func (t *traffic) countAck(s settlement) {
	if s.kind == queue.Accept && s.isStreamed() {
		t.streams.add(s.consumer.stream.topic.ID, time.Now(), tally{acknowledged: 1})
	}
}

// Traffic has the counts of all nodes. It has no counts if a node is Silent.
type Traffic struct {
	routing.Traffic

	Streams map[metadata.TopicID]flow.Counts // a stream without deliveries has no entry
}

// Traffic asks the nodes for their counts. It takes a second if a node hangs. A node that is down has
// no clients, so it is left out. But if this node is cut off, it cannot tell which nodes are down.
func (s *Server) Traffic(ctx context.Context) Traffic {
	image, isolated := s.Machine.Image(), s.Contact.Isolated()
	up := func(node raft.NodeID) bool { return isolated || s.Alive(node) }
	var nodes []raft.NodeID
	for id := range image.Brokers {
		if up(id) {
			nodes = append(nodes, id)
		}
	}
	sum, _ := s.serveTraffic(ctx, s.Peers.Node(), peer.Empty{})
	var t Traffic
	peer.CallEach(ctx, s.Peers, nodes, trafficService, peer.Empty{}, func(node raft.NodeID, r readings, err error) {
		if err != nil && up(node) {
			t.Silent = append(t.Silent, int32(node))
		}
		addReadings(sum.exchanges, r.exchanges)
		addReadings(sum.streams, r.streams)
	})
	if slices.Sort(t.Silent); len(t.Silent) > 0 {
		return t
	}
	t.Exchanges, t.Streams = map[routing.Name]routing.ExchangeCounts{}, map[metadata.TopicID]flow.Counts{}
	for name, r := range sum.exchanges {
		if image.Routing.Exchange(name) != nil {
			t.Exchanges[name] = routing.ExchangeCounts{
				In: r[publishedIn], Out: r[publishedOut], Returned: r[returned], Dropped: r[dropped],
			}
		}
	}
	for id, r := range sum.streams {
		t.Streams[id] = flow.Counts{flow.Delivered: r[delivered], flow.Acknowledged: r[acknowledged]}
	}
	return t
}

func addReadings[K comparable](sum, more map[K]reading) {
	for key, r := range more {
		for i, before := range sum[key] {
			r[i] = r[i].Plus(before)
		}
		sum[key] = r
	}
}

func (s *Server) serveTraffic(context.Context, raft.NodeID, peer.Empty) (readings, error) {
	now := time.Now()
	return readings{exchanges: s.traffic.exchanges.read(now), streams: s.traffic.streams.read(now)}, nil
}

const trafficService peer.Service[peer.Empty, readings] = peer.Traffic

// readings are the counts of one node.
type readings struct {
	exchanges map[routing.Name]reading
	streams   map[metadata.TopicID]reading
}

// Fields implements wire.Message.
func (r *readings) Fields(f *wire.Fields) {
	f.Version(2)
	readingFields(f, &r.exchanges, func(n *routing.Name) {
		f.Str(&n.VHost)
		f.Str(&n.Name)
	})
	readingFields(f, &r.streams, func(id *metadata.TopicID) { wire.ID(f, id) })
}

func readingFields[K comparable](f *wire.Fields, all *map[K]reading, keyFields func(*K)) {
	type row struct {
		key K
		reading
	}
	rows := make([]row, 0, len(*all))
	for key, r := range *all {
		rows = append(rows, row{key, r})
	}
	wire.List(f, &rows, 2*uint64(len(reading{})), func(r *row) {
		keyFields(&r.key)
		for i := range r.reading {
			r.reading[i].Fields(f)
		}
	})
	if f.Reading() {
		*all = make(map[K]reading, len(rows))
		for _, r := range rows {
			(*all)[r.key] = r.reading
		}
	}
}
