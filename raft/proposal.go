package raft

import (
	"context"
	"sync"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/histogram"
)

// Proposal is an entry that was proposed.
type Proposal struct {
	future hraft.Future
	done   chan struct{}
	err    error // set before done is closed
	size   int64
	began  time.Time
	// extensions are those of the entry. blankStale overwrites them if it refuses the entry, see
	// isRefused.
	extensions []byte
}

func failedProposal(err error) *Proposal {
	p := &Proposal{done: make(chan struct{}), err: err}
	close(p.done)
	return p
}

// Done returns a channel that is closed when the outcome is known. The payload's memory may be
// reused then.
func (p *Proposal) Done() <-chan struct{} { return p.done }

// Err returns the outcome. Call it only after Done is closed.
func (p *Proposal) Err() error { return p.err }

// Settled reports whether the outcome is known.
func (p *Proposal) Settled() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Failed reports whether the proposal has failed. The entry may have been written all the same, see
// ErrLeadershipLost and ErrClosed.
func (p *Proposal) Failed() bool { return p.Settled() && p.err != nil }

// Wait returns when the entry is committed and applied on this node, when it has failed, or when
// ctx ends. After ctx ended the entry may still be committed.
func (p *Proposal) Wait(ctx context.Context) error {
	select {
	case <-p.done:
		return p.err
	default:
	}
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// completer waits for the outcomes of a group's proposals, in order. Its goroutine exists only
// while proposals are in flight, so idle groups cost nothing.
type completer struct {
	mu      sync.Mutex
	queue   []*Proposal
	running bool
	release func(size int64)
	times   *histogram.Histogram // of successful proposals
	store   *entryStore          // nil in the metadata group
}

// add hands over p, whose future must be set. Outcomes are reported in the order of the calls.
func (c *completer) add(p *Proposal) {
	c.mu.Lock()
	c.queue = append(c.queue, p)
	start := !c.running
	c.running = true
	c.mu.Unlock()
	if start {
		go c.run()
	}
}

func (c *completer) run() {
	var taken []*Proposal
	for {
		c.mu.Lock()
		if len(c.queue) == 0 {
			c.running = false
			c.mu.Unlock()
			return
		}
		taken, c.queue = c.queue, taken[:0]
		c.mu.Unlock()
		for i, p := range taken {
			p.err = mapError(p.future.Error())
			if p.err == nil && isRefused(p.extensions) {
				p.err = ErrNotLeader
			}
			if p.err == nil {
				c.times.Observe(time.Since(p.began))
				if f, ok := p.future.(hraft.IndexFuture); ok && c.store != nil {
					c.store.checkDurable(f.Index())
				}
			}
			p.future = nil
			close(p.done)
			c.release(p.size)
			taken[i] = nil
		}
	}
}
