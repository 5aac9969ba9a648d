// Package bucket is the store of a simulated archive. Its requests take time, and each node can see
// other faults of it. A request of a process that has ended has no effect.
package bucket

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
	"balsa/test/sim/internal/plan"
)

var (
	errUnavailable = errors.New("the store is unavailable")
	errNoAnswer    = errors.New("the store does not answer")
	errEnded       = errors.New("the process has ended")
)

// Bucket outlives the processes that use it. It is safe for concurrent use.
type Bucket struct {
	objects *storetest.Memory
	latency time.Duration
	began   time.Time
	writing sync.Mutex // makes a conditional write atomic

	mu     sync.Mutex // guards the fields below
	lost   map[string]bool
	losses []time.Duration    // their times since began
	faults map[int32][]*fault // by node; a list is replaced as a whole
}

type fault struct {
	kind   plan.StepKind
	value  int64
	hits   atomic.Int64
	healed chan struct{}
}

// New returns an empty bucket. A request takes one to two times latency.
func New(latency time.Duration) *Bucket {
	return &Bucket{
		objects: storetest.New(), latency: latency, began: time.Now(),
		lost: map[string]bool{}, faults: map[int32][]*fault{},
	}
}

// Names returns the sorted names of all objects.
func (b *Bucket) Names() []string { return b.objects.Names() }

// Copy returns a bucket with the present objects, and without faults. Nothing else may run
// meanwhile.
func (b *Bucket) Copy(ctx context.Context) (*Bucket, error) {
	other := New(b.latency)
	for _, name := range b.Names() {
		body, size, err := b.objects.Get(ctx, name, 0, store.ToEnd)
		if err == nil {
			err = other.objects.Put(ctx, name, body, size)
		}
		if err != nil {
			return nil, err
		}
	}
	return other, nil
}

// Inflict begins one of plan.StoreFaults or plan.ForgetPuts for a node. heal returns how many
// requests it has hit.
func (b *Bucket) Inflict(node int32, kind plan.StepKind, value int64) (heal func() int64) {
	f := &fault{kind: kind, value: value, healed: make(chan struct{})}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults[node] = append(slices.Clone(b.faults[node]), f)
	return func() int64 {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.faults[node] = slices.DeleteFunc(slices.Clone(b.faults[node]), func(other *fault) bool { return other == f })
		close(f.healed)
		return f.hits.Load()
	}
}

// hit returns the fault of a kind that hits a request of a node, or nil.
func (b *Bucket) hit(node int32, kind plan.StepKind) *fault {
	b.mu.Lock()
	defer b.mu.Unlock()
	always := kind == plan.StoreOutage || kind == plan.SlowStore || kind == plan.HangStore || kind == plan.LatePuts
	for _, f := range b.faults[node] {
		if f.kind == kind && (always || rand.Int64N(100) < f.value) {
			f.hits.Add(1)
			return f
		}
	}
	return nil
}
