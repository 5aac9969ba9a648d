package health

import (
	"context"
	"log/slog"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/rules/nodestate"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/peer/peertest"
)

type testNode struct {
	*Monitor
	disk *vfs.Fault
}

// withNodes runs a test in a bubble, with the monitors of nodes 1 to 3.
func withNodes(t *testing.T, name string, test func(*testing.T, []testNode)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var network peertest.Network
			var nodes []testNode
			ids, never := func() []raft.NodeID { return []raft.NodeID{1, 2, 3} }, func() bool { return false }
			for _, id := range ids() {
				disk := vfs.Injected(vfs.NewMem())
				if err := disk.MkdirAll("/data/logs"); err != nil {
					t.Fatal(err)
				}
				disk.Inject(vfs.Delay(time.Millisecond, vfs.OpSync))
				m := New(Config{
					FS: disk, Dir: "/data", Required: []string{"logs"}, Full: never, Stalled: never, Damaged: never,
					Peers: network.Node(id), Brokers: ids, Voters: ids, Withdraw: func(bool) {},
					Logger: slog.New(slog.DiscardHandler),
				})
				nodes = append(nodes, testNode{m, disk})
				running.Go(func() { m.Run(ctx) })
			}
			time.Sleep(10 * probeInterval)
			test(t, nodes)
		})
	})
}

// wantFirst checks what all nodes say of node 1.
func wantFirst(t *testing.T, nodes []testNode, want nodestate.Condition, withdrawn bool) {
	t.Helper()
	for i, n := range nodes {
		if got := n.Of(1); got != want {
			t.Errorf("node %d says %q, want %q", i+1, got, want)
		}
	}
	if nodes[0].Withdrawn() != withdrawn {
		t.Errorf("withdrawn: %t", !withdrawn)
	}
}

func TestConditions(t *testing.T) {
	for want, fault := range map[nodestate.Condition]vfs.Injection{
		nodestate.Hung:     vfs.Delay(30*time.Second, vfs.OpSync),
		nodestate.Slow:     vfs.Delay(time.Second, vfs.OpSync),
		nodestate.Failing:  vfs.Fail(vfs.OpRead),
		nodestate.ReadOnly: vfs.Fail(vfs.OpWrite).With(syscall.EROFS),
		nodestate.NoSpace:  vfs.Fail(vfs.OpWrite).With(syscall.ENOSPC),
		nodestate.Healthy:  vfs.Fail(vfs.OpWrite).With(syscall.EMFILE),
	} {
		withNodes(t, "one disk "+want.Predicate(), func(t *testing.T, nodes []testNode) {
			nodes[0].disk.Inject(fault)
			time.Sleep(8 * time.Second)
			wantFirst(t, nodes, want, want.Broken())
			nodes[0].disk.Inject()
			time.Sleep(30 * time.Second)
			wantFirst(t, nodes, nodestate.Healthy, false)
		})
		withNodes(t, "each disk "+want.Predicate(), func(t *testing.T, nodes []testNode) {
			for _, n := range nodes {
				n.disk.Inject(fault)
			}
			if time.Sleep(20 * time.Second); want == nodestate.Slow {
				want = nodestate.Healthy
			}
			wantFirst(t, nodes, want, false)
		})
	}
}

func TestSingleFaults(t *testing.T) {
	withNodes(t, "an outlier changes nothing", func(t *testing.T, nodes []testNode) {
		nodes[0].disk.Inject(vfs.Delay(4*time.Second, vfs.OpSync).Nth(1), vfs.Fail(vfs.OpWrite).Nth(2))
		for range 20 {
			time.Sleep(checkInterval)
			wantFirst(t, nodes, nodestate.Healthy, false)
		}
	})
	withNodes(t, "lost files stay lost", func(t *testing.T, nodes []testNode) {
		for _, change := range []func(string) error{nodes[0].disk.RemoveAll, nodes[0].disk.MkdirAll} {
			if err := change("/data/logs"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * probeInterval)
			wantFirst(t, nodes, nodestate.Lost, true)
		}
	})
}
