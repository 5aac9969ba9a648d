package controller

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/acl"
)

// callers lets one request of each user wait for the controller's turn. So a request waits for at
// most one of each other user, however many they send. The zero value is ready.
type callers struct {
	mu    sync.Mutex // guards lines, and their field requests
	lines map[acl.Principal]*line
}

// line has the requests of one user.
type line struct {
	first    chan struct{} // a semaphore
	requests int
}

// enter returns when a request is the first of its user. Call leave when it is decided. The error
// is ctx's. Requests that only brokers send wait for no client, not even for anonymous ones.
func (c *callers) enter(ctx context.Context, req inquiry) (leave func(), err error) {
	switch kmsg.Key(req.Key()) {
	case kmsg.AllocateProducerIDs, kmsg.BrokerRegistration, kmsg.AlterPartition:
		return func() {}, nil
	}
	l := c.count(req.by, 1)
	select {
	case l.first <- struct{}{}:
		return func() {
			<-l.first
			c.count(req.by, -1)
		}, nil
	case <-ctx.Done():
		c.count(req.by, -1)
		return nil, ctx.Err()
	}
}

// count changes the number of a user's requests, and returns its line.
func (c *callers) count(user acl.Principal, by int) *line {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lines == nil {
		c.lines = map[acl.Principal]*line{}
	}
	l := c.lines[user]
	if l == nil {
		l = &line{first: make(chan struct{}, 1)}
		c.lines[user] = l
	}
	if l.requests += by; l.requests == 0 {
		delete(c.lines, user)
	}
	return l
}
