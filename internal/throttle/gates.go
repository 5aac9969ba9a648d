package throttle

import (
	"context"
	"sync"
)

// Gates lets only some calls of each user go on at a time. In front of a shared queue, that leaves
// slots in it for other users, however many calls one of them makes. The zero value is ready. Safe
// for concurrent use.
type Gates[K comparable] struct {
	mu    sync.Mutex // guards gates, and their field calls
	gates map[K]*gate
}

// gate has the calls of one user.
type gate struct {
	inside chan struct{} // a semaphore
	calls  int           // inside or waiting
}

// Enter returns when fewer than width calls of the user are inside. All calls must have the same
// width. Call leave afterwards. The error is ctx's.
func (g *Gates[K]) Enter(ctx context.Context, user K, width int) (leave func(), err error) {
	inside := g.count(user, width, 1)
	select {
	case inside <- struct{}{}:
		return func() {
			<-inside
			g.count(user, width, -1)
		}, nil
	case <-ctx.Done():
		g.count(user, width, -1)
		return nil, ctx.Err()
	}
}

// count changes the number of a user's calls, and returns its semaphore.
func (g *Gates[K]) count(user K, width, by int) chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.gates == nil {
		g.gates = map[K]*gate{}
	}
	own := g.gates[user]
	if own == nil {
		own = &gate{inside: make(chan struct{}, width)}
		g.gates[user] = own
	}
	if own.calls += by; own.calls == 0 {
		delete(g.gates, user)
	}
	return own.inside
}
