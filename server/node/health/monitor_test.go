package health

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/protocol/rules/nodestate"
	"balsa/raft"
	"balsa/server/node/nodes"
	"balsa/server/node/nodes/nodestest"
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
			var all []testNode
			cluster, never := nodestest.New(3, 3), func() bool { return false }
			for id := range raft.NodeID(3) {
				links, logger := cluster.Start(id+1), slog.New(slog.DiscardHandler)
				table := nodes.NewTable(links, links, cluster.Image)
				reporter := nodes.NewReporter(nodes.Config{
					Table: table, Peers: links.Peers, Replicas: func() (none nodes.Replicas) { return none },
					LeadsAny: never, Now: time.Now, Logger: logger,
				})
				running.Go(func() { reporter.Run(ctx) })
				disk := vfs.Injected(vfs.NewMem())
				if err := disk.MkdirAll("/data/logs"); err != nil {
					t.Fatal(err)
				}
				disk.Inject(vfs.Delay(time.Millisecond, vfs.OpSync))
				m := New(Config{
					Logs: Watch(disk), Recheck: func() {},
					DamagedMetadata: func() bool {
						damaged, _ := disk.Exists("/data/damaged")
						return damaged
					},
					FS: disk, Dir: "/data", Required: []string{"logs"}, Full: never, Stalled: never, Damaged: never,
					Nodes: table, Exchange: reporter.Exchange, Withdraw: func(bool) {}, Logger: logger,
				})
				all = append(all, testNode{m, disk})
				running.Go(func() { m.Run(ctx) })
			}
			time.Sleep(10 * probeInterval)
			test(t, all)
		})
	})
}

// wantFirst checks what all nodes say of node 1.
func wantFirst(t *testing.T, nodes []testNode, want nodestate.Condition, withdrawn bool) {
	t.Helper()
	for i, n := range nodes {
		if got := n.config.Nodes.Disk(1, time.Now()); got != want {
			t.Errorf("node %d says %q, want %q", i+1, got, want)
		}
	}
	if nodes[0].config.Nodes.Withdrawn() != withdrawn {
		t.Errorf("withdrawn: %t", !withdrawn)
	}
}

func TestConditions(t *testing.T) {
	for want, fault := range map[nodestate.Condition]vfs.Injection{
		nodestate.Hung:       vfs.Delay(30*time.Second, vfs.OpSync),
		nodestate.Slow:       vfs.Delay(time.Second, vfs.OpSync),
		nodestate.Failing:    vfs.Fail(vfs.OpRead),
		nodestate.ReadOnly:   vfs.Fail(vfs.OpWrite).With(syscall.EROFS),
		nodestate.NoSpace:    vfs.Fail(vfs.OpWrite).With(syscall.ENOSPC),
		nodestate.Unreliable: vfs.Fail(vfs.OpOpen).With(syscall.EMFILE),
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
	withNodes(t, "damaged metadata has its own condition", func(t *testing.T, nodes []testNode) {
		must(t, nodes[0].disk.MkdirAll("/data/damaged"))
		time.Sleep(3 * probeInterval)
		wantFirst(t, nodes, nodestate.DamagedMetadata, false)
	})
	withNodes(t, "an outlier changes nothing", func(t *testing.T, nodes []testNode) {
		nodes[0].disk.Inject(vfs.Delay(4*time.Second, vfs.OpSync).Nth(1), vfs.Fail(vfs.OpWrite).Nth(2))
		for range 20 {
			time.Sleep(checkInterval)
			wantFirst(t, nodes, nodestate.Healthy, false)
		}
	})
	withNodes(t, "files that come back end the condition", func(t *testing.T, nodes []testNode) {
		must(t, nodes[0].disk.Rename("/data/logs", "/data/away"))
		time.Sleep(3 * probeInterval)
		wantFirst(t, nodes, nodestate.Lost, true)
		must(t, nodes[0].disk.Rename("/data/away", "/data/logs"))
		time.Sleep(3 * probeInterval)
		wantFirst(t, nodes, nodestate.Healthy, false)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyTheSameFileMayComeBack(t *testing.T) {
	dir, required := t.TempDir(), []string{"stable.db"}
	file, away := filepath.Join(dir, "stable.db"), filepath.Join(dir, "away")
	var ids identities
	must(t, errors.Join(os.WriteFile(file, nil, 0o600), ids.check(vfs.OS{}, dir, required, false)))
	must(t, errors.Join(os.Rename(file, away), os.WriteFile(file, nil, 0o600)))
	if err := ids.check(vfs.OS{}, dir, required, true); !errors.Is(err, errReplaced) {
		t.Errorf("a copy: %v", err)
	}
	must(t, errors.Join(os.Rename(away, file), ids.check(vfs.OS{}, dir, required, true)))
}

// A log meets each fault once. The condition lasts as long as the fault, without further traffic.
func TestFailedOperationsSetTheCondition(t *testing.T) {
	const dir = "/data/logs/a"
	for name, fault := range map[string]vfs.Injection{
		"no inodes":       vfs.Fail(vfs.OpOpen).On("*.tmp").With(syscall.ENOSPC),
		"a quota":         vfs.Fail(vfs.OpWrite).Under(dir).With(syscall.EDQUOT),
		"no permission":   vfs.Fail(vfs.OpOpen).Under(dir).With(syscall.EACCES),
		"a failing fsync": vfs.Fail(vfs.OpSync).Under(dir),
		"a stale handle":  vfs.Fail(vfs.OpRead).On("*.log").With(syscall.ESTALE),
	} {
		withNodes(t, name, func(t *testing.T, nodes []testNode) {
			must(t, nodes[0].disk.MkdirAll(dir))
			nodes[0].disk.Inject(fault)
			if f, err := nodes[0].config.Logs.OpenFile(dir+"/0.log", true); err == nil {
				_, _ = f.WriteAt([]byte{1}, 0)
				_, _ = f.ReadAt([]byte{0}, 0)
				_, _ = f.Sync(), f.Close()
			}
			for _, wait := range []time.Duration{5 * time.Second, time.Minute} {
				time.Sleep(wait)
				wantFirst(t, nodes, nodestate.Unreliable, false)
			}
			nodes[0].disk.Inject()
			time.Sleep(failureAge + 2*probeInterval)
			wantFirst(t, nodes, nodestate.Healthy, false)
		})
	}
}
