package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/batch"
	"balsa/raft/internal/link"
)

func TestFollowerThatCommitsNeedDoesNotWaitLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newShipping(t)
		g := s.nodes[1].group(0)
		s.delay[3].Store(-1)
		s.commit()
		g.trans.mu.Lock()
		g.trans.followers[3].catchUp.done = false
		g.trans.mu.Unlock()
		if got := g.trans.windowTimeout(3, g.raft.CurrentTerm(), link.SmallFrame); got != catchUpWait {
			t.Errorf("beside a healthy follower it waits for %v", got)
		}
		s.delay[2].Store(-1)
		g.raft.Barrier(0)
		time.Sleep(catchUpWait)
		if got := g.trans.windowTimeout(3, g.raft.CurrentTerm(), link.SmallFrame); got != liveWait {
			t.Errorf("beside a silent follower it waits for %v", got)
		}
	})
}

func TestWindowIsUsedOnlyBesideQuietPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newShipping(t)
		g := s.nodes[1].group(0)
		check := func(what string, want time.Duration) {
			t.Helper()
			if got := g.trans.windowTimeout(2, g.raft.CurrentTerm(), link.SmallFrame); got != want {
				t.Errorf("%s: a large append may wait for %v, want %v", what, got, want)
			}
		}
		s.commit()
		check("after a small append", liveWait)
		time.Sleep(2 * quietFor)
		check("after a pause", 0)
		g.Propose(batch.KindData, batch.Build([][]byte{make([]byte, bulkAppend)}, 1))
		s.commitFor(1)
		check("after small appends to a partition that is written in bulk", 0)
		s.nodes[1].quiet.observer()(1)
		check("after a small append to another partition", liveWait)
	})
}
