package management

import (
	"context"
	"slices"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/amqp"
	"balsa/server/node/peer"
)

// Node is the state of a node.
type Node struct {
	Fault        string // why it serves no clients; empty: it does
	Alarm        string // why it takes no messages; empty: it does
	DiskFree     int64  // the bytes that clients may use; -1: not known
	UptimeMillis int64
	AMQPPort     int32 // 0: none
	Memory       int64 // the bytes that the process uses; 0: not known
}

// connection is a connection of an AMQP client.
type connection struct {
	user, address, vhost, name, product string
	sinceMillis, channels               int64
	blocked                             bool
	consumers                           []amqp.Consumer
}

// question asks a node for its state.
type question struct {
	connections bool
}

// report answers a question.
type report struct {
	Node

	trusts      bool // it tells its connections
	connections []connection
}

// census has the answers of some nodes.
type census struct {
	reports map[raft.NodeID]report // without the silent nodes
	silent  []raft.NodeID
}

func (r *request) allNodes() (nodes []raft.NodeID) {
	for _, b := range r.image.SortedBrokers() {
		nodes = append(nodes, b.ID)
	}
	return nodes
}

// takeCensus asks this node and some others at once, so a node that hangs costs one timeout.
func (r *request) takeCensus(nodes []raft.NodeID, connections bool) *census {
	q := question{connections: connections}
	own, _ := r.serveCensus(r.ctx, r.Peers.Node(), q)
	c := &census{reports: map[raft.NodeID]report{r.Peers.Node(): own}}
	peer.CallEach(r.ctx, r.Peers, nodes, censusService, q, func(node raft.NodeID, answer report, err error) {
		if err != nil {
			c.silent = append(c.silent, node)
		} else {
			c.reports[node] = answer
		}
	})
	slices.Sort(c.silent)
	return c
}

// knowsConnections says whether all nodes have told their connections. A node that is down has none.
func (r *request) knowsConnections(c *census) bool {
	for _, report := range c.reports {
		if !report.trusts {
			return false
		}
	}
	return !slices.ContainsFunc(c.silent, r.Alive)
}

// maxClientText limits each text that a client says about itself, in bytes.
const maxClientText = 256

func (a *API) serveCensus(_ context.Context, from raft.NodeID, q question) (report, error) {
	r := report{Node: a.Node(), trusts: a.Trusted || from == a.Peers.Node()}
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

// Fields implements wire.Message.
func (q *question) Fields(f *wire.Fields) {
	f.Version(1)
	f.Strings(&[]string{""}) // without this, a node of the last release leaves out the last fields of its report
	f.Bool(&q.connections)
}

// Fields implements wire.Message.
func (r *report) Fields(f *wire.Fields) {
	f.Version(1)
	f.Str(&r.Fault)
	f.Str(&r.Alarm)
	wire.Int(f, &r.DiskFree)
	wire.Int(f, &r.UptimeMillis)
	wire.Int(f, &r.AMQPPort)
	f.Version(0) // a node of the last release expects an empty list here
	f.Bool(&r.trusts)
	wire.List(f, &r.connections, 8, func(c *connection) {
		for _, text := range []*string{&c.user, &c.address, &c.vhost, &c.name, &c.product} {
			f.Str(text)
		}
		wire.Int(f, &c.sinceMillis)
		wire.Int(f, &c.channels)
		f.Bool(&c.blocked)
		wire.List(f, &c.consumers, 2, func(c *amqp.Consumer) {
			f.Str(&c.Tag)
			f.Str(&c.Topic)
		})
	})
	wire.Int(f, &r.Memory)
	for _, c := range r.connections {
		for i := range c.consumers {
			wire.Uint(f, &c.consumers[i].Number)
		}
	}
}
