package leadership

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/peer"
	"balsa/server/peer/peertest"
)

func TestOutagesSpreadAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bad := raft.GroupID{Topic: [16]byte{1}, Partition: 2}
		var broken atomic.Bool
		b := newOutages(2, func() []raft.GroupID { return nil })
		var network peertest.Network
		peer.Handle(network.Node(2), outagesService, b.serve)
		start := func(own func() []raft.GroupID) (*Outages, context.CancelFunc) {
			a := newOutages(1, own)
			ctx, cancel := context.WithCancel(context.Background())
			go a.run(ctx, func() []raft.NodeID { return []raft.NodeID{1, 2} }, network.Node(1))
			return a, cancel
		}
		a, stop := start(func() []raft.GroupID {
			if broken.Load() {
				return []raft.GroupID{bad}
			}
			return nil
		})
		time.Sleep(outagesInterval / 2)
		if b.Has(1, bad) {
			t.Error("out of service before it is")
		}
		broken.Store(true)
		time.Sleep(outagesInterval)
		if !a.Has(1, bad) || !b.Has(1, bad) || b.Has(2, bad) {
			t.Errorf("known to itself %v, to the other %v", a.Has(1, bad), b.Has(1, bad))
		}
		stop()
		_, stop = start(func() []raft.GroupID { return nil }) // the broker restarts with its replica repaired
		time.Sleep(outagesInterval / 2)
		if b.Has(1, bad) {
			t.Error("still out of service after the restart")
		}
		stop()
	})
}

// A broker that could not be reached gets the report as soon as it answers.
func TestOutagesReachWhoWasAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bad := raft.GroupID{Topic: [16]byte{1}, Partition: 2}
		var away atomic.Bool
		away.Store(true)
		b := newOutages(2, func() []raft.GroupID { return nil })
		a := newOutages(1, func() []raft.GroupID { return []raft.GroupID{bad} })
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		network := peertest.Network{Fault: func(context.Context, raft.NodeID, raft.NodeID, uint8) error {
			if away.Load() {
				return raft.ErrUnreachable
			}
			return nil
		}}
		peer.Handle(network.Node(2), outagesService, b.serve)
		go a.run(ctx, func() []raft.NodeID { return []raft.NodeID{1, 2} }, network.Node(1))
		time.Sleep(outagesInterval / 2)
		away.Store(false)
		time.Sleep(outagesInterval)
		if !b.Has(1, bad) {
			t.Error("the broker that was away does not know yet")
		}
	})
}

// A broker's response and its next report may be read in the wrong order. The later report must
// win.
func TestOutagesAnswerThatIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bad := raft.GroupID{Topic: [16]byte{1}, Partition: 2}
		var broken atomic.Bool
		broken.Store(true)
		nodes := map[raft.NodeID]*Outages{}
		nodes[1] = newOutages(1, func() []raft.GroupID { return nil })
		nodes[2] = newOutages(2, func() []raft.GroupID {
			if broken.Load() {
				return []raft.GroupID{bad}
			}
			return nil
		})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var network peertest.Network
		peers := map[raft.NodeID]*peer.Peers{1: network.Node(1), 2: network.Node(2)}
		run := func(from raft.NodeID, late time.Duration) { // late delays the answers of the other broker
			other := 3 - from
			peer.Handle(peers[other], outagesService, func(ctx context.Context, from raft.NodeID, r outageReport) (outageReport, error) {
				answer, err := nodes[other].serve(ctx, from, r)
				time.Sleep(late)
				return answer, err
			})
			go nodes[from].run(ctx, func() []raft.NodeID { return []raft.NodeID{1, 2} }, peers[from])
		}
		run(2, 0)
		time.Sleep(outagesInterval / 2)
		run(1, 3*outagesInterval) // its outage is reported, and its end is reported before the first response is read
		time.Sleep(outagesInterval / 4)
		broken.Store(false)
		time.Sleep(10 * outagesInterval)
		if nodes[1].Has(2, bad) {
			t.Error("still out of service when it is not any more")
		}
	})
}

// A broker that has just started gets the reports of the others. It may also have received a report
// in an earlier incarnation.
func TestOutagesReachWhoIsKnownLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bad := raft.GroupID{Topic: [16]byte{1}, Partition: 2}
		former := newOutages(1, nil)
		r, _ := former.report(map[raft.GroupID]log.Epoch{bad: 0})
		b := newOutages(2, func() []raft.GroupID { return nil })
		if _, err := b.serve(t.Context(), 1, r); err != nil || !b.Has(1, bad) {
			t.Fatal(err)
		}
		var known atomic.Bool
		a := newOutages(1, func() []raft.GroupID { return nil })
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		calls := 0
		var network peertest.Network
		peer.Handle(network.Node(2), outagesService, func(ctx context.Context, from raft.NodeID, r outageReport) (outageReport, error) {
			calls++
			return b.serve(ctx, from, r)
		})
		go a.run(ctx, func() []raft.NodeID {
			if known.Load() {
				return []raft.NodeID{1, 2}
			}
			return nil
		}, network.Node(1))
		time.Sleep(3 * outagesInterval)
		known.Store(true)
		time.Sleep(10 * outagesInterval)
		if b.Has(1, bad) {
			t.Error("still out of service after the restart")
		}
		if calls != 1 {
			t.Errorf("told %d times, want once", calls)
		}
	})
}
