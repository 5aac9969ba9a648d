package store

import (
	"context"
	"io"
	"time"

	"balsa/internal/timers"
)

const (
	// paceBytes is how much a paced store passes between two pauses.
	paceBytes = 256 << 10
	// leastPace is the lowest rate of a paced store, in bytes per second. A lower one would do little
	// more for producers.
	leastPace = 64 << 20
)

// Paced returns a store that spreads each Put and Get over time. At full speed an upload takes a
// core and the network in one burst, and producers wait meanwhile.
//
// Its rate would move backlog bytes within a time, and is at least 64 MiB/s. A store that is slower
// than that gets no pauses.
func Paced(s Store, backlog int64, within time.Duration) Store {
	rate := max(float64(backlog)/within.Seconds(), leastPace)
	return paced{s, time.Duration(paceBytes / rate * float64(time.Second))}
}

type paced struct {
	Store
	period time.Duration // for paceBytes
}

func (p paced) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	return p.Store.Put(ctx, name, p.reader(ctx, body), size)
}

func (p paced) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	body, size, err := p.Store.Get(ctx, name, from, length)
	if err != nil {
		return nil, 0, err
	}
	return readCloser{p.reader(ctx, body), body}, size, nil
}

func (p paced) reader(ctx context.Context, source io.Reader) io.Reader {
	return &pacedReader{ctx: ctx, source: source, period: p.period, left: paceBytes, due: time.Now().Add(p.period)}
}

// pacedReader passes paceBytes in each period.
type pacedReader struct {
	ctx    context.Context //nolint:containedctx // Read takes none
	source io.Reader
	period time.Duration
	left   int       // the bytes of this period
	due    time.Time // the end of this period
}

// timerSlack is how late a pause may end without slowing the reader down. Go's timers are often a
// millisecond late. Time beyond it is not made up for, because that would be a burst.
const timerSlack = 2 * time.Millisecond

func (r *pacedReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		if pause := time.Until(r.due); pause > 0 && !timers.Sleep(r.ctx, pause) {
			return 0, r.ctx.Err()
		}
		r.due = r.due.Add(r.period + max(time.Since(r.due)-timerSlack, 0))
		r.left = paceBytes
	}
	n, err := r.source.Read(p[:min(len(p), r.left)])
	r.left -= n
	return n, err
}
