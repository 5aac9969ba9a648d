package nodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/node/peer"
)

// Release 0.5 has no Report. It exchanges its replicas and its disk by two other services, whose messages
// fill the same Table.

const (
	outagesService05 peer.Service[outages05, outages05] = peer.Outages
	healthService05  peer.Service[health05, health05]   = peer.Health
)

// services05 are those of its services about which a verdict is asked.
var services05 = servicesOf([]uint8{peer.SQS})

// errWasStarting means that a node has lacked the service for reports only because it was starting.
var errWasStarting = errors.New("the node was starting")

// numbered05 orders the messages about replicas.
type numbered05 struct {
	process uint64 // release 0.5 draws a number for this alone; later releases send Report.Process
	number  uint64
}

// outages05 has epoch 0 for a replica that is out of service. Release 0.5 takes each entry for one.
type outages05 struct {
	numbered05
	groups map[raft.GroupID]log.Epoch
}

// Fields implements wire.Message.
func (o *outages05) Fields(f *wire.Fields) {
	wire.Fixed64(f, &o.process)
	wire.Fixed64(f, &o.number)
	f.Version(1)
	wire.Entries(f, &o.groups, func(id *raft.GroupID, epoch *log.Epoch) {
		wire.ID(f, &id.Topic)
		wire.Fixed32(f, &id.Partition)
		wire.Fixed32(f, epoch)
	})
}

type health05 struct {
	Condition nodestate.Condition `json:"condition,omitempty"`
	Slowest   time.Duration       `json:"slowest_ns,omitempty"`
	Fastest   time.Duration       `json:"fastest_ns,omitempty"`
}

// Fields implements wire.Message.
func (h *health05) Fields(f *wire.Fields) { f.JSON(h) }

func (r *Report) outages05() outages05 {
	o := outages05{numbered05{r.Process, r.Number}, map[raft.GroupID]log.Epoch{}}
	maps.Copy(o.groups, r.Replicas.NotLed)
	for id := range r.Replicas.OutOfService {
		o.groups[id] = 0
	}
	return o
}

// recordOutages05 stores the replicas of a node, unless a later message or a Report of that process is known.
func (r *row) recordOutages05(o outages05) {
	if was := r.last05; o.process == r.Process || o.process == was.process && o.number <= was.number {
		return
	}
	r.last05, r.Replicas = o.numbered05, Replicas{OutOfService: map[raft.GroupID]struct{}{}}
	for id := range o.groups {
		r.Replicas.OutOfService[id] = struct{}{}
	}
}

func (r *Reporter) serve05() {
	t, peers := r.table, r.config.Peers
	peer.Handle(peers, outagesService05, func(_ context.Context, from raft.NodeID, o outages05) (outages05, error) {
		t.changeRow(from, func(known *row) { known.recordOutages05(o) })
		return t.row(t.self).outages05(), nil
	})
	peer.Handle(peers, healthService05, func(_ context.Context, from raft.NodeID, h health05) (health05, error) {
		t.changeRow(from, func(known *row) { known.Disk, known.received = Disk(h), time.Now() })
		return health05(t.row(t.self).Disk), nil
	})
}

// exchange05 is the call of exchange for a node that lacks the service for reports. It returns a function
// that records the answers.
func (r *Reporter) exchange05(ctx context.Context, node raft.NodeID, own *Report) (func(*row), error) {
	process := r.table.links.Incarnation(node)
	outages := outages05{numbered05: r.table.row(node).last05}
	if known := r.table.present(node); known.Has != own.version || known.Services != services05 {
		var err error
		if outages, err = peer.Call(ctx, r.config.Peers, node, outagesService05, own.outages05()); err != nil {
			return nil, err
		}
		if outages.process == r.table.links.Incarnation(node) {
			return nil, errWasStarting
		}
	}
	health, err := peer.Call(ctx, r.config.Peers, node, healthService05, health05(own.Disk))
	if err == nil && process != r.table.links.Incarnation(node) {
		err = errWasStarting
	}
	return func(known *row) {
		known.recordOutages05(outages)
		known.version, known.Has, known.listed = version{Process: process}, own.version, version{}
		known.Stage, known.Services, known.Disk, known.received = Serving, services05, Disk(health), time.Now()
	}, err
}

// noService05 has the words by which release 0.5 recognises that a relayed call has found no service.
func noService05(service uint8, node raft.NodeID) error {
	return fmt.Errorf("no service %d on node %d", service, node)
}

// SetHears05 records which nodes a node of release 0.5 hears. It tells that only when it is asked about them.
func (t *Table) SetHears05(node raft.NodeID, nodes []raft.NodeID) {
	if t.Offers(node, peer.Report) {
		return
	}
	var hears []heard
	for _, other := range nodes {
		hears = append(hears, heard{node: other})
	}
	t.changeRow(node, func(known *row) { known.Hears = hears })
}
