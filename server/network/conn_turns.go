package network

import (
	"context"
	"sync/atomic"
	"time"
)

// A connection with a backlog of small requests never waits for its socket. A hundred of them keep
// all processors busy, and Go then looks for the bytes of other connections only every 10 ms. So
// such connections take turns, one for each two processors of the node. Other connections need no
// turn.
const (
	// backlogAfter is how many small requests in a row make a backlog. A row ends when the socket has
	// no more bytes.
	backlogAfter = 64
	// turnRequests is how many requests a connection starts in one turn.
	turnRequests = 16
	// turnTime ends a turn, so that a request that waits holds up no other connection.
	turnTime = time.Millisecond
	// crowd is the number of waiting connections from which on turns are followed by as much rest.
	crowd = 8
)

// backlogTurns are the turns of all connections of a Listener. Safe for concurrent use.
type backlogTurns struct {
	taken   chan struct{} // holds a token for each turn that runs or rests
	waiting atomic.Int64  // connections
	worked  atomic.Int64  // time of the turns since the last rest, in ns
}

// take waits for a turn. It returns false if ctx ends first.
func (b *backlogTurns) take(ctx context.Context) bool {
	b.waiting.Add(1)
	defer b.waiting.Add(-1)
	select {
	case b.taken <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// giveBack ends a turn that took some time. Short turns add up to one rest, because timers are not
// exact.
func (b *backlogTurns) giveBack(took time.Duration) {
	if b.waiting.Load() < crowd || b.worked.Add(int64(took)) < int64(turnTime) {
		<-b.taken
		return
	}
	time.AfterFunc(time.Duration(b.worked.Swap(0)), func() { <-b.taken })
}

// backlog is the state of a connection's turns. The reading goroutine owns it.
type backlog struct {
	row  int   // small requests since the socket was empty
	turn *turn // nil: it is not the connection's turn
}

// turn is the turn of one connection.
type turn struct {
	began    time.Time
	timer    *time.Timer // gives the token back after turnTime
	over     atomic.Bool // the timer has fired
	requests int
	// handedOn is set if the writing goroutine has the work of a request, as for all but Produce.
	handedOn bool
}

// read notes that a read of the socket returned n bytes, with room for more or not.
func (b *backlog) read(n, room int) {
	if n < room {
		b.row = 0
	}
}

// takeTurn waits for a turn before a request of size bytes, if the connection has a backlog. It does
// not wait while the connection drains.
func (c *conn) takeTurn(size int) {
	b := &c.backlog
	if b.row++; size > freeRequest {
		b.row = 0
	}
	if b.turn != nil && (b.turn.requests >= turnRequests || b.turn.over.Load()) {
		c.endTurn()
	}
	if b.row <= backlogAfter || b.turn != nil {
		return
	}
	if !c.listener.turns.take(c.waiting) {
		return
	}
	t := &turn{began: time.Now()}
	t.timer = time.AfterFunc(turnTime, func() {
		c.listener.turns.giveBack(turnTime)
		t.over.Store(true)
		c.signalFreed()
	})
	b.turn = t
}

// countInTurn counts a request that goes to the writing goroutine next. If it has to wait for room
// there, the turn ends.
func (c *conn) countInTurn(produces bool) {
	t := c.backlog.turn
	if t == nil {
		return
	}
	t.requests++
	t.handedOn = t.handedOn || !produces
	if len(c.pending) == cap(c.pending) {
		c.endTurn()
	}
}

// endTurn ends the connection's turn, if it has one, when the work of its requests is done.
func (c *conn) endTurn() {
	t := c.backlog.turn
	if t == nil {
		return
	}
	c.backlog.turn = nil
	for t.handedOn && len(c.pending) > 0 && !t.over.Load() {
		<-c.freed
	}
	if t.timer.Stop() {
		c.listener.turns.giveBack(time.Since(t.began))
	}
}
