// Package health judges this node's disk, and puts the result into the node's report. Leadership, the front
// ends and the commands all read it there (docs/internals/adr/0038-health.md).
//
// Only the probe touches the disk, so all methods answer while it hangs. They are safe for concurrent use.
package health

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/protocol/rules/nodestate"
	"balsa/server/node/nodes"
)

const (
	checkInterval = 500 * time.Millisecond
	probeInterval = time.Second
	// aloneInterval replaces probeInterval on a single node, which has nobody to hand over to.
	aloneInterval = 10 * time.Second
	// exchangeTimeout is how long a check waits for the reports of the other nodes.
	exchangeTimeout = time.Second
)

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
	Nodes   *nodes.Table
	// Exchange is nodes.Reporter.Exchange.
	Exchange func(context.Context)
	// Withdraw is called when nodes.Table.Withdrawn has changed. It must not touch the disk.
	Withdraw func(withdrawn bool)
	Logger   *slog.Logger
}

// Monitor watches the disk of one node.
type Monitor struct {
	config Config
	files  identities // only probe uses it

	// Only check uses these:
	overdue   bool // a write was overdue at the last check
	condition nodestate.Condition

	mu       sync.Mutex // guards the fields below
	probes   probes
	failures failures
}

// New returns a Monitor. Start Run as well.
func New(c Config) *Monitor { return &Monitor{config: c} }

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
		alone := len(m.config.Nodes.Brokers()) <= 1
		if !alone || time.Since(succeeded) >= aloneInterval || m.config.Logs.latest.Load() != nil {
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
	return err == nil && m.probes.took[0] <= nodes.HangLimit && f.lasting == nil
}

// check updates the condition, and tells the other nodes of a fault or its end.
func (m *Monitor) check(ctx context.Context) {
	m.mu.Lock()
	p, f := m.probes, m.failures
	m.mu.Unlock()
	was := m.condition
	is := m.judge(&p, &f, was)
	m.condition = is
	m.config.Nodes.SetDisk(nodes.Disk{Condition: is, Slowest: p.slowest(time.Now()), Fastest: p.fastest()})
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
	if is != nodestate.Healthy || is != was || p.fastest() >= nodes.SlowLimit {
		within, cancel := context.WithTimeout(ctx, exchangeTimeout)
		defer cancel()
		m.config.Exchange(within)
		m.withdraw(m.config.Nodes.ShouldWithdraw(time.Now()))
	}
}

func (m *Monitor) judge(p *probes, f *failures, was nodestate.Condition) nodestate.Condition {
	// Two checks must find an overdue write, because each write seems so just after a pause of the process.
	overdue := p.pending(time.Now()) > nodes.HangLimit || m.config.Stalled()
	hangs := overdue && m.overdue || was == nodestate.Hung && p.took[0] > nodes.HangLimit
	m.overdue = overdue
	switch failure := p.failure(); {
	case failure.Broken():
		return failure
	case hangs:
		return nodestate.Hung
	case m.config.Full():
		return nodestate.Full
	case m.config.Nodes.IsSlow(p.fastest(), was == nodestate.Slow, time.Now()):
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
	if m.config.Nodes.Withdrawn() == withdrawn {
		return
	}
	m.config.Nodes.SetWithdrawn(withdrawn)
	if m.config.Withdraw(withdrawn); withdrawn {
		m.config.Logger.Warn("this node withdraws from the cluster because of its disk, and sends its clients away")
	} else {
		m.config.Logger.Info("this node returns to the cluster")
	}
}
