package cache

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/server/archive/health"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// want describes an item, and how to load it if it is missing.
type want struct {
	lru     *lru
	subject string // for health.Board
	// items has the wanted item, and then those that the same request can load.
	items []item
	// load reads the first n items, and passes them to loaded in order.
	load func(ctx context.Context, n int, loaded func(content)) error
}

// get returns a loaded item, or else starts to load it. notify is nil for a read ahead. Errors are
// ErrLoading and those of the last load. The caller holds c.mu.
func (c *Cache) get(w *want, notify func()) (*item, error) {
	now := time.Now()
	it := w.lru.items[w.items[0].key]
	if it != nil && it.err != nil && now.Sub(it.loaded) >= failurePause {
		w.lru.drop(it)
		it = nil
	}
	if it == nil {
		if it = c.start(w, now); it == nil {
			c.notifyLater(w.items[0].key.folder, notify)
			return nil, replica.ErrLoading
		}
	}
	if !it.loaded.IsZero() {
		return it, it.err
	}
	if notify != nil {
		it.notify = notify
	}
	return nil, replica.ErrLoading
}

// notifyLater makes the readers of a partition try again after busyPause. All share one timer,
// because each call wakes all readers of its partition. The caller holds c.mu.
func (c *Cache) notifyLater(partition catalog.Folder, notify func()) {
	if notify == nil {
		return
	}
	if c.waitingForRoom == nil {
		c.waitingForRoom = map[catalog.Folder]func(){}
		time.AfterFunc(busyPause, func() {
			c.mu.Lock()
			all := c.waitingForRoom
			c.waitingForRoom = nil
			c.mu.Unlock()
			for _, notify := range all {
				notify()
			}
		})
	}
	c.waitingForRoom[partition] = notify
}

// start adds the items up to the first that the lru has already or has no room for, and loads
// them. It returns the wanted item, or nil if there is no room for it. The caller holds c.mu.
func (c *Cache) start(w *want, now time.Time) *item {
	if c.life.Err() != nil {
		return nil
	}
	var dropped []*chunkFile
	n := 0
	for n < len(w.items) && w.lru.items[w.items[n].key] == nil {
		files, ok := w.lru.add(&w.items[n], now)
		if dropped = append(dropped, files...); !ok {
			break
		}
		n++
	}
	if n > 0 || len(dropped) > 0 {
		c.loads.Go(func() {
			c.remove(dropped...)
			if n > 0 {
				c.load(w, n)
			}
		})
	}
	if n == 0 {
		return nil
	}
	return &w.items[0]
}

// load loads the first n items. Readers get each as soon as it has arrived. After an error, all
// items that are still missing have that error.
func (c *Cache) load(w *want, n int) {
	done := 0
	err := c.withSlot(c.life, w.subject, func(progress func(last bool)) error {
		err := w.load(c.life, n, func(loaded content) {
			// Success is reported before the reader goes on. Otherwise it could hide a failure of its next load.
			progress(done == n-1)
			c.finish(&w.items[done], loaded, nil)
			done++
		})
		if !errors.Is(err, errNoRoom) {
			return err
		}
		for ; done < n; done++ {
			c.cancel(&w.items[done])
		}
		return nil
	})
	for ; done < n; done++ {
		c.finish(&w.items[done], content{}, err)
	}
}

// cancel drops a chunk that was not loaded. Its reader asks for it again.
func (c *Cache) cancel(chunk *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.chunks.drop(chunk)
	c.notifyLater(chunk.key.folder, chunk.notify)
}

func (c *Cache) finish(it *item, loaded content, err error) {
	c.mu.Lock()
	it.content, it.err, it.loaded = loaded, err, time.Now()
	notify := it.notify
	c.mu.Unlock()
	if notify != nil {
		notify()
	}
}

// slowRead is how long a table or a chunk may take. A slower one counts as a problem, even if it
// arrives later.
const slowRead = 5 * time.Second

var errSlow = fmt.Errorf("the store takes more than %v for a read", slowRead)

// withSlot runs a request to the store when a slot is free, and reports the outcome. The request
// calls progress after each chunk. With last set, that call already reports success.
func (c *Cache) withSlot(ctx context.Context, subject string, request func(progress func(last bool)) error) error {
	slow := time.AfterFunc(slowRead, func() { c.config.Health.Report(health.Read, subject, errSlow) })
	var err error
	select {
	case c.slots <- struct{}{}:
		err = request(func(last bool) {
			switch inTime := slow.Stop(); {
			case inTime && last:
				c.config.Health.Report(health.Read, subject, nil)
			case inTime:
				slow.Reset(slowRead)
			}
		})
		<-c.slots
	case <-ctx.Done():
		err = ctx.Err()
	}
	if inTime := slow.Stop(); inTime || err != nil {
		c.config.Health.Report(health.Read, subject, err)
	}
	return err
}
