package management

import (
	"context"
	"slices"
	"sync"

	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/internal/amqpserver"
	"balsa/server/peer"
)

// Node is the state of a node.
type Node struct {
	Fault        string // why it serves no clients; empty: it does
	Alarm        string // why it takes no messages; empty: it does
	DiskFree     int64  // the bytes that clients may use; -1: not known
	UptimeMillis int64
	AMQPPort     int32 // 0: none
}

// Depth has the numbers of a partition, from its leader.
type Depth struct {
	cluster.TopicPartition

	Epoch      int32
	Start, End int64
	Groups     []GroupDepth
}

// GroupDepth counts the messages of a share group. Delayed ones are in neither number.
type GroupDepth struct {
	Group          string
	Ready, Unacked int64
}

// connection is a connection of an AMQP client.
type connection struct {
	user, address, vhost, name, product string
	sinceMillis, channels               int64
	blocked                             bool
	consumers                           []amqpserver.Consumer
}

// question asks a node for its state, and for the depths of some topics.
type question struct {
	topics      []string
	connections bool
}

// report answers a question.
type report struct {
	Node

	depths      []Depth
	trusts      bool // it tells its connections
	connections []connection
}

// census has the answers of all nodes.
type census struct {
	reports map[raft.NodeID]report // without the silent nodes
	silent  []raft.NodeID
	depths  map[cluster.TopicPartition]depthAt
	traffic amqpserver.Traffic
}

type depthAt struct {
	Depth

	leader raft.NodeID
}

// takeCensus asks all nodes at once, so a node that hangs costs one timeout.
func (r *request) takeCensus(q question, withTraffic bool) *census {
	c := &census{reports: map[raft.NodeID]report{}, depths: map[cluster.TopicPartition]depthAt{}}
	var nodes []raft.NodeID
	for _, b := range r.image.SortedBrokers() {
		nodes = append(nodes, b.ID)
	}
	var own report
	var asking sync.WaitGroup
	asking.Go(func() { own, _ = r.serveCensus(r.ctx, r.Peers.Node(), q) })
	if withTraffic {
		asking.Go(func() { c.traffic = r.Traffic(r.ctx) })
	}
	peer.CallEach(r.ctx, r.Peers, nodes, censusService, q, func(node raft.NodeID, answer report, err error) {
		if err != nil {
			c.silent = append(c.silent, node)
		} else {
			c.add(node, answer)
		}
	})
	asking.Wait()
	c.add(r.Peers.Node(), own)
	slices.Sort(c.silent)
	return c
}

func (c *census) add(node raft.NodeID, r report) {
	c.reports[node] = r
	for _, d := range r.depths {
		if other, found := c.depths[d.TopicPartition]; !found || other.Epoch < d.Epoch {
			c.depths[d.TopicPartition] = depthAt{d, node}
		}
	}
}

// knowsConnections says whether all nodes have told their connections.
func (c *census) knowsConnections() bool {
	for _, r := range c.reports {
		if !r.trusts {
			return false
		}
	}
	return len(c.silent) == 0
}

// maxClientText limits each text that a client says about itself, in bytes.
const maxClientText = 256

func (a *API) serveCensus(_ context.Context, from raft.NodeID, q question) (report, error) {
	r := report{Node: a.Node(), trusts: a.Trusted || from == a.Peers.Node()}
	if len(q.topics) > 0 {
		topics := map[string]bool{}
		for _, name := range q.topics {
			topics[name] = true
		}
		r.depths = a.Depths(topics)
	}
	if q.connections && r.trusts {
		cut := func(text string) string { return text[:min(len(text), maxClientText)] }
		for _, c := range a.Connections() {
			r.connections = append(r.connections, connection{
				user: c.Caller.Principal.Name, address: c.Address, vhost: c.VHost, name: cut(c.Name),
				product: cut(c.Product), sinceMillis: c.Since.UnixMilli(), channels: int64(c.Channels),
				blocked: c.Blocked, consumers: c.Consumers,
			})
		}
	}
	return r, nil
}

const censusService peer.Service[question, report] = peer.Census

// Fields implements peer.Message.
func (q *question) Fields(f *peer.Fields) {
	f.Version(1)
	peer.List(f, &q.topics, 1, f.Str)
	f.Bool(&q.connections)
}

// Fields implements peer.Message.
func (r *report) Fields(f *peer.Fields) {
	f.Version(1)
	f.Str(&r.Fault)
	f.Str(&r.Alarm)
	peer.Int(f, &r.DiskFree)
	peer.Int(f, &r.UptimeMillis)
	peer.Int(f, &r.AMQPPort)
	peer.List(f, &r.depths, 21, func(d *Depth) {
		peer.ID(f, &d.Topic)
		peer.Int(f, &d.Partition)
		peer.Int(f, &d.Epoch)
		peer.Int(f, &d.Start)
		peer.Int(f, &d.End)
		peer.List(f, &d.Groups, 3, func(g *GroupDepth) {
			f.Str(&g.Group)
			peer.Int(f, &g.Ready)
			peer.Int(f, &g.Unacked)
		})
	})
	f.Bool(&r.trusts)
	peer.List(f, &r.connections, 8, func(c *connection) {
		for _, text := range []*string{&c.user, &c.address, &c.vhost, &c.name, &c.product} {
			f.Str(text)
		}
		peer.Int(f, &c.sinceMillis)
		peer.Int(f, &c.channels)
		f.Bool(&c.blocked)
		peer.List(f, &c.consumers, 2, func(c *amqpserver.Consumer) {
			f.Str(&c.Tag)
			f.Str(&c.Topic)
		})
	})
}
