// Package health decides whether this node's disk works, and knows the verdicts of the other nodes.
// Leadership, the front ends and all reports read this one state (docs/internals/adr/0038-health.md).
//
// Only the probe touches the disk, so all methods answer while it hangs. They are safe for concurrent
// use. Healthy nodes send no messages.
package health

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/rules/nodestate"
	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/peer"
)

const (
	checkInterval = 500 * time.Millisecond
	probeInterval = time.Second
	// aloneInterval replaces probeInterval on a single node, which has nobody to hand over to.
	aloneInterval = 10 * time.Second
	// reportAge is how long the report of another node is valid.
	reportAge = 4 * time.Second
)

const healthService peer.Service[report, report] = peer.Health

// Config configures a Monitor. All fields are required.
type Config struct {
	FS   vfs.FS
	Dir  string
	Logs *WatchedFS // the file system of the replicas
	// Required names the files and folders in Dir that a running node always has.
	Required []string
	Full     func() bool // producers are refused for lack of space
	Damaged  func() bool // partition.Manager.HasDamage
	Stalled  func() bool // raft.Host.Stalled
	// DamagedMetadata reports whether raft.Metadata.Damage returns an error.
	DamagedMetadata func() bool
	// Recheck is partition.Manager.CheckAllFiles. It is called when required files have come back.
	Recheck func()
	Peers   *peer.Peers
	Brokers func() []raft.NodeID
	Voters  func() []raft.NodeID // of the metadata
	// Withdraw is called when Monitor.Withdrawn has changed. It must not touch the disk.
	Withdraw func(withdrawn bool)
	Logger   *slog.Logger
}

// Monitor watches the disk of one node.
type Monitor struct {
	config    Config
	withdrawn atomic.Bool
	overdue   bool       // a write was overdue at the last check; only check uses it
	files     identities // only probe uses it

	mu        sync.Mutex // guards the fields below
	probes    probes
	failures  failures
	condition nodestate.Condition
	heard     map[raft.NodeID]heard
}

type heard struct {
	report
	at time.Time
}

// New returns a Monitor that answers the other nodes.
func New(c Config) *Monitor {
	m := &Monitor{config: c, heard: map[raft.NodeID]heard{}}
	peer.Handle(c.Peers, healthService, func(_ context.Context, from raft.NodeID, r report) (report, error) {
		m.record(from, r)
		return m.report(), nil
	})
	return m
}

// Of returns the condition of a node's disk. It is Healthy for a node that has reported nothing lately.
func (m *Monitor) Of(node raft.NodeID) nodestate.Condition {
	m.mu.Lock()
	defer m.mu.Unlock()
	if node == m.config.Peers.Node() {
		return m.condition
	}
	if h := m.heard[node]; time.Since(h.at) < reportAge {
		return h.Condition
	}
	return nodestate.Healthy
}

// Withdrawn reports whether this node has left its Raft groups, and sends its clients to other nodes.
func (m *Monitor) Withdrawn() bool { return m.withdrawn.Load() }

// NeedsRestart reports whether required files were replaced by others. The node still has the former ones
// open, so it stays withdrawn.
func (m *Monitor) NeedsRestart() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return errors.Is(m.probes.err, errReplaced)
}

// Run probes and judges the disk until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { timers.Every(ctx, checkInterval, func() { m.check(ctx) }) })
	var succeeded time.Time // zero after a probe that has failed
	timers.Every(ctx, probeInterval, func() {
		if len(m.config.Brokers()) > 1 || time.Since(succeeded) >= aloneInterval || m.config.Logs.latest.Load() != nil {
			if succeeded = (time.Time{}); m.probe() {
				succeeded = time.Now()
			}
		}
	})
}

