package raft

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/vfs"
	"balsa/raft/internal/library"
)

// leaderOfALongLog returns a leader that has to read its oldest entry from the disk, and that disk.
func leaderOfALongLog(t *testing.T) (*Group, *vfs.Fault) {
	t.Helper()
	c, disks := newBubbleCluster(t, 1, everyAppend, Timing{})
	t.Cleanup(c.stop)
	g := c.leader().group
	for range 3000 { // more than the log has headers in memory
		if err := g.raft.Barrier(0).Error(); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Wait()
	return g, disks[0]
}

func TestCloseWaitsForTheLibrarysRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, disk := leaderOfALongLog(t)
		var began atomic.Bool
		resume, closed := make(chan struct{}), make(chan error, 1)
		disk.SetRule(func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpRead && !began.Swap(true) {
				<-resume
			}
			return vfs.Verdict{}
		})
		logs := *library.Field[hraft.LogStore](g.raft, "logs")
		go func() { _ = logs.GetLog(1, new(hraft.Log)) }() // as the gauge does, in the metadata group
		synctest.Wait()
		if !began.Swap(true) {
			t.Fatal("the oldest entry is not read from the disk")
		}
		go func() { closed <- g.Close() }()
		time.Sleep(time.Second)
		if len(closed) > 0 {
			t.Error("Close returned while the library was reading the log")
		}
		close(resume)
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}

func TestLibraryCannotReadAfterClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, disk := leaderOfALongLog(t)
		if err := g.Close(); err != nil {
			t.Fatal(err)
		}
		disk.Reset(nil)
		logs := *library.Field[hraft.LogStore](g.raft, "logs")
		err := logs.GetLog(1, new(hraft.Log))
		if reads := disk.Count(vfs.OpRead).Ops; err == nil || reads > 0 {
			t.Errorf("GetLog read the disk %d times and returned %v, want no read and an error", reads, err)
		}
	})
}
