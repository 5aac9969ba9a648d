package raft

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// orderGrace is how long an append waits for its predecessor while the replica stores nothing.
	orderGrace = 2 * time.Second
	// mergedBytes is the size from which an append takes no further ones along.
	mergedBytes = 4 * requestBytes
)

// errOvertaken refuses an append whose predecessor has not been stored. The leader then sends both again.
var errOvertaken = errors.New("the entries before these have not arrived")

// arrivals is the follower's end of a pipeline. It has the appends that were sent ahead, until their
// predecessors are stored. Appends overtake each other, because small and large ones use different
// connections, and each has its own goroutine. The zero value is ready.
//
// Safety does not depend on the order: the library refuses an append that does not fit its log.
type arrivals struct {
	mu      sync.Mutex
	waiting []*arrival
}

type arrival struct {
	req *hraft.AppendEntriesRequest

	// answered is closed when an earlier append has taken this one along, and has set resp and err.
	answered chan struct{}
	resp     *hraft.AppendEntriesResponse
	err      error
}

// acceptInOrder is accept for an append that was sent ahead. It waits for the predecessor. The appends that
// have arrived meanwhile are stored together, so that they need only one fsync.
func (g *Group) acceptInOrder(ctx context.Context, req *hraft.AppendEntriesRequest,
) (*hraft.AppendEntriesResponse, error) {
	a, all := &arrival{req: req, answered: make(chan struct{})}, &g.trans.arrivals
	all.add(a)
	err := g.trans.awaitPrevious(ctx, a)
	if takenAlong := !all.remove(a); takenAlong {
		<-a.answered // even if ctx has ended: the entries are in the memory of this request
		return a.resp, a.err
	}
	if err != nil {
		return nil, err
	}
	merged, later := all.merge(req)
	resp, err := g.accept(merged)
	for _, l := range later {
		l.resp, l.err = resp, err
		close(l.answered)
	}
	return resp, err
}

// awaitPrevious waits until this replica has stored the entry before an append, or the append is answered.
func (t *groupTransport) awaitPrevious(ctx context.Context, a *arrival) error {
	for {
		news, last := t.stored.news(), t.stored.last.Load()
		if r := t.started.Load(); r != nil {
			last = max(last, r.LastIndex())
		}
		if last >= a.req.PrevLogEntry {
			return nil
		}
		select {
		case <-news:
		case <-a.answered:
			return nil
		case <-time.After(orderGrace):
			return errOvertaken
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s *arrivals) add(a *arrival) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, a)
}

// remove returns false if merge has removed the append already.
func (s *arrivals) remove(a *arrival) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.waiting, a)
	if i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	}
	return i >= 0
}

// merge removes the appends of the same leader that continue a request. It returns them, and one request
// with the entries of all.
func (s *arrivals) merge(first *hraft.AppendEntriesRequest) (_ *hraft.AppendEntriesRequest, later []*arrival) {
	s.mu.Lock()
	defer s.mu.Unlock()
	req := *first
	for bytes := dataBytes(req.Entries); len(req.Entries) > 0 && bytes < mergedBytes; {
		last := req.Entries[len(req.Entries)-1]
		i := slices.IndexFunc(s.waiting, func(a *arrival) bool {
			return a.req.Term == req.Term && a.req.PrevLogEntry == last.Index && a.req.PrevLogTerm == last.Term
		})
		if i < 0 {
			break
		}
		next := s.waiting[i]
		s.waiting, later = slices.Delete(s.waiting, i, i+1), append(later, next)
		req.Entries = append(req.Entries, next.req.Entries...)
		req.LeaderCommitIndex = max(req.LeaderCommitIndex, next.req.LeaderCommitIndex)
		bytes += dataBytes(next.req.Entries)
	}
	return &req, later
}
