package amqp

import (
	"slices"
	"sync"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
)

const (
	// busyOutput is the number of unsent bytes from which consumers get no more credit.
	busyOutput = 512 << 10
	// maxOutput is the number of unsent bytes from which a client counts as one that never reads.
	maxOutput = 4 * routing.MaxMessageBytes
	// A client must read writeChunk bytes within writeTimeout. That is long, because clients with one
	// thread do not read while they work.
	writeChunk   = 1 << 20
	writeTimeout = 30 * time.Minute
)

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// output has the frames that wait for the socket.
type output struct {
	waiting []*[]byte // from buffers; several, because one that grew would be copied again and again
	unsent  int       // bytes in waiting, and in the write that is under way
	writing bool      // the writer runs
	broken  bool      // a write has failed
	beat    *time.Timer
	// delivered is when the oldest unacknowledged message in waiting came, or earlier; zero: there is none.
	delivered time.Time
	stalled   map[*consumer]struct{} // wait until unsent is below busyOutput
}

// reply sends a method.
func (c *conn) reply(channel uint16, m amqp.Method) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.send(channel, m)
}

// send is reply for a caller that holds c.mu.
func (c *conn) send(channel uint16, m amqp.Method) {
	c.write(func(b []byte) []byte { return amqp.AppendMethod(b, channel, m) })
}

// sendContent sends a method with a message. The caller holds c.mu.
func (c *conn) sendContent(channel uint16, m amqp.Method, content *routing.Message) {
	c.write(func(b []byte) []byte {
		b = amqp.AppendMethod(b, channel, m)
		return amqp.AppendContent(b, channel, &content.Properties, content.Body, c.frameMax)
	})
}

// write adds frames to the output. It never waits, so a slow client delays no other. The caller
// holds c.mu.
func (c *conn) write(appendFrames func([]byte) []byte) {
	o := &c.output
	if !c.writable() {
		return
	}
	if n := len(o.waiting); n == 0 || len(*o.waiting[n-1]) >= busyOutput {
		o.waiting = append(o.waiting, buffers.Get().(*[]byte))
	}
	buffer := o.waiting[len(o.waiting)-1]
	before := len(*buffer)
	*buffer = appendFrames(*buffer)
	c.countOutput(len(*buffer) - before)
	if !o.writing {
		o.writing = true
		go c.writeLoop()
	}
	if o.unsent > maxOutput {
		c.server.notice("an AMQP client does not read its answers", "peer", c.address())
		c.cut()
	}
}

// writable says whether frames can still reach the client. The caller holds c.mu.
func (c *conn) writable() bool { return !c.closing && !c.output.broken && c.alive.Err() == nil }

func (c *conn) writeLoop() {
	o := &c.output
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(o.waiting) > 0 {
		if c.outlastedLease() {
			c.failed = true
			c.cut()
		}
		buffer, open := o.waiting[0], c.alive.Err() == nil
		if o.waiting = slices.Delete(o.waiting, 0, 1); len(o.waiting) == 0 {
			o.delivered = time.Time{}
		}
		c.mu.Unlock()
		if open {
			c.writeSocket(*buffer)
		}
		c.mu.Lock()
		c.countOutput(-len(*buffer))
		if *buffer = (*buffer)[:0]; cap(*buffer) <= 4*busyOutput {
			buffers.Put(buffer)
		}
		if o.unsent < busyOutput {
			for waiting := range o.stalled {
				waiting.refresh()
			}
			clear(o.stalled)
		}
		c.progress.Broadcast()
	}
	o.writing = false
}

func (c *conn) writeSocket(b []byte) {
	for chunk := range slices.Chunk(b, writeChunk) {
		_ = c.socket.Conn.SetWriteDeadline(time.Now().Add(writeTimeout)) // the write fails, too
		if _, err := c.socket.Conn.Write(chunk); err != nil {
			c.stopWriting()
			return
		}
	}
}

// stopWriting follows a failed write. The reader gets some more time, because a client that has
// published and gone may have left messages in the socket.
func (c *conn) stopWriting() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.output.broken = true
	time.AfterFunc(closeTimeout, c.cut)
}

// startHeartbeats sends two heartbeats in each timeout. The caller holds c.mu.
func (c *conn) startHeartbeats() {
	if c.heartbeat == 0 {
		return
	}
	o, interval := &c.output, c.heartbeat/2
	o.beat = time.AfterFunc(interval, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.write(amqp.AppendHeartbeat); c.writable() {
			o.beat.Reset(interval)
		}
	})
}

// awaitOutput waits until the client has read most of its frames.
func (c *conn) awaitOutput() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.writable() && c.output.unsent >= busyOutput {
		c.progress.Wait()
	}
}

// finishOutput waits until the last frame is written.
func (c *conn) finishOutput() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing = true; c.output.beat != nil {
		c.output.beat.Stop()
	}
	for c.output.writing {
		c.progress.Wait()
	}
}
