package network

import (
	"errors"
	"fmt"
	"net"
	"time"

	"balsa/log"
	"balsa/protocol"
	"balsa/server/kafka/handler"
)

const (
	// writeChunk is the part of a response that a client must receive within the idle timeout, in
	// bytes.
	writeChunk = 256 << 10
	// keptOut is the largest buffer for answers that a connection keeps, in bytes. When so much is in
	// it, it is written even if further answers are ready.
	keptOut = 64 << 10
)

// writeLoop finishes and answers requests in order until the queue is closed. Answers that are ready
// together leave in one write. After a failed write it only drains the queue.
func (c *conn) writeLoop() {
	var failed error
	for s := range c.pending {
		if failed == nil {
			if failed = c.answer(s.request); failed == nil && len(c.pending) == 0 {
				failed = c.flush()
			}
			if failed != nil {
				c.listener.logger.Debug("cannot write an answer, closing the connection", "peer", c.peer, "err", failed)
				c.resetIfIsolated(failed)
				c.cut()
			}
		}
		c.done(s.bytes)
		c.listener.release(s.reservation)
	}
}

// answer finishes a request. Its answer may stay in c.out until the next flush.
func (c *conn) answer(p *handler.Pending) error {
	if !p.Ready() {
		if err := c.flush(); err != nil { // the answers before must not wait for this one
			return err
		}
	}
	if p.Heavy() {
		done, err := c.awaitHeavy(p)
		if err != nil {
			return err
		}
		defer done()
	}
	reply := p.Finish(c.ctx)
	// The reply may refer to the request's buffer, so it is released first.
	defer p.Release()
	defer reply.Release()
	if reply.Close != nil {
		return errors.Join(c.flush(), reply.Close)
	}
	c.mute.extend(reply.Throttle)
	if p.Heavy() {
		c.writeBy = time.Now().Add(heavyTime)
		return errors.Join(c.write(p.Header.CorrelationID, &reply), c.flush())
	}
	return c.write(p.Header.CorrelationID, &reply)
}

// awaitHeavy waits until no other heavy request is answered. Only one request of each user waits for
// that, so a user with many connections delays the others by one request.
func (c *conn) awaitHeavy(p *handler.Pending) (done func(), err error) {
	leave, err := c.listener.heavyUsers.Enter(c.ctx, p.Principal(), 1)
	if err != nil {
		return nil, err
	}
	select {
	case c.listener.heavy <- struct{}{}:
	case <-c.ctx.Done():
		leave()
		return nil, c.ctx.Err()
	}
	return func() {
		<-c.listener.heavy
		leave()
		c.writeBy = time.Time{}
	}, nil
}

var errLongString = errors.New("a response has a string that is too long for Kafka's protocol")

// write sends a reply, or adds it to c.out if it has no records. The reply is empty for requests
// without an answer, such as a produce with acks=0.
func (c *conn) write(correlationID int32, r *handler.Reply) error {
	switch {
	case r.Message != nil:
		before := len(c.out)
		c.out = protocol.AppendResponse(c.out, correlationID, r.Message)
		if len(c.out) == before {
			return errors.Join(c.flush(), fmt.Errorf("%w (API key %d)", errLongString, r.Message.Key()))
		}
		r.Sent(len(c.out) - before)
		if len(c.out) >= keptOut {
			return c.flush()
		}
		return nil
	case r.Frame == nil:
		return nil
	}
	if err := c.flush(); err != nil {
		return err
	}
	if c.tls != nil || smallRecords(r) {
		return c.writeCopy(r)
	}
	return c.writeFrame(r)
}

// flush writes the answers in c.out.
func (c *conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	err := c.writeBytes(c.out, false)
	if c.out = c.out[:0]; cap(c.out) > keptOut {
		c.out = nil
	}
	return err
}

// writeFrame sends a response with its records. Their file ranges go from the page cache to the
// socket without being copied into this process.
func (c *conn) writeFrame(r *handler.Reply) error {
	from := 0
	for i, cut := range r.Cuts {
		if err := c.writeBytes(r.Frame[from:cut], true); err != nil {
			return err
		}
		from = cut
		for _, piece := range r.Records[i].Ranges {
			if err := c.writeRange(piece); err != nil {
				return err
			}
		}
	}
	return c.writeBytes(r.Frame[from:], false)
}

// writeBytes sends b. more tells the kernel that further data follows at once, so that it can fill
// the packet.
func (c *conn) writeBytes(b []byte, more bool) error {
	for len(b) > 0 {
		chunk := b[:min(len(b), writeChunk)]
		b = b[len(chunk):]
		if err := c.writeSoon(); err != nil {
			return err
		}
		var err error
		if tcp, ok := c.nc.(*net.TCPConn); ok && more && len(b) == 0 {
			err = writeMore(tcp, chunk)
		} else {
			_, err = c.nc.Write(chunk)
		}
		if err != nil {
			return fmt.Errorf("write response: %w", err)
		}
	}
	return nil
}

func (c *conn) writeRange(r log.Range) error {
	for sent := int64(0); sent < r.Len; {
		n := min(r.Len-sent, writeChunk)
		if err := c.writeSoon(); err != nil {
			return err
		}
		if err := r.Send(c.nc, sent, n); err != nil {
			return fmt.Errorf("write records: %w", err)
		}
		sent += n
	}
	return nil
}

func (c *conn) writeSoon() error {
	by := time.Now().Add(c.listener.config.IdleTimeout)
	if !c.writeBy.IsZero() && c.writeBy.Before(by) {
		by = c.writeBy
	}
	return c.nc.SetWriteDeadline(by)
}
