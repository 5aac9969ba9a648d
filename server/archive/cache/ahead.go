package cache

import (
	"time"

	"balsa/server/archive/object"
	"balsa/server/partition/replica"
)

const (
	// maxAhead is the largest window: the number of chunks that are loaded ahead of a reader. The
	// window begins with one and doubles, so that a look at one record costs little.
	maxAhead = 32
	// requestsAhead is the number of requests that share those chunks. A store bills each request
	// and spends time on it, but one connection alone is slow.
	requestsAhead = 4
)

// loadAhead starts to load the chunks in a reader's window; the last request may go further. It
// stops when chunks that nobody has read take half of the cache. The caller holds c.mu.
//
// The cache does not know its readers. So each item carries the window of the reader that will
// reach it.
func (c *Cache) loadAhead(r *replica.Request, at cursor) {
	window := at.ahead
	grown := min(2*window, maxAhead)
	count := max(1, min(window/requestsAhead, int(c.chunks.limit/2/requestsAhead/object.ChunkBytes)))
	at.ahead = grown
	c.chunks.abandon(time.Now())
	for left := window; left > 0 && c.chunks.unread < c.chunks.limit/2; {
		more, _ := c.advance(r, &at, nil)
		switch {
		case more:
			if it := c.chunks.items[at.key(r.Folder)]; it == nil || it.err != nil {
				_, _ = c.get(c.wantChunks(r, at, count, grown), nil) // the reader will get the error
			}
			at.chunk, left = at.chunk+1, left-1
		case len(at.segments) > 0:
			// The table is on its way. Small segments need the following tables at the same time.
			at.segments, left = at.segments[1:], left-1-int(at.segments[0].Bytes/object.ChunkBytes)
		default:
			return
		}
	}
}
