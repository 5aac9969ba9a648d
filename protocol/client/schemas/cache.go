package schemas

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"balsa/internal/timers"
	"balsa/protocol/rules/schemadef"
)

const (
	maxCached      = 2000    // answers
	maxCachedBytes = 4 << 20 // of the text of their schemas
	maxLoads       = 16      // at once
	loadTimeout    = 5 * time.Second

	// A schema never changes, but a registry that was emptied uses its ids again.
	schemaLifetime   = 5 * time.Minute
	unusableLifetime = time.Minute
	shortLifetime    = 2 * time.Second // of all other answers, and of an outage
	// moment is how long a reader waits for a registry that was unavailable, and how long a new id
	// gets to reach all nodes of the registry.
	moment = 200 * time.Millisecond

	// The keys or the values of a topic may cause missBurst failed loads, and then missRate in a
	// second. All topics together may cause missShares times as many. Otherwise binary
	// records that only look as if they had a schema id would flood the registry.
	missBurst  = 20
	missRate   = 1
	missShares = 10
)

var (
	errNoAnswerYet = fmt.Errorf("%w: no answer yet", ErrUnavailable)
	errManyMisses  = errors.New("not looked up, because many records here name unknown schemas")
)

// query is a key of the cache: a schema by its id or GUID, or the latest one of a subject.
type query struct {
	id      int
	guid    string
	subject string
	usage   bool // asks for the subjects of the schema
	list    bool // asks for the subjects that begin with subject
}

type answer struct {
	codec    codec
	format   string
	id       int      // for a query with a subject
	subjects []string // for a query about usage, or for a list
	size     int
	err      error
	expires  time.Time
}

// load is a query on its way. Its goroutine outlives a caller that stops waiting, so that the
// next caller finds the answer. Its requests end after loadTimeout.
type load struct {
	began  time.Time
	probe  bool // the registry was unavailable before
	done   chan struct{}
	answer answer
}

type loader func(context.Context, query) answer

// cache keeps the registry's answers, and decides when the registry is asked.
type cache struct {
	idsLag bool // a new id may take a moment to reach all nodes of the registry

	mu      sync.Mutex // guards all below
	answers *simplelru.LRU[query, answer]
	size    int
	loads   map[query]*load
	outage  answer // the last answer, if that was ErrUnavailable
	// These count failed loads: of each scope that has had one, and of all.
	misses    *simplelru.LRU[string, *timers.Pacer]
	allMisses *timers.Pacer
}

func newCache() *cache {
	c := &cache{idsLag: true, loads: map[query]*load{}, allMisses: timers.NewPacer(missShares * missRate)}
	// NewLRU fails only for a size below 1.
	c.answers, _ = simplelru.NewLRU(maxCached, func(_ query, a answer) { c.size -= a.size })
	c.misses, _ = simplelru.NewLRU[string, *timers.Pacer](maxCached, nil)
	return c
}

// get returns an answer, or a load to wait for. A failed load counts against the scope. An expired
// schema is still used while it is loaded again, so known schemas keep working in an outage.
func (c *cache) get(q query, scope string, ask loader) (answer, *load) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	known, ok := c.answers.Get(q)
	if ok && now.Before(known.expires) {
		return known, nil
	}
	l, err := c.start(q, scope, now, ask)
	if ok && known.codec != nil && q.subject == "" {
		return known, nil
	}
	if ok && known.subjects != nil { // the caller may wait for a newer list
		return known, l
	}
	return answer{err: err}, l
}

func (c *cache) start(q query, scope string, now time.Time, ask loader) (*load, error) {
	if l := c.loads[q]; l != nil {
		return l, nil
	}
	const burst = (missBurst - 1) * time.Second / missRate
	var due time.Time
	if misses, ok := c.misses.Get(scope); ok {
		due = misses.Due()
	}
	switch {
	case c.outage.err != nil && (now.Before(c.outage.expires) || len(c.loads) > 0):
		return nil, c.outage.err
	case len(c.loads) >= maxLoads:
		return nil, errNoAnswerYet
	case q.subject == "" && (due.Sub(now) > burst || c.allMisses.Due().Sub(now) > burst):
		return nil, errManyMisses
	}
	l := &load{began: now, probe: c.outage.err != nil, done: make(chan struct{})}
	c.loads[q] = l
	mayBeNew := c.idsLag && q.subject == "" && now.Sub(due) > time.Minute
	go func() {
		defer close(l.done)
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		if l.answer = ask(ctx, q); mayBeNew && errors.Is(l.answer.err, errNotFound) {
			time.Sleep(moment)
			l.answer = ask(ctx, q)
		}
		c.finish(q, scope, l.answer)
	}()
	return l, nil
}

func (c *cache) finish(q query, scope string, a answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.loads, q)
	now := time.Now()
	c.outage, a.expires = answer{}, now.Add(shortLifetime)
	switch {
	case errors.Is(a.err, ErrUnavailable):
		c.outage = a
		return
	case q.subject != "":
	case a.err != nil:
		misses, ok := c.misses.Get(scope)
		if !ok {
			misses = timers.NewPacer(missRate)
			c.misses.Add(scope, misses)
		}
		misses.Take(1, now)
		c.allMisses.Take(1, now)
		if errors.Is(a.err, schemadef.ErrUnusable) {
			a.expires = now.Add(unusableLifetime)
		} else if old, ok := c.answers.Peek(q); ok && old.err == nil && !errors.Is(a.err, errNotFound) {
			old.expires = a.expires
			a = old
		}
	case !q.usage:
		a.expires = now.Add(schemaLifetime)
	}
	c.answers.Remove(q)
	c.answers.Add(q, a)
	for c.size += a.size; c.size > maxCachedBytes; {
		c.answers.RemoveOldest()
	}
}
