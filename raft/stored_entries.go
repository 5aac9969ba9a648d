package raft

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// orderGrace is how long an append waits for the one that it has overtaken.
const orderGrace = 2 * time.Second

// errOvertaken refuses an append whose predecessor has not been stored. The leader then sends both again.
var errOvertaken = errors.New("the entries before these have not arrived")

// storedEntries announces the appends to a replica's log. The zero value is ready.
type storedEntries struct {
	last atomic.Uint64 // of the latest append since the replica was opened
	signal
}

func (s *storedEntries) set(last uint64) {
	s.last.Store(last)
	s.wake()
}

// awaitPrevious waits until this replica has stored the entry before an append that was sent ahead.
// Appends overtake each other, because small and large ones use different connections, and each has its
// own goroutine.
//
// Safety does not depend on this wait: the library refuses an append that does not fit its log.
func (t *groupTransport) awaitPrevious(ctx context.Context, index uint64) error {
	var timeout <-chan time.Time
	for {
		news := t.stored.news()
		if max(t.stored.last.Load(), t.lastIndex()) >= index {
			return nil
		}
		if timeout == nil {
			timeout = time.After(orderGrace)
		}
		select {
		case <-news:
		case <-timeout:
			return errOvertaken
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
