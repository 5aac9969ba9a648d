package amqp

import (
	"time"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

// The limits of one connection, in bytes.
const (
	// freeBytes need no room in the node's limits. So small messages flow while other clients use
	// all of it.
	freeBytes = 16 << 10
	// maxQueued and maxSending slow a publisher down: at either limit, the reader waits.
	maxQueued  = 1 << 20
	maxSending = 4 << 20
	// maxReserved bounds unfinished messages and open transactions. Waiting would not free them.
	maxReserved = 4 * routing.MaxMessageBytes
)

// Estimates of memory, in bytes.
const (
	channelBytes  = 1 << 10
	consumerBytes = 1 << 10
	sessionBytes  = 2 << 10 // here and at the leader
	unackedBytes  = 192
	commandBytes  = 512
	decodedRatio  = 16 // of a method or the properties to their frame, at worst
)

// A connection that needs room in a limit of the node tries again after roomPause, for roomTimeout.
const (
	roomPause   = 50 * time.Millisecond
	roomTimeout = time.Minute
)

// memory counts the bytes that a connection holds.
type memory struct {
	reserved int // for commands, from their first frame until they have run
	queued   int // the part of reserved that waits in channels
	sending  int // messages in outboxes, once for each queue
	counted  int // the part of output.unsent that is in Server.outbound

	reservedSince time.Time // since when reserved is large and has hardly fallen; zero: it is small
}

// reserve takes memory for a command. It waits for room, also in the output. Only the reader calls it.
func (c *conn) reserve(bytes int) *amqp.Error {
	for waited := time.Duration(0); ; waited += roomPause {
		if ok, err := c.tryReserve(bytes); ok || err != nil {
			return err
		}
		c.server.evictStalled()
		hopeless := c.server.inbound.NeverFits(c.user, int64(bytes))
		if hopeless || waited >= roomTimeout || !timers.Sleep(c.alive, roomPause) {
			if err := c.server.inbound.Check(c.user, int64(bytes)); err != nil {
				return amqp.Errorf(amqp.ResourceError, "%v", err)
			}
		}
	}
}

func (c *conn) tryReserve(bytes int) (bool, *amqp.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fits := func() bool { return c.reserved+bytes <= freeBytes || c.server.inbound.Fits(c.user, int64(bytes)) }
	for !c.closing && (c.queued >= maxQueued || c.queued+c.sending > 0 && !fits() || !c.hasOutputRoom(0)) {
		c.progress.Wait()
	}
	if c.reserved+bytes > maxReserved {
		return false, amqp.Errorf(amqp.ResourceError,
			"unfinished messages and transactions of this connection need more than %d bytes", maxReserved)
	}
	if !fits() {
		return false, nil
	}
	c.countReserved(bytes)
	return true, nil
}

// countReserved changes c.reserved. The caller holds c.mu.
func (c *conn) countReserved(bytes int) {
	if c.reserved += bytes; c.reserved <= freeBytes || bytes < -freeBytes {
		c.reservedSince = time.Time{}
	}
	if c.reserved > freeBytes && c.reservedSince.IsZero() {
		c.reservedSince = time.Now()
	}
	c.server.inbound.Add(c.user, int64(bytes))
}

// stallTime is how long a connection may hold memory without progress while others wait for it.
const stallTime = 20 * time.Second

// evictStalled closes connections that do not finish their messages, if their user is short of that
// memory.
func (s *Server) evictStalled() {
	now := time.Now()
	s.mu.Lock()
	due := now.Sub(s.evicted) >= time.Second
	if due {
		s.evicted = now
	}
	s.mu.Unlock()
	if !due {
		return
	}
	for _, c := range s.allConns() {
		c.mu.Lock()
		stalls := c.queued+c.sending == 0 && !c.reservedSince.IsZero() && now.Sub(c.reservedSince) > stallTime
		if stalls && !s.inbound.Fits(c.user, routing.MaxMessageBytes+maxQueued) {
			c.failLocked(amqp.Errorf(amqp.ResourceError,
				"this connection has made no progress for %v, and others need its memory", stallTime), 0)
		}
		c.mu.Unlock()
	}
}

// beginSending waits until the connection may hand another message to an outbox. The caller holds
// c.mu.
func (c *conn) beginSending(bytes int) {
	for !c.canSend(c.sending, bytes) {
		c.progress.Wait()
	}
	c.sending += bytes
	c.server.inbound.Add(c.user, int64(bytes))
}

// canSend says whether a message may follow some bytes that are being sent.
func (c *conn) canSend(sending, bytes int) bool {
	return sending <= freeBytes || sending < maxSending && c.server.inbound.Fits(c.user, int64(sending-c.sending+bytes))
}

// endSending is the end of beginSending. The caller holds c.mu.
func (c *conn) endSending(bytes int) {
	c.sending -= bytes
	c.server.inbound.Add(c.user, -int64(bytes))
	c.progress.Broadcast()
}

// countOutput changes the number of unsent bytes. The caller holds c.mu.
func (c *conn) countOutput(bytes int) {
	c.output.unsent += bytes
	if counted := c.output.unsent / freeBytes * freeBytes; counted != c.counted {
		c.server.outbound.Add(c.user, int64(counted-c.counted))
		c.counted = counted
	}
}

// hasOutputRoom says whether the output may grow by a message of some size. The caller holds c.mu.
func (c *conn) hasOutputRoom(bytes int) bool {
	return c.output.unsent < maxOutput/2 &&
		(c.output.unsent+bytes <= freeBytes || c.server.outbound.Check(c.user, int64(bytes)+1) == nil)
}

// refuseOversized returns an error if hasOutputRoom can never be true for a size.
func (c *conn) refuseOversized(bytes int) *amqp.Error {
	if limit, n := c.server.outbound, int64(bytes)+1; limit.NeverFits(c.user, n) {
		return amqp.Errorf(amqp.ResourceError, "the next message is too large: %v", limit.Check(c.user, n))
	}
	return nil
}

// take takes memory for a channel, a consumer or unacknowledged messages.
func (c *conn) take(bytes int) *amqp.Error {
	if err := c.server.channels.Take(c.user, int64(bytes)); err != nil {
		return amqp.Errorf(amqp.ResourceError, "%v", err)
	}
	return nil
}

func (c *conn) free(bytes int) { c.server.channels.Add(c.user, -int64(bytes)) }
