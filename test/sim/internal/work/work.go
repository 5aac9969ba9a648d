// Package work has the clients of a run. They use the cluster as programs do, and record in the
// history what they asked and got. They know the network only as a dialer, so the same clients run
// in the simulation and against real processes.
package work

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/platform"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// Work is a topic with its clients. A run calls its methods in this order. The Client is that of an
// administrator, whom no fault hits.
type Work interface {
	// Create creates the topic.
	Create(c *Client) error
	// Start starts the clients.
	Start()
	// Operate carries out a person's operation, if it fits this work.
	Operate(c *Client, s plan.Step) (fits bool)
	// Finish is called when the cluster has healed and the writers have ended. It waits until the
	// readers have everything, and records what the topic holds.
	Finish(c *Client) error
	// Check checks the history.
	Check(r *check.Report)
	// CheckRestored uses the topic after a restore from the backup, and compares it with the history.
	CheckRestored(c *Client, loss check.Loss, r *check.Report) error
}

// New returns the clients for a work of the plan.
func New(env *Env, w plan.Work) Work {
	t := topic{Env: env, Work: w}
	switch w.Kind {
	case plan.Stream:
		return &stream{t}
	case plan.Transactions:
		return &transactions{t}
	case plan.Pipeline:
		return &pipeline{t}
	case plan.Compared:
		return &compared{topic: t}
	case plan.Queue, plan.FIFO:
		return &queueWork{topic: t}
	case plan.AMQP:
		return newAMQPWork(t)
	case plan.Mirror:
		return &mirrorWork{topic: t}
	case plan.Replay:
		return &replay{queueWork: queueWork{topic: t}}
	}
	return &registers{topic: t}
}

// Node has the addresses of a broker.
type Node struct {
	ID                      int32
	Kafka, SQS, AMQP, Admin string
}

// Program is a client. name is new for each process.
type Program func(ctx context.Context, name string, dial platform.Dial)

// Cluster is what the clients need of the machines.
type Cluster interface {
	// Nodes returns the nodes that belong to the cluster, also those that are down.
	Nodes() []Node
	// RunClient runs a program on a machine of its own, until it returns. If a fault kills it, it is
	// started again. topic is that of its work; no fault hits a client without one.
	RunClient(ctx context.Context, name, topic string, p Program)
	// Acknowledged is called when a producer learns that an uncompressed record is stored.
	Acknowledged(send *history.Event)
	// Asks is called before a request to a node. refused is called if the node does not lead.
	Asks(node int32, topic [16]byte, partition int32) (refused func())
}

// Env is what the clients of a run share.
type Env struct {
	Plan    *plan.Plan
	History *history.History
	Cluster Cluster
	// Follow is consumetest.Follow. Nil: the command line's consumer does not run.
	Follow func(ctx context.Context, dial platform.Dial, brokers []string, topic, group string, read func(*kgo.Record)) error
	// StartSource starts the cluster at SourceAddress, on its earlier data. Only the simulation has it.
	StartSource func() (stop func())

	ctx     context.Context
	stop    context.CancelFunc
	loadEnd atomic.Int64 // see loads
	healed  chan struct{}

	mu      sync.Mutex
	running map[string]bool // by the name of each client: is it a writer?
}

// Begin prepares e for its clients.
func (e *Env) Begin(ctx context.Context) {
	e.ctx, e.stop = context.WithCancel(ctx)
	e.healed, e.running = make(chan struct{}), map[string]bool{}
}

// BeginLoad starts the time of the plan. Call it before Work.Start.
func (e *Env) BeginLoad() {
	if e.loadEnd.Store(int64(e.History.Now() + e.Plan.Duration)); e.Plan.Scenario != "" {
		e.loadEnd.Store(math.MaxInt64)
	}
}

// EndLoad ends the load of a scenario.
func (e *Env) EndLoad() { e.loadEnd.Store(0) }

// loads reports whether the load lasts for longer than some time.
func (e *Env) loads(more time.Duration) bool {
	return e.History.Now()+more < time.Duration(e.loadEnd.Load())
}

// Healed tells the writers to show that they work again, and to end then.
func (e *Env) Healed() { close(e.healed) }

// HasHealed reports whether Healed was called.
func (e *Env) HasHealed() bool {
	select {
	case <-e.healed:
		return true
	default:
		return false
	}
}

// Stop tells all clients to end.
func (e *Env) Stop() { e.stop() }

// Running returns the names of the clients that have not ended: the writers, or all.
func (e *Env) Running(onlyWriters bool) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e.running)), func(name string) bool { return onlyWriters && !e.running[name] })
}

// Administer runs f as a client whom no fault hits, and returns when it has ended.
func (e *Env) Administer(name string, f func(*Client)) {
	e.Cluster.RunClient(e.ctx, name, "", func(ctx context.Context, name string, dial platform.Dial) {
		c := newClient(ctx, topic{Env: e}, name, dial)
		defer c.close()
		f(c)
	})
}

// topic is the common part of all works.
type topic struct {
	*Env
	plan.Work

	spared   bool          // no fault hits its clients
	atSource bool          // they use the cluster at SourceAddress
	until    time.Duration // the time in the history at which its writers end early; 0: they do not
}

// onDuty reports whether the time of until has not come.
func (t topic) onDuty() bool { return t.until == 0 || t.History.Now() < t.until }

// crowd returns the number of clients in place of n, see plan.Work.Crowd.
func (t topic) crowd(n int) int { return n * max(t.Crowd, 1) }

// writers starts n clients that end by themselves, see Client.next.
func (t topic) writers(n int, role string, f func(*Client)) { t.start(n, role, true, f) }

// readers starts n clients that run until Env.Stop.
func (t topic) readers(n int, role string, f func(*Client)) { t.start(n, role, false, f) }

func (t topic) start(n int, role string, writer bool, f func(*Client)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	target := t.Topic
	if t.spared {
		target = ""
	}
	for i := range n {
		machine := fmt.Sprintf("%s%d", role, i+1)
		t.running[t.Topic+"/"+machine] = writer
		go func() {
			t.Cluster.RunClient(t.ctx, machine, target, func(ctx context.Context, name string, dial platform.Dial) {
				c := newClient(ctx, t, name, dial)
				c.machine, c.static = machine, t.Has(plan.Static) || t.Has(plan.HalfStatic) && i%2 == 1
				defer c.close()
				f(c)
			})
			t.mu.Lock()
			defer t.mu.Unlock()
			delete(t.running, t.Topic+"/"+machine)
		}()
	}
}
