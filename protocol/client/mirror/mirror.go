// Package mirror copies the topics of a Kafka cluster to balsa, offset for offset. It is a client of
// both, only reads the source, and keeps all its state in the target. So it can be killed at any time,
// and several may run at once. See docs/internals/adr/0051-mirrors.md.
//
// One goroutine reads the metadata of both clusters, creates the mirrors, and gives each broker of
// the source a lane (topics.go). A lane fetches the partitions that its broker leads, and writes them
// (lane.go, write.go). Before it copies a partition, it proves that the source still has the same log (locate.go).
package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
)

const (
	requestTimeout  = 15 * time.Second
	refreshInterval = 5 * time.Second        // of the metadata
	refreshPause    = 300 * time.Millisecond // the shortest such interval, while leaders move
	offsetsInterval = 5 * time.Second        // of the groups' offsets
	pollInterval    = 100 * time.Millisecond // of the progress, while a method waits for it
	// patience is how long a call that must end waits for a partition or a cluster that fails.
	patience = 30 * time.Second
)

// Config describes a Mirror.
type Config struct {
	// Source is nil if the source cannot be reached. Only Status and Promote work then.
	Source  *kgo.Client
	Target  *kgo.Client
	Address string // of the source, for display
	Topics  Selection

	Replicas int16 // of new topics; 0: the target's default
	Rate     int64 // bytes per second; 0: no limit
	ACLs     bool  // copy them too
	// SkipDeleted goes on with a partition whose source has deleted records before they were copied.
	SkipDeleted bool

	// Notify gets each remark once, such as a config that is not copied. It may be nil. Calls do not
	// overlap.
	Notify func(text string)
}

// mode says what a Mirror may change in the target.
type mode uint8

const (
	observing mode = iota // nothing
	finishing             // the mirrors that exist
	copying               // it also creates mirrors
)

// Mirror serves one call of Run, Status or Promote. Report may be called meanwhile.
type Mirror struct {
	Config

	mode           mode
	pacer          *timers.Pacer
	bytes, records atomic.Int64  // copied by this Mirror
	stale          chan struct{} // asks for a refresh

	// Only the goroutine that refreshes uses these.
	source      *view // the last one that could be read
	lanes       map[int32]*lane
	working     sync.WaitGroup // the lanes
	refused     map[setting]string
	aclsCopied  time.Time
	hadMirrors  bool
	wasPromoted map[string]bool // for each topic that has been a mirror

	noted map[string]bool // the topics whose notes Run has saved; only its goroutine uses this

	notifying sync.Mutex // serialises the calls of Notify, which may block

	mu        sync.Mutex // guards the fields below
	topics    []*topic   // by name; each refresh makes new ones
	refreshed time.Time  // when the last successful refresh began
	finished  bool       // all mirrors are promoted
	groups    groupsResult
	problems  map[string]*problem // of the whole copy, by activity
	told      map[string]bool
}

// New returns a Mirror. It does not close the clients.
func New(c Config) *Mirror {
	return &Mirror{
		Config: c, pacer: timers.NewPacer(float64(c.Rate)), stale: make(chan struct{}, 1),
		lanes: map[int32]*lane{}, refused: map[setting]string{}, wasPromoted: map[string]bool{},
		problems: map[string]*problem{}, told: map[string]bool{}, noted: map[string]bool{},
	}
}

// ErrIncomplete means that something is not copied. The Report says what.
var ErrIncomplete = errors.New("the copy is incomplete")

// ErrNoTopics means that the selection has no topic to work on.
var ErrNoTopics = errors.New("no topic is selected")

// Run copies until ctx ends, or until all mirrors are promoted. With once it ends when the target has
// all that the source had at the call; if some of that cannot be copied, the error is ErrIncomplete.
func (m *Mirror) Run(ctx context.Context, once bool) error {
	began := time.Now()
	stop, err := m.start(ctx, copying)
	if err != nil {
		return err
	}
	defer stop()
	m.tellOmissions()
	if err := m.checkPatterns(); err != nil && !once {
		m.tell("%v", err)
	}
	for next := began.Add(time.Second); timers.Sleep(ctx, pollInterval); {
		topics, finished := m.current()
		switch {
		case finished:
			m.saveNotes(ctx)
			return nil
		case once && len(topics) == 0:
			return ErrNoTopics
		case once && settled(topics, began) && !m.isRetrying():
			return m.finishOnce(ctx, began)
		case time.Now().After(next):
			at := time.Now()
			m.copyOffsets(ctx)
			m.saveNotes(ctx)
			next = time.Now().Add(max(offsetsInterval, 2*time.Since(at)))
		}
	}
	last, cancel := timers.Outlast(ctx, time.Second)
	defer cancel()
	m.saveNotes(last)
	return ctx.Err()
}

