package link

import (
	"net"
	"runtime"
	"sync"
	"time"

	"balsa/internal/bytepool"
	"balsa/log"
)

// outbox writes frames to a connection. Any number of goroutines may use it.
//
// A system call costs more than all other work for a small frame. So small frames that are ready at
// the same time leave together. The first goroutine that has one lets those run that are ready to
// run, and then writes the frames of all of them. If there are none, nothing is delayed.
type outbox struct {
	nc   net.Conn
	pool *bytepool.Pool

	writing sync.Mutex // held during writes to nc

	mu sync.Mutex
	// waiting has small frames that are about to be written. The goroutine that added the first of
	// them writes them. It is guarded by mu, and nil if there are none.
	waiting []byte
}

const (
	// SmallFrame is the largest frame that is copied to leave with others.
	SmallFrame = 16 << 10
	// waitingMost bounds the frames that leave together.
	waitingMost = 64 << 10
)

// write writes a frame, which must be in memory from the pool, and returns that memory. The error
// may belong to the frames of other goroutines, and nil does not mean that the frame has left. After
// an error the connection must be closed.
func (o *outbox) write(frame []byte) error {
	if len(frame) > SmallFrame {
		return o.writeNow(frame, nil)
	}
	o.mu.Lock()
	switch {
	case o.waiting == nil:
		o.waiting = frame
		o.mu.Unlock()
		runtime.Gosched()
		return o.flush()
	case len(o.waiting)+len(frame) > waitingMost:
		o.mu.Unlock()
		return o.writeNow(frame, nil)
	}
	n := len(o.waiting)
	if n+len(frame) > cap(o.waiting) {
		larger := o.pool.Get(max(n+len(frame), 2*cap(o.waiting)))
		copy(larger, o.waiting)
		o.pool.Put(o.waiting)
		o.waiting = larger
	}
	o.waiting = append(o.waiting[:n], frame...)
	o.mu.Unlock()
	o.pool.Put(frame)
	return nil
}

// flush writes the waiting frames.
func (o *outbox) flush() error {
	o.writing.Lock()
	defer o.writing.Unlock()
	o.mu.Lock()
	frames := o.waiting
	o.waiting = nil
	o.mu.Unlock()
	defer o.pool.Put(frames)
	return o.send(frames)
}

// writeNow writes a frame, followed by records if they are not nil.
func (o *outbox) writeNow(frame []byte, records *log.Slice) error {
	defer o.pool.Put(frame)
	o.writing.Lock()
	defer o.writing.Unlock()
	if err := o.send(frame); err != nil || records == nil {
		return err
	}
	return records.Send(o.nc)
}

// send writes bytes. The caller holds writing.
func (o *outbox) send(b []byte) error {
	if err := o.nc.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := o.nc.Write(b)
	return err
}
