package nodes

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/node/peer"
)

const (
	// tickInterval is how often a node looks at itself and at its links. A change is sent at once.
	tickInterval = 500 * time.Millisecond
	// Without a change, reports are exchanged every restInterval. They are exchanged every doubtInterval
	// while a broker is not heard, and with a node whose clock disagrees.
	restInterval, doubtInterval = 10 * time.Second, time.Second
)

// reportService exchanges the reports of two nodes.
const reportService peer.Service[Report, Report] = peer.Report

// Config configures a Reporter. All fields are required.
type Config struct {
	Table    *Table
	Peers    *peer.Peers
	Replicas func() Replicas
	LeadsAny func() bool      // this node leads a partition or a coordinator shard
	Now      func() time.Time // the system clock
	Logger   *slog.Logger
}

// Reporter keeps a Table up to date, and tells the other nodes of this one.
type Reporter struct {
	config Config
	table  *Table

	looking sync.Mutex // held during look, so that an older look cannot replace a newer one

	mu    sync.Mutex // guards calls
	calls map[raft.NodeID]calls

	isolated, disputed bool // as last logged; only Run uses them
}

// calls describes this node's calls to another.
type calls struct {
	underWay bool      // one of Run
	began    time.Time // of the last one that was answered
}

// NewReporter returns a Reporter that answers the other nodes. Start Run as well.
func NewReporter(c Config) *Reporter {
	r := &Reporter{config: c, table: c.Table, calls: map[raft.NodeID]calls{}}
	peer.Handle(c.Peers, reportService, func(_ context.Context, from raft.NodeID, theirs Report) (Report, error) {
		r.table.changeRow(from, func(known *row) { known.record(theirs, time.Now()) })
		return r.reportFor(from, true), nil
	})
	return r
}

// Run ticks until ctx ends. A tick waits for no answer, so a node that hangs delays no report to the others.
func (r *Reporter) Run(ctx context.Context) {
	var calling sync.WaitGroup
	defer calling.Wait()
	tick := func() {
		r.Look()
		r.table.tick(time.Now(), r.config.LeadsAny)
		r.logChanges()
		for _, node := range r.takeDue(time.Now()) {
			calling.Go(func() {
				r.exchange(ctx, node)
				r.note(node, func(c *calls) { c.underWay = false })
			})
		}
	}
	tick()
	timers.Every(ctx, tickInterval, tick)
}

// Look puts the replicas, the links and the verdict on the clock into this node's report, as each tick does.
func (r *Reporter) Look() {
	r.looking.Lock()
	defer r.looking.Unlock()
	t, replicas, voters := r.table, r.config.Replicas(), r.table.metadata.Voters()
	t.change(func(s *state) { s.voters = voters })
	var hears []heard
	for _, node := range r.others() {
		if t.Hears(node) {
			hears = append(hears, heard{node, t.links.Incarnation(node)})
		}
	}
	clock := t.judgeClock(r.config.Now(), time.Now())
	t.changeRow(t.self, func(own *row) {
		own.Replicas, own.Hears = replicas, hears
		own.WrongClock = clock.outvoted || own.WrongClock && !clock.agreed // a witness may have gone
	})
}

// Exchange exchanges reports with all other nodes now. It returns when each has answered or failed.
func (r *Reporter) Exchange(ctx context.Context) {
	var calling sync.WaitGroup
	for _, node := range r.others() {
		calling.Go(func() { r.exchange(ctx, node) })
	}
	calling.Wait()
}

// others returns the other brokers and voters, sorted. A voter may not have registered yet.
func (r *Reporter) others() []raft.NodeID {
	t := r.table
	all := append(t.Brokers(), t.state.Load().voters...)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(node raft.NodeID) bool { return node == t.self })
}

// takeDue returns the nodes that must be called, and notes that a call to each is under way.
func (r *Reporter) takeDue(now time.Time) (due []raft.NodeID) {
	t, others, wall := r.table, r.others(), r.config.Now()
	own := t.row(t.self)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, node := range others {
		c, theirs, interval := r.calls[node], t.row(node), restInterval
		if len(own.Hears) < len(others) || !theirs.clock.IsZero() && theirs.clockLag(wall, now).Abs() > clockTolerance {
			interval = doubtInterval
		}
		news := t.present(node).Has != own.version
		if !c.underWay && (news || now.Sub(c.began) > interval-tickInterval/2) {
			c.underWay = true
			r.calls[node], due = c, append(due, node)
		}
	}
	return due
}

func (r *Reporter) note(node raft.NodeID, change func(*calls)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.calls[node]
	change(&c)
	r.calls[node] = c
}

// reportFor returns this node's report for another. A node that is not heard is probably down. If not, it
// gets the replicas in the answer to its own call.
func (r *Reporter) reportFor(node raft.NodeID, isAnswer bool) Report {
	t := r.table
	own := t.row(t.self).Report
	own.Clock, own.Has = r.config.Now().UnixMilli(), t.row(node).listed
	own.Brief = t.row(node).Has == own.version || !isAnswer && !t.Hears(node)
	return own
}

// exchange sends this node's report to another, and records the answer.
func (r *Reporter) exchange(ctx context.Context, node raft.NodeID) {
	own, began := r.reportFor(node, false), time.Now()
	theirs, err := peer.Call(ctx, r.config.Peers, node, reportService, own)
	now := time.Now()
	if err != nil || now.Sub(began) >= reportAge { // this process was paused, so the answer may be old
		return
	}
	r.table.changeRow(node, func(known *row) {
		known.record(theirs, now)
		if known.clock, known.answered = (time.Time{}), now; theirs.Clock != 0 {
			known.clock = time.UnixMilli(theirs.Clock)
		}
	})
	r.note(node, func(c *calls) { c.began = began })
}

// logChanges logs the beginning and the end of an isolation, and of a dispute about the clock. The disk's
// monitor logs a withdrawal.
func (r *Reporter) logChanges() {
	logger, isolated := r.config.Logger, r.table.state.Load().isolated >= lasting
	switch {
	case isolated && !r.isolated:
		logger.Warn("this node is isolated: it hears no majority or no controller. It sends clients to the others")
	case r.isolated && !isolated:
		logger.Info("this node is no longer isolated")
	}
	r.isolated = isolated
	switch clock := r.table.judgeClock(r.config.Now(), time.Now()); {
	case clock.ahead != 0 && !r.disputed:
		r.disputed = true
		logger.Error("the other nodes disagree with this node's clock, so it deletes nothing by age",
			"ahead", clock.ahead.Round(time.Second), "remedy", "set the clocks with NTP")
	case clock.agreed && r.disputed:
		r.disputed = false
		logger.Info("the other nodes agree with this node's clock again")
	}
}
