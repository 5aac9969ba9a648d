package nodes

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"balsa/log"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/node/peer"
)

// node05 is a node of release 0.5, with what it was last told.
type node05 struct {
	peers   *peer.Peers
	outages atomic.Pointer[outages05]
	health  atomic.Pointer[health05]
}

func (w *world) start05(id raft.NodeID) *node05 {
	n := &node05{peers: w.Start(id).Peers}
	peer.Handle(n.peers, outagesService05, func(_ context.Context, _ raft.NodeID, o outages05) (outages05, error) {
		n.outages.Store(&o)
		return outages05{numbered05{77, 1}, map[raft.GroupID]log.Epoch{group: 0}}, nil
	})
	peer.Handle(n.peers, healthService05, func(_ context.Context, _ raft.NodeID, h health05) (health05, error) {
		n.health.Store(&h)
		return health05{Slowest: time.Millisecond}, nil
	})
	return n
}

func TestRelease05FillsTheSameTable(t *testing.T) {
	inWorld(t, 2, 2, func(w *world) {
		old, n := w.start05(2), w.start(1, 0)
		time.Sleep(tickInterval / 2)
		w.check(n.OutOfService(2, group) && n.Serves(2, peer.SQS) && !n.Offers(2, peer.Report), "its answers")

		n.takeOut(group)
		n.SetDisk(Disk{Condition: nodestate.Full})
		time.Sleep(tickInterval)
		_, told := old.outages.Load().groups[group]
		w.check(told && old.health.Load().Condition == nodestate.Full, "it was not told")

		none := outages05{numbered05: numbered05{77, 2}}
		outages, err := peer.Call(w.t.Context(), old.peers, 1, outagesService05, none)
		w.check(err == nil && len(outages.groups) == 1 && !n.OutOfService(2, group), "its call about replicas")
		health, err := peer.Call(w.t.Context(), old.peers, 1, healthService05, health05{Condition: nodestate.Slow})
		w.check(err == nil && health.Condition == nodestate.Full, "the answer about the disk")
		w.check(n.Disk(2, time.Now()) == nodestate.Slow, "its call about the disk")
		n.takeOut()
		time.Sleep(tickInterval)
		w.check(!n.OutOfService(2, group), "an answer with a lower number has counted")
	})
}

func TestClockOfRelease05IsNotCounted(t *testing.T) {
	inWorld(t, 3, 3, func(w *world) {
		w.Start(2)
		w.Start(3)
		w.start(1, month)
		w.expectClocks(time.Minute, "n") // the others are starting
		w.start05(2)
		w.start05(3)
		w.expectClocks(time.Hour, "y")
		w.start(2, 0)
		w.expectClocks(2*tickInterval, "nn")
		w.start(3, 0)
		w.expectClocks(2*tickInterval, "nyy")
	})
}

// A node may offer its services between the call for its report and the calls for release 0.5.
func TestStartingNodeIsNotTakenForRelease05(t *testing.T) {
	inWorld(t, 2, 2, func(w *world) {
		starting := w.Start(2)
		(&Reporter{config: Config{Peers: starting.Peers}, table: NewTable(starting, starting, w.Image)}).serve05()
		w.start(1, month)
		w.expectClocks(time.Minute, "n")
	})
}