// finishOnce copies the groups' offsets a last time, and judges the whole copy.
func (m *Mirror) finishOnce(ctx context.Context, began time.Time) error {
	_ = persist(ctx, patience, func() error { return m.copyOffsets(ctx).err }) // m.problems has the error
	m.saveNotes(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	topics, _ := m.current()
	unmatched := m.checkPatterns()
	m.mu.Lock()
	defer m.mu.Unlock()
	if unmatched != nil {
		m.problems["topics"] = &problem{unmatched, began.Add(-confirmation)}
	}
	if len(m.problems) > 0 || !completeSince(topics, began) {
		return ErrIncomplete
	}
	return nil
}

// checkPatterns returns an error if a pattern of the selection matches nothing.
func (m *Mirror) checkPatterns() error {
	topics, _ := m.current()
	if missing := m.Topics.unmatched(names(topics, func(*topic) bool { return true })); len(missing) > 0 {
		return stopf("the source has no stream that matches %s, or its user may not see it", Some(missing))
	}
	return nil
}

// start reads both clusters, and then keeps following them until stop is called.
func (m *Mirror) start(ctx context.Context, mode mode) (stop func(), err error) {
	m.mode = mode
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	stop = func() {
		cancel()
		following.Wait()
		m.working.Wait()
	}
	err = persist(ctx, statusTimeout, func() error { return m.refresh(ctx) })
	if _, ok := errors.AsType[unreadSource](err); ok && !isFinal(err) && mode != copying && ctx.Err() == nil {
		m.tell("%v", err)
		m.Source = nil
		err = m.refresh(ctx)
	}
	if err != nil {
		stop()
		return nil, err
	}
	following.Go(func() { m.follow(ctx) })
	return stop, nil
}

// follow refreshes periodically, and sooner when a lane has met an error.
func (m *Mirror) follow(ctx context.Context) {
	for pause := refreshPause; timers.Sleep(ctx, pause); {
		select {
		case <-ctx.Done():
			return
		case <-m.stale:
		case <-time.After(refreshInterval):
		}
		began := time.Now()
		m.setProblem("metadata", m.refresh(ctx))
		pause = min(max(refreshPause, time.Since(began)), refreshInterval)
	}
}

// refreshSoon asks for new metadata, and does not wait for it.
func (m *Mirror) refreshSoon() {
	select {
	case m.stale <- struct{}{}:
	default:
	}
}

// current returns the topics of the last refresh.
func (m *Mirror) current() (topics []*topic, finished bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.topics, m.finished
}

// setProblem records the outcome of an activity that concerns all topics.
func (m *Mirror) setProblem(activity string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		delete(m.problems, activity)
	} else if !errors.Is(err, context.Canceled) {
		m.problems[activity] = m.problems[activity].followedBy(err)
	}
}

// isRetrying says whether an activity has a problem that may still end by itself.
func (m *Mirror) isRetrying() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	mayPass := func(p *problem) bool { return p.state() == failing }
	return slices.ContainsFunc(slices.Collect(maps.Values(m.problems)), mayPass)
}

// mostRemarks bounds the remarks that a Mirror remembers. Beyond it they are told again.
const mostRemarks = 100_000

// tell passes a remark to Notify, unless it has done so before.
func (m *Mirror) tell(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	m.mu.Lock()
	told := m.told[text]
	if !told && len(m.told) == mostRemarks {
		clear(m.told)
	}
	m.told[text] = true
	m.mu.Unlock()
	if !told && m.Notify != nil {
		m.notifying.Lock()
		defer m.notifying.Unlock()
		m.Notify(text)
	}
}

func (m *Mirror) tellOmissions() {
	if m.ACLs {
		m.tell("users, passwords and quotas are not copied")
	} else {
		m.tell("users, passwords and quotas are not copied, and ACLs only with --acls")
	}
}
