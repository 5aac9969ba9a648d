package link

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"testing"

	"balsa/internal/bytepool"
	"balsa/log"
)

// writes is a connection that records the bytes of each Write.
type writes struct {
	net.Conn
	list [][]byte
}

func (w *writes) Write(b []byte) (int, error) {
	w.list = append(w.list, bytes.Clone(b))
	return w.Conn.Write(b)
}

func newWrites(t *testing.T) *writes {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	t.Cleanup(func() {
		_ = near.Close()
		_ = far.Close()
	})
	return &writes{Conn: near}
}

// frameOf returns a frame with a body of n bytes, in memory from the pool.
func frameOf(pool *bytepool.Pool, id uint64, n int) []byte {
	b := pool.Get(FrameHeaderLen + n)
	clear(b)
	PutFrameHeader(b, FrameAppend, id, n)
	return b
}

func TestSmallFramesLeaveTogether(t *testing.T) {
	nc, pool := newWrites(t), &bytepool.Pool{}
	o := outbox{nc: nc, pool: pool}
	o.writing.Lock() // another write is under way
	first := make(chan error)
	go func() { first <- o.write(frameOf(pool, 0, 100)) }()
	for waits := false; !waits; runtime.Gosched() {
		o.mu.Lock()
		waits = o.waiting != nil
		o.mu.Unlock()
	}
	const frames = 50
	for id := uint64(1); id < frames; id++ {
		if err := o.write(frameOf(pool, id, 1000)); err != nil { // more than one buffer has room for
			t.Fatal(err)
		}
	}
	o.writing.Unlock()
	if err := <-first; err != nil {
		t.Fatal(err)
	}
	if len(nc.list) != 1 {
		t.Fatalf("%d frames left with %d writes", frames, len(nc.list))
	}
	r := bytes.NewReader(nc.list[0])
	for id := range uint64(frames) {
		if f, err := ReadFrame(r, pool, MaxFrame); err != nil || f.ID != id {
			t.Fatalf("frame %d: got %d, %v", id, f.ID, err)
		}
	}
	if r.Len() > 0 {
		t.Errorf("%d bytes after the last frame", r.Len())
	}
}

func TestLargeFramesLeaveAlone(t *testing.T) {
	nc, pool := newWrites(t), &bytepool.Pool{}
	o := outbox{nc: nc, pool: pool}
	if err := o.write(frameOf(pool, 1, SmallFrame)); err != nil {
		t.Fatal(err)
	}
	if err := o.writeNow(frameOf(pool, 2, 0), &log.Slice{}); err != nil {
		t.Fatal(err)
	}
	if len(nc.list) != 2 || o.waiting != nil {
		t.Errorf("2 frames left with %d writes, %d bytes wait", len(nc.list), len(o.waiting))
	}
}

func TestOutboxOfBrokenConnection(t *testing.T) {
	nc, pool := newWrites(t), &bytepool.Pool{}
	o := outbox{nc: nc, pool: pool}
	_ = nc.Close()
	for _, size := range []int{10, SmallFrame} {
		if err := o.write(frameOf(pool, 1, size)); err == nil {
			t.Errorf("a frame of %d bytes was written to a closed connection", size)
		}
	}
}
