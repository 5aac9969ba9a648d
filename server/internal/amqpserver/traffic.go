package amqpserver

import (
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"balsa/internal/rules/routing"
	"balsa/internal/wire"
	"balsa/protocol/queue"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/peer"
)

// The positions in the tally of an exchange. They are sent to other brokers.
const (
	publishedIn = iota
	publishedOut
	returned
	dropped
)

// The positions in the tally of a queue, likewise.
const (
	delivered = iota
	deliveredNoAck
	got
	gotNoAck
	redelivered
	acknowledged
	published
)

// queueKey names a queue as its receipts do. A new queue with the same name has another key.
type queueKey struct {
	topic string
	id    uint32
}

func keyOf(t *cluster.Topic) queueKey { return queueKey{t.Name, binary.BigEndian.Uint32(t.ID[:])} }

func (k queueKey) in(image *cluster.Image) bool {
	t := image.TopicsByName[k.topic]
	return t != nil && keyOf(t) == k
}

// traffic counts the messages of this node's clients by exchange and by queue.
type traffic struct {
	exchanges meters[routing.Name]
	queues    meters[queueKey]
}

func (t *traffic) follow(image func() *cluster.Image) {
	t.exchanges.living = func() func(routing.Name) bool { return livingExchanges(image().Routing) }
	t.queues.living = func() func(queueKey) bool {
		now := image()
		return func(k queueKey) bool { return k.in(now) }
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

// countPublish counts a message that its queues have answered. The caller holds conn.mu.
func (t *traffic) countPublish(p *publishing) {
	n := tally{publishedIn: 1, publishedOut: int64(p.copies)}
	switch {
	case p.refused || p.routed:
	case p.mandatory:
		n[returned] = 1
	default:
		n[dropped] = 1
	}
	t.exchanges.add(routing.Name{VHost: p.channel.conn.vhost, Name: p.Exchange}, time.Now(), n)
}

// countCopy counts a published message that is on its way to a queue.
func (t *traffic) countCopy(p *publishing, to *cluster.Topic) {
	p.copies++
	t.queues.add(keyOf(to), time.Now(), tally{published: 1})
}

// countDelivery counts a message that goes to a consumer, or else answers basic.get.
func (t *traffic) countDelivery(d *delivery, toConsumer, noAck bool) {
	var n tally
	switch {
	case toConsumer && noAck:
		n[deliveredNoAck] = 1
	case toConsumer:
		n[delivered] = 1
	case noAck:
		n[gotNoAck] = 1
	default:
		n[got] = 1
	}
	if d.lock.DeliveryCount > 1 {
		n[redelivered] = 1
	}
	t.queues.add(d.queueKey(), d.sent, n)
}

// countAck counts a client's answer to a delivery, if it is basic.ack.
func (t *traffic) countAck(s settlement) {
	if s.kind == queue.Accept {
		t.queues.add(s.queueKey(), time.Now(), tally{acknowledged: 1})
	}
}

func (d *delivery) queueKey() queueKey {
	if d.isStreamed() {
		return keyOf(d.consumer.stream.topic)
	}
	r := d.from.Receipt(d.lock)
	return queueKey{r.Topic, r.TopicID}
}

// QueueCounts counts what clients of AMQP have sent to a queue, and taken from it.
type QueueCounts struct {
	Published                 routing.Count
	Delivered, DeliveredNoAck routing.Count // to consumers
	Got, GotNoAck             routing.Count // by basic.get
	Redelivered, Acknowledged routing.Count
}

// Traffic has the counts of all nodes. It has no counts if a node is Silent.
type Traffic struct {
	routing.Traffic

	Queues map[string]QueueCounts // by topic; a topic without messages has no entry
}

// Traffic asks all nodes for their counts. It takes a second if a node hangs.
func (s *Server) Traffic(ctx context.Context) Traffic {
	image := s.Machine.Image()
	var nodes []raft.NodeID
	for id := range image.Brokers {
		nodes = append(nodes, id)
	}
	sum, _ := s.serveTraffic(ctx, s.Peers.Node(), peer.Empty{})
	var t Traffic
	peer.CallEach(ctx, s.Peers, nodes, trafficService, peer.Empty{}, func(node raft.NodeID, r readings, err error) {
		if err != nil {
			t.Silent = append(t.Silent, int32(node))
		}
		addReadings(sum.exchanges, r.exchanges)
		addReadings(sum.queues, r.queues)
	})
	if slices.Sort(t.Silent); len(t.Silent) > 0 {
		return t
	}
	t.Exchanges, t.Queues = map[routing.Name]routing.ExchangeCounts{}, map[string]QueueCounts{}
	for name, r := range sum.exchanges {
		if image.Routing.Exchange(name) != nil {
			t.Exchanges[name] = routing.ExchangeCounts{
				In: r[publishedIn], Out: r[publishedOut], Returned: r[returned], Dropped: r[dropped],
			}
		}
	}
	for key, r := range sum.queues {
		if key.in(image) {
			t.Queues[key.topic] = QueueCounts{
				r[published], r[delivered], r[deliveredNoAck], r[got], r[gotNoAck], r[redelivered], r[acknowledged],
			}
		}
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
	return readings{s.traffic.exchanges.read(now), s.traffic.queues.read(now)}, nil
}

const trafficService peer.Service[peer.Empty, readings] = peer.Traffic

// readings are the counts of one node.
type readings struct {
	exchanges map[routing.Name]reading
	queues    map[queueKey]reading
}

// Fields implements peer.Message.
func (r *readings) Fields(f *peer.Fields) {
	f.Version(1)
	readingFields(f, &r.exchanges, func(n *routing.Name) {
		f.Str(&n.VHost)
		f.Str(&n.Name)
	})
	readingFields(f, &r.queues, func(k *queueKey) {
		f.Str(&k.topic)
		peer.Uint(f, &k.id)
	})
}

func readingFields[K comparable](f *peer.Fields, all *map[K]reading, keyFields func(*K)) {
	type row struct {
		key K
		reading
	}
	rows := make([]row, 0, len(*all))
	for key, r := range *all {
		rows = append(rows, row{key, r})
	}
	peer.List(f, &rows, 2*uint64(len(reading{})), func(r *row) {
		keyFields(&r.key)
		for i := range r.reading {
			r.reading[i].Fields((*wire.Fields)(f))
		}
	})
	if f.Reading() {
		*all = make(map[K]reading, len(rows))
		for _, r := range rows {
			(*all)[r.key] = r.reading
		}
	}
}
