package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"
)

// noticeCommit tells a follower of the metadata group as soon as the entries of a request that it has
// acknowledged are committed. The library would wait for metadataCommit, but a client's change waits for
// all brokers. A notice that is left out or lost only delays the follower until then.
func (t *groupTransport) noticeCommit(s *session, n NodeID, req *hraft.AppendEntriesRequest) {
	last := req.Entries[len(req.Entries)-1]
	notice := &hraft.AppendEntriesRequest{
		Term: req.Term, PrevLogEntry: last.Index, PrevLogTerm: last.Term, LeaderCommitIndex: last.Index,
	}
	t.mu.Lock()
	f := t.follower(n)
	t.mu.Unlock()
	if req.LeaderCommitIndex >= last.Index || f.noticing.Swap(true) {
		return
	}
	go func() {
		defer f.noticing.Store(false)
		// The term is checked after the commit index: a later leader may have replaced the entry.
		if t.awaitCommit(notice.PrevLogEntry) && t.leadsIn(notice.Term) {
			_, _ = t.sendAlone(s, n, notice)
		}
	}()
}

// awaitCommit reports whether an entry of the metadata group is committed within metadataCommit.
func (t *groupTransport) awaitCommit(index uint64) bool {
	timeout := time.NewTimer(metadataCommit)
	defer timeout.Stop()
	for {
		news := t.committed.news()
		if r := t.started.Load(); r != nil && r.CommitIndex() >= index {
			return true
		}
		select {
		case <-news:
		case <-timeout.C:
			return false
		case <-t.ctx.Done():
			return false
		}
	}
}
