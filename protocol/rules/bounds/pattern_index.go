package bounds

import (
	"container/list"
	"context"
	"errors"
	"iter"
	"math/bits"
	"sync"
	"time"
)

const (
	// maxIndexBytes bounds the expressions of a PatternIndex. Each counts with its length and
	// patternEntryBytes. Beyond the limit, the PatternIndex forgets the expression that was not
	// asked for longest.
	maxIndexBytes     = 32 << 20
	patternEntryBytes = 2 << 10
	// abandonAfter is how long an expression is matched after the last request about it.
	abandonAfter = time.Minute
	// spareNames is how many deleted names a PatternIndex keeps, besides one for each existing
	// name.
	spareNames = 1000
)

// ErrPatternPending means that an expression was not compiled yet.
var ErrPatternPending = errors.New("the regular expression is not compiled yet")

// Names is a set of names.
type Names interface {
	Names() iter.Seq[string]
	// Version is different for each different set.
	Version() uint64
}

// PatternIndex knows which names of a changing set match expressions. It matches in the background,
// and each name only once. So callers can use Check and Matches while they hold a lock. Safe for
// concurrent use.
type PatternIndex struct {
	matcher Matcher
	jobs    sync.WaitGroup // one goroutine for each entry with work; it ends with the work or the entry

	mu      sync.Mutex // guards the fields below, and those of the entries
	names   *nameList
	entries map[string]*patternEntry // by expression
	recent  list.List                // of *entry; most recently used first
	bytes   int
	closed  bool
}

// nameList has names in the order in which they appeared. Deleted ones stay.
type nameList struct {
	version uint64
	all     []string
	has     map[string]bool
}

// patternEntry is the state of one expression.
type patternEntry struct {
	expression string
	place      *list.Element // in PatternIndex.recent
	asked      time.Time
	err        error         // ErrPatternPending, or that of CompilePattern
	compiled   chan struct{} // closed when err is known

	of      *nameList
	next    int      // the names of the list before this index were compared
	matched []uint64 // one bit for each of them

	cancel func()        // ends the job; nil if none runs
	idle   chan struct{} // closed when the job has ended
}

// NewPatternIndex returns a PatternIndex without expressions. Call Close at the end.
func NewPatternIndex() *PatternIndex { return &PatternIndex{entries: map[string]*patternEntry{}} }

// Close ends the work in the background and waits for it.
func (x *PatternIndex) Close() {
	x.mu.Lock()
	x.closed = true
	for _, e := range x.entries {
		x.forget(e)
	}
	x.mu.Unlock()
	x.jobs.Wait()
}

// Check returns the error of CompilePattern for an expression, or ErrPatternPending. It does not
// wait.
func (x *PatternIndex) Check(expression string) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.entries[expression]; e != nil {
		return e.err
	}
	return ErrPatternPending
}

// Matches returns the names that an expression matches. They may include names that were deleted.
// It does not wait: if some names were not compared yet, it starts that and returns false.
func (x *PatternIndex) Matches(expression string, set Names) (names []string, done bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.ask(expression, set)
	if !e.done(x.names) {
		return nil, false
	}
	for i, word := range e.matched {
		for ; word != 0; word &= word - 1 {
			names = append(names, e.of.all[i*64+bits.TrailingZeros64(word)])
		}
	}
	return names, true
}

// Start starts to compare an expression with the names of a set. compiled is closed when Check knows
// the expression, and idle when the work has ended.
func (x *PatternIndex) Start(expression string, set Names) (compiled, idle <-chan struct{}) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.ask(expression, set)
	return e.compiled, e.idle
}

// ask returns the entry of an expression, and starts its job if there is work. The caller holds
// x.mu.
func (x *PatternIndex) ask(expression string, set Names) *patternEntry {
	x.learn(set)
	e := x.entries[expression]
	if e == nil {
		e = &patternEntry{expression: expression, err: ErrPatternPending, compiled: make(chan struct{})}
		e.place, x.entries[expression] = x.recent.PushFront(e), e
		for x.bytes += len(expression) + patternEntryBytes; x.bytes > maxIndexBytes && x.recent.Len() > 1; {
			x.forget(x.recent.Back().Value.(*patternEntry))
		}
	}
	x.recent.MoveToFront(e.place)
	e.asked = time.Now()
	if e.cancel == nil && !e.done(x.names) && !x.closed {
		ctx, cancel := context.WithCancel(context.Background())
		e.cancel, e.idle = cancel, make(chan struct{})
		x.jobs.Go(func() {
			defer cancel()
			// ctx ends only if the entry is forgotten. Waiting callers have a time limit.
			_ = x.matcher.run(ctx, expression, func() bool { return x.step(e) })
		})
	}
	return e
}

// learn adds the new names of a set. The caller holds x.mu.
func (x *PatternIndex) learn(set Names) {
	if x.names == nil {
		x.names = &nameList{has: map[string]bool{}}
	} else if x.names.version == set.Version() {
		return
	}
	l, existing := x.names, 0
	l.version = set.Version()
	for name := range set.Names() {
		if existing++; !l.has[name] {
			l.all, l.has[name] = append(l.all, name), true
		}
	}
	if len(l.all) > 2*existing+spareNames {
		*l = nameList{} // entries refer to it until they are asked for again
		x.names = nil
		x.learn(set)
	}
}

// step compares the next names with the expression of an entry. It returns false when the job ends.
func (x *PatternIndex) step(e *patternEntry) (more bool) {
	x.mu.Lock()
	if e.of != x.names {
		e.of, e.next, e.matched = x.names, 0, nil
	}
	names := e.of.all[e.next:]
	x.mu.Unlock()
	matches, err := matchSome(e.expression, names)
	x.mu.Lock()
	defer x.mu.Unlock()
	if errors.Is(e.err, ErrPatternPending) {
		e.err = err
		close(e.compiled)
	}
	for _, match := range matches {
		if e.next%64 == 0 {
			e.matched = append(e.matched, 0)
		}
		if match {
			e.matched[e.next/64] |= 1 << (e.next % 64)
		}
		e.next++
	}
	if !e.done(x.names) && time.Since(e.asked) < abandonAfter {
		return true
	}
	e.cancel = nil
	close(e.idle)
	return false
}

// done reports whether all names were compared. An invalid expression matches nothing.
func (e *patternEntry) done(names *nameList) bool {
	if e.err != nil {
		return !errors.Is(e.err, ErrPatternPending)
	}
	return e.of == names && e.next == len(names.all)
}

// forget removes an entry and ends its job. The caller holds x.mu.
func (x *PatternIndex) forget(e *patternEntry) {
	if e.cancel != nil {
		e.cancel()
	}
	x.recent.Remove(e.place)
	delete(x.entries, e.expression)
	x.bytes -= len(e.expression) + patternEntryBytes
}