// probe reports whether the disk has worked in time.
func (m *Monitor) probe() bool {
	m.mu.Lock()
	m.probes.began = time.Now()
	lost, f := m.probes.lost(), m.failures
	m.mu.Unlock()
	err := m.files.check(m.config.FS, m.config.Dir, m.config.Required, lost)
	if err == nil {
		if lost {
			m.config.Recheck()
		}
		err = probeDisk(m.config.FS, m.config.Dir)
	}
	full, synced := m.config.Full(), time.Now()
	if isNoSpace(err) && full { // the node must stay in its groups, to learn what it may delete
		err = nil
	}
	if !full {
		f.look(m.config.Logs, m.config.Dir)
		f.tidy(m.config.FS, m.config.Dir, m.config.Required)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.probes.end(synced, err)
	if m.failures = f; full || m.probes.failure().Broken() { // the failures must not outlast that condition
		m.failures = failures{}
		m.config.Logs.latest.Store(nil)
	}
	return err == nil && m.probes.took[0] <= hangLimit && f.lasting == nil
}

// check updates the condition, and tells the other nodes of a fault or its end.
func (m *Monitor) check(ctx context.Context) {
	m.mu.Lock()
	p, f, was := m.probes, m.failures, m.condition
	m.mu.Unlock()
	is := m.judge(&p, &f, was)
	m.mu.Lock()
	m.condition = is
	m.mu.Unlock()
	switch {
	case is == was, is == nodestate.Full, is == nodestate.Damaged, is == nodestate.DamagedMetadata:
		// whoever finds these logs them
	case is != nodestate.Healthy:
		cause := fmt.Sprint("slowest fsync: ", p.slowest(time.Now()).Round(time.Millisecond))
		if is == nodestate.Unreliable {
			cause = f.err.Error()
		} else if p.err != nil {
			cause = p.err.Error()
		}
		m.config.Logger.Error("the disk is unhealthy",
			"condition", is, "dir", m.config.Dir, "cause", cause, "remedy", is.Remedy())
	case was != nodestate.Full:
		m.config.Logger.Info("the disk is healthy again", "dir", m.config.Dir)
	}
	if is != nodestate.Healthy || is != was || p.fastest() >= slowLimit {
		m.exchange(ctx)
		self, all := m.config.Peers.Node(), m.others()
		all[self] = m.report()
		m.withdraw(shouldWithdraw(self, m.Withdrawn(), m.config.Voters(), all))
	}
}

func (m *Monitor) judge(p *probes, f *failures, was nodestate.Condition) nodestate.Condition {
	// Two checks must find an overdue write, because each write seems so just after a pause of the process.
	overdue := p.pending(time.Now()) > hangLimit || m.config.Stalled()
	hangs := overdue && m.overdue || was == nodestate.Hung && p.took[0] > hangLimit
	m.overdue = overdue
	switch failure := p.failure(); {
	case failure.Broken():
		return failure
	case hangs:
		return nodestate.Hung
	case m.config.Full():
		return nodestate.Full
	case isSlow(p.fastest(), was == nodestate.Slow, m.others()):
		return nodestate.Slow
	case m.config.DamagedMetadata():
		return nodestate.DamagedMetadata
	case m.config.Damaged():
		return nodestate.Damaged
	case f.recur():
		return nodestate.Unreliable
	}
	return nodestate.Healthy
}

func (m *Monitor) withdraw(withdrawn bool) {
	if m.withdrawn.Swap(withdrawn) == withdrawn {
		return
	}
	if m.config.Withdraw(withdrawn); withdrawn {
		m.config.Logger.Warn("this node withdraws from the cluster because of its disk, and sends its clients away")
	} else {
		m.config.Logger.Info("this node returns to the cluster")
	}
}

// exchange sends this node's report to all others, and records theirs.
func (m *Monitor) exchange(ctx context.Context) {
	record := func(node raft.NodeID, r report, err error) {
		if err == nil || errors.Is(err, peer.ErrNoService) { // an earlier release counts as healthy
			m.record(node, r)
		}
	}
	peer.CallEach(ctx, m.config.Peers, m.config.Brokers(), healthService, m.report(), record)
}

func (m *Monitor) report() report {
	m.mu.Lock()
	defer m.mu.Unlock()
	return report{m.condition, m.probes.slowest(time.Now()), m.probes.fastest()}
}

func (m *Monitor) record(node raft.NodeID, r report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.heard[node] = heard{r, time.Now()}
}

// others returns the valid reports of the other nodes.
func (m *Monitor) others() map[raft.NodeID]report {
	m.mu.Lock()
	defer m.mu.Unlock()
	reports := map[raft.NodeID]report{}
	for node, h := range m.heard {
		if time.Since(h.at) < reportAge {
			reports[node] = h.report
		}
	}
	return reports
}
