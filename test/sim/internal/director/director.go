// Package director carries out a plan on a cluster: it starts the clients, causes the faults, waits
// until everything has healed, and checks the history.
package director

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// Cluster is a set of machines, simulated or real. Its methods are safe for concurrent use.
type Cluster interface {
	work.Cluster
	// Await waits for at most some time until a node reaches a moment. The node is held there until
	// release is called. It returns 0 if no node does.
	Await(m plan.Moment, topic string, most time.Duration) (node int32, release func())
	// Replicas returns the nodes of a partition, the leader first.
	Replicas(topic string, partition int32) []int32
	// Inflict begins a fault at some nodes; at a client if there are none. heal ends it, and
	// reports whether it has had an effect.
	Inflict(s plan.Step, nodes []int32) (heal func() (fired bool))
	// AddNode starts a node that joins the cluster.
	AddNode() error
	// RemoveNode stops a node for good.
	RemoveNode(id int32)
	// Note adds a line to the log of the run.
	Note(format string, args ...any)
}

// Result is the outcome of a run.
type Result struct {
	Violations check.Report
	// Covered counts the faults that fired, the operations that succeeded and the states that were
	// reached.
	Covered  map[string]int
	Duration time.Duration // until the clients have ended
	Outages  []Outage      `json:",omitempty"` // of the faults of nodes in a scenario
}

// Outage is the time from the start of a fault until the clients made progress again.
type Outage struct {
	Fault  plan.StepKind
	Lasted time.Duration
}

// Director runs one plan.
type Director struct {
	Env     *work.Env
	Cluster Cluster
	// OnLoad is called when the load begins. It may be nil.
	OnLoad func()

	ctx     context.Context      //nolint:containedctx // of Run
	works   map[string]work.Work // by topic
	scratch scratchTopics
	nodes   sync.Mutex // held while a node is drained, added or removed

	// A node that is stopped for good is like a lost disk until it has left the metadata and all
	// partitions. No group need survive both at once.
	leaving, lostDisk atomic.Bool

	mu           sync.Mutex // guards the fields below
	result       Result
	disturbances []disturbance
}

// Cover counts something that the run has covered. It is safe for concurrent use.
func (d *Director) Cover(class, what string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.result.Covered == nil {
		d.result.Covered = map[string]int{}
	}
	d.result.Covered[class+": "+what]++
}

// Violate reports a broken promise. It is safe for concurrent use.
func (d *Director) Violate(kind check.Kind, format string, args ...any) {
	d.ViolateAt(kind, &history.Event{End: d.Env.History.Now()}, format, args...)
}

// ViolateAt is Violate for a promise that an event breaks.
func (d *Director) ViolateAt(kind check.Kind, e *history.Event, format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.result.Violations.Add(kind, e, format, args...)
}

// Result returns what the run has found so far.
func (d *Director) Result() Result {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.result
}

// Run carries the plan out on a cluster whose nodes were started. It ends the clients and leaves
// the nodes running. It reports whether the cluster has healed.
func (d *Director) Run(ctx context.Context) (healed bool) {
	d.ctx = ctx
	d.Env.Begin(ctx)
	var err error
	d.Env.Administer("admin", func(c *work.Client) { err = d.direct(c) })
	d.Env.Stop()
	if err == nil {
		err = d.awaitClients(false)
	}
	var report check.Report
	if err == nil {
		for _, w := range d.works {
			w.Check(&report)
		}
	} else {
		d.Violate(check.Stuck, "%v", err)
	}
	events := d.Env.History.Events(func(*history.Event) bool { return true })
	check.Denials(events, &report)
	check.Errors(events, d.Env.Plan.Calm(), &report)
	for _, e := range events {
		if e.Op == history.Reached {
			d.Cover("reached", e.Label)
		} else if e.Op != history.Other {
			d.Cover("client", fmt.Sprint(e.Op, " ", e.Outcome))
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.result.Violations = append(d.result.Violations, report...)
	return err == nil
}

func (d *Director) direct(c *work.Client) error {
	if err := d.create(c); err != nil {
		return err
	}
	before, err := epochs(c)
	if err != nil {
		return err
	}
	stopTrying := d.tryDoors(c)
	err = d.load(c)
	if stopTrying(); err != nil {
		return err
	}
	d.Cluster.Note("all faults have ended")
	if err := d.AwaitHealth(c); err != nil {
		return err
	}
	d.Cluster.Note("the cluster is healthy")
	d.Env.Healed()
	if err := d.awaitClients(true); err != nil {
		return err
	}
	if err := d.finish(); err != nil {
		return err
	}
	if len(d.Env.Plan.Steps) == 0 {
		if err := d.checkEpochs(c, before); err != nil {
			return err
		}
	}
	return errors.Join(d.checkScratchTopics(c), d.checkKept(c), d.AwaitHealth(c))
}

func (d *Director) create(c *work.Client) error {
	if err := d.AwaitHealth(c); err != nil {
		return fmt.Errorf("at the start: %w", err)
	}
	if err := d.spreadShards(c); err != nil {
		return err
	}
	if err := d.createKept(c); err != nil {
		return err
	}
	d.works = map[string]work.Work{}
	for _, w := range d.Env.Plan.Work {
		d.works[w.Topic] = work.New(d.Env, w)
		if err := d.works[w.Topic].Create(c); err != nil {
			return fmt.Errorf("create %s: %w", w.Topic, err)
		}
		d.Cover("work", string(w.Kind))
		for _, o := range w.With {
			d.Cover("work", "with "+string(o))
		}
	}
	return nil
}

// load runs the clients and the steps, and returns when all faults have ended.
func (d *Director) load(c *work.Client) error {
	if a := d.Env.Plan.Archive; a != nil {
		time.Sleep(a.Warmup)
	} else if at := d.Env.Plan.TickAt; at > 0 {
		time.Sleep(time.Until(time.Now().Add(at).Truncate(time.Minute).Add(time.Minute - at)))
	}
	if d.OnLoad != nil {
		d.OnLoad()
	}
	d.Cluster.Note("the load begins")
	d.Env.BeginLoad()
	for _, w := range d.works {
		w.Start()
	}
	if d.Env.Plan.Scenario != "" {
		return d.takeRounds(c)
	}
	wait := d.takeAll(d.Env.Plan.Steps)
	time.Sleep(d.Env.Plan.Duration)
	wait()
	return nil
}

// takeAll takes each step at its time from now on. wait returns when all have ended.
func (d *Director) takeAll(steps []plan.Step) (wait func()) {
	var taking sync.WaitGroup
	for _, s := range steps {
		taking.Go(func() {
			time.Sleep(s.At)
			d.take(s)
		})
	}
	return taking.Wait
}

// finish finishes all works at the same time.
func (d *Director) finish() error {
	errs := make(chan error, len(d.works))
	for _, w := range d.works {
		go d.Env.Administer("final", func(c *work.Client) { errs <- w.Finish(c) })
	}
	var err error
	for range d.works {
		err = errors.Join(err, <-errs)
	}
	return err
}

// awaitClients waits until the writers have ended, or all clients.
func (d *Director) awaitClients(onlyWriters bool) error {
	for began := time.Now(); time.Since(began) < work.Timeout; time.Sleep(100 * time.Millisecond) {
		if len(d.Env.Running(onlyWriters)) == 0 {
			return nil
		}
	}
	return fmt.Errorf("these clients make no progress: %s", strings.Join(d.Env.Running(onlyWriters), ", "))
}
