package raft

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/vfs"
	"balsa/raft/internal/library"
)

// mostFailures is more failures than a brake lets pass in a second.
const mostFailures = 300

// failureCounter is a log handler that counts the failures of the library. It slows a busy loop
// down after mostFailures, because time would not pass otherwise.
type failureCounter struct{ atomic.Int64 }

func (c *failureCounter) Enabled(context.Context, slog.Level) bool { return true }
func (c *failureCounter) WithAttrs([]slog.Attr) slog.Handler       { return c }
func (c *failureCounter) WithGroup(string) slog.Handler            { return c }

func (c *failureCounter) Handle(_ context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, "raft: error: failed to") && c.Add(1) > mostFailures {
		time.Sleep(time.Second)
	}
	return nil
}

// checkSecond fails unless the library repeats a failure at a moderate rate for a second.
func (c *failureCounter) checkSecond(t *testing.T) {
	t.Helper()
	time.Sleep(time.Second)
	if n := c.Load(); n <= freeFailures || n > mostFailures {
		t.Errorf("%d failures in a second, want %d to %d", n, freeFailures+1, mostFailures)
	}
}

// stuckTransfer is a leadership transfer to a node that is cut off and lacks many entries.
type stuckTransfer struct {
	*testCluster
	from, to *testNode
	disk     *vfs.Fault // of the leader
	failures failureCounter
}

func newStuckTransfer(t *testing.T) *stuckTransfer {
	t.Helper()
	c, faults := newBubbleCluster(t, 3, everyAppend, Timing{})
	s := &stuckTransfer{testCluster: c}
	c.stop()
	c.logs = &s.failures
	for _, n := range c.nodes {
		n.listener = c.pipes.listen(n.id)
		n.start()
	}
	c.write("a", 1)
	s.from, s.to = c.leader(), c.follower()
	s.disk = faults[s.from.id-1]
	c.pipes.isolate(s.to.id, true)
	synctest.Wait()
	for range 2200 + mostAppendEntries { // one append leaves more than the log has headers in memory
		if err := s.from.group.raft.Barrier(0).Error(); err != nil {
			t.Fatal(err)
		}
	}
	g := s.from.group
	go func() { _ = g.TransferLeadership(t.Context(), s.to.id) }()
	synctest.Wait()
	s.failures.Store(0)
	return s
}

func TestCloseDuringTransferIsNoBusyLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStuckTransfer(t)
		defer s.stop()
		g := s.from.group
		answer := make(chan hraft.RPCResponse) // the library's main goroutine waits until it is read
		g.trans.requests <- hraft.RPC{Command: &hraft.RequestPreVoteRequest{RPCHeader: rpcHeader(s.to.id)}, RespChan: answer}
		synctest.Wait()
		go func() { _ = g.Close() }()
		s.failures.checkSecond(t)
		<-answer
		<-g.stopped
	})
}

func TestCloseDoesNotBrake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		c.write("a", 1)
		g := c.leader().group
		c.pipes.isolate(c.follower().id, true)
		c.write("b", 1)
		began := time.Now()
		if err := g.Close(); err != nil || time.Since(began) >= brakePause {
			t.Errorf("Close took %v: %v", time.Since(began), err)
		}
	})
}

func TestUnreadableEntryDuringTransferIsNoBusyLoop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newStuckTransfer(t)
		defer s.stop()
		had := s.to.plog.LastIndex()
		// The append that waits for the link succeeds. The entries after it cannot be read.
		s.disk.SetRule(func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpRead && s.to.plog.LastIndex() > had {
				return vfs.Verdict{Err: syscall.EIO}
			}
			return vfs.Verdict{}
		})
		s.pipes.isolate(s.to.id, false)
		for s.failures.Load() == 0 && s.from.group.leads() {
			time.Sleep(time.Millisecond)
		}
		s.failures.checkSecond(t)
		s.disk.SetRule(nil)
	})
}

func TestMissingSnapshotsAreBraked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, Timing{})
		defer c.stop()
		snaps := *library.Field[hraft.SnapshotStore](c.leader().group.raft, "snapshots")
		for name, call := range map[string]func(){
			"List": func() { _, _ = snaps.List() },
			"Open": func() { _, _, _ = snaps.Open("missing") },
		} {
			began := time.Now()
			for range mostFailures {
				call()
			}
			if took := time.Since(began); took < time.Second {
				t.Errorf("%d calls of %s took %v", mostFailures, name, took)
			}
		}
	})
}
