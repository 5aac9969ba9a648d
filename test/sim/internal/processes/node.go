package processes

import (
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/test/harness"
	"balsa/test/internal/check"
	"balsa/test/internal/lossy"
	"balsa/test/sim/internal/plan"
)

// node is a real broker.
type node struct {
	*harness.Node
	cluster *cluster
	admin   string
	removed atomic.Bool

	mu       sync.Mutex // guards the process, the disk and the fields below
	disk     *lossy.Disk
	holds    int  // faults that keep the process from starting
	expected bool // the process should run
	troubled bool // its disk stalls or fails
}

// CanTake reports whether real processes can take a step.
func CanTake(s plan.Step) bool {
	faults := []plan.StepKind{plan.Kill, plan.PowerCut, plan.Pause}
	if s.Target != plan.Client {
		faults = append(faults, plan.Restart, plan.SlowDisk, plan.FailDisk, plan.LoseDisk)
	}
	return !s.Kind.IsFault() || slices.Contains(faults, s.Kind)
}

// Inflict implements director.Cluster.
func (c *cluster) Inflict(s plan.Step, nodes []int32) (heal func() (fired bool)) {
	var healers []func()
	if s.Target == plan.Client {
		if heal := c.inflictOnClient(s); heal != nil {
			healers = append(healers, heal)
		}
	}
	if len(nodes) > 1 && (s.Kind == plan.Kill || s.Kind == plan.PowerCut) {
		for _, id := range nodes { // all stop at the same moment
			c.all()[id-1].signal(syscall.SIGSTOP)
		}
	}
	for _, id := range nodes {
		if heal := c.all()[id-1].inflict(s); heal != nil {
			healers = append(healers, heal)
		}
	}
	return func() bool {
		for _, heal := range healers {
			heal()
		}
		return len(healers) > 0
	}
}

// inflict returns nil if the node cannot have the fault now.
func (n *node) inflict(s plan.Step) (heal func()) {
	switch s.Kind {
	case plan.Pause:
		if n.signal(syscall.SIGSTOP) {
			return func() { n.signal(syscall.SIGCONT) }
		}
		return nil
	case plan.SlowDisk:
		return n.trouble("stall")
	case plan.FailDisk:
		return n.trouble("fail")
	}
	release := n.hold()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.healDisk() // a process cannot end while it waits for its disk
	if s.Kind == plan.Restart && n.Running() {
		_ = n.Signal(syscall.SIGCONT)
		_ = n.Stop(time.Minute) // after a fault of its disk it may end with an error
		n.expected = false
	}
	n.end()
	switch {
	case s.Kind == plan.PowerCut && n.disk != nil:
		seed := s.Seed + uint64(n.ID) // each disk keeps other pages
		loss, err := n.disk.Crash(int(seed*37%101), seed)
		if n.cluster.must(err); loss.PagesLost > 0 {
			n.cluster.Cover("reached", plan.LostPages)
		}
		n.cluster.must(n.disk.Mount())
	case s.Kind == plan.LoseDisk:
		n.cluster.must(os.RemoveAll(n.DataDir))
		if !slices.Contains(n.Argv, "--join") {
			others := slices.Delete(strings.Split(n.cluster.harness.Seeds(), ","), int(n.ID)-1, int(n.ID))
			n.Argv = append(n.Argv, "--join", strings.Join(others, ","))
		}
	}
	return release
}

func (n *node) signal(s syscall.Signal) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.Running() && n.Signal(s) == nil
}

// freeze returns when the process has stopped.
func (n *node) freeze() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.Running() && n.Pause() == nil
}

func (n *node) trouble(how string) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.disk == nil || n.troubled || n.holds > 0 {
		return nil
	}
	n.troubled = true
	n.cluster.must(n.disk.Ail(how))
	return func() {
		release := n.hold() // it starts a process that has ended because of its disk
		n.mu.Lock()
		n.healDisk()
		n.mu.Unlock()
		release()
	}
}

func (n *node) healDisk() {
	if n.troubled {
		// A node may end if its disk fails while it starts. In a scenario it has started before.
		n.troubled, n.expected = false, n.Running() || n.cluster.Env.Plan.Scenario != ""
		n.cluster.must(n.disk.Ail("heal"))
	}
}

// hold keeps the process from starting, until release is called.
func (n *node) hold() (release func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.holds++
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.holds--; n.holds == 0 && !n.Running() {
			n.end()
			n.cluster.must(n.Start())
			n.expected = true
		}
	}
}

func (n *node) kill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.healDisk()
	n.end()
}

// end kills the process, and reports one that has ended by itself. The caller holds n.mu.
func (n *node) end() {
	if n.Running() {
		_ = n.Kill()
	} else if n.expected {
		n.cluster.Violate(check.Crash, "%s has ended by itself:\n%s", n.Name, n.LastLines(30))
	}
	n.expected = false
}
