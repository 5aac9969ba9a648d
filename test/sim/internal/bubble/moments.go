package bubble

import (
	"encoding/hex"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"balsa/log/vfs"
	"balsa/test/sim/internal/plan"
)

// moments holds the steps that wait for a node to reach a moment. It learns of moments from the
// logs and the disks of the nodes.
type moments struct {
	waits, rewrites atomic.Int64

	mu      sync.Mutex
	waiting []*waitingStep
}

type waitingStep struct {
	moment  plan.Moment
	group   string // is part of the line or path; empty: any
	reached chan int32
	taken   chan struct{}
}

// Await implements director.Cluster. Three in four waits are for a partition of the topic; the
// others also take a coordinator shard or the metadata.
func (w *World) Await(m plan.Moment, name string, most time.Duration) (node int32, release func()) {
	step := &waitingStep{moment: m, reached: make(chan int32, 1), taken: make(chan struct{})}
	if topic := w.topic(name); topic != nil && (m == plan.Rewrite || w.moments.waits.Add(1)%4 != 0 && m != plan.Fsync) {
		step.group = hex.EncodeToString(topic.ID[:])
	}
	w.moments.mu.Lock()
	w.moments.waiting = append(w.moments.waiting, step)
	w.moments.mu.Unlock()
	select {
	case node = <-step.reached:
	case <-time.After(most):
		w.moments.take(func(s *waitingStep) bool { return s == step })
	}
	return node, func() { close(step.taken) }
}

// take removes the first step that matches, and returns it or nil.
func (m *moments) take(match func(*waitingStep) bool) *waitingStep {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.waiting, match)
	if i < 0 {
		return nil
	}
	step := m.waiting[i]
	m.waiting = slices.Delete(m.waiting, i, i+1)
	return step
}

// reach holds the caller until a step that waits for this moment has begun.
func (m *moments) reach(n *node, moment plan.Moment, where string) {
	if step := m.take(func(s *waitingStep) bool { return s.moment == moment && strings.Contains(where, s.group) }); step != nil {
		step.reached <- n.id
		<-step.taken
	}
}

// onDisk is called before a broker changes its disk.
func (m *moments) onDisk(n *node, b *broker, op vfs.Op) {
	name := path.Base(op.Path)
	rewrites := hasGeneration(name)
	const stride = 7 // so that faults hit each step of a rewrite, up to the removal of the old files
	if (rewrites || op.Kind == vfs.OpRemove) && b.ready() && m.rewrites.Add(1)%stride == 0 {
		m.reach(n, plan.Rewrite, op.Path)
	}
	switch {
	case !b.ready():
		m.reach(n, plan.Recovery, op.Path)
	case rewrites:
		m.reach(n, plan.Compacting, op.Path)
	case strings.HasPrefix(name, "checkpoint"):
		m.reach(n, plan.Checkpoint, op.Path)
	case op.Kind == vfs.OpRemove:
		m.reach(n, plan.Deletion, op.Path)
	case op.Kind == vfs.OpSync:
		m.reach(n, plan.Fsync, op.Path)
	}
}

// logged are the messages that show a state worth reaching, with their moments.
var logged = map[string]plan.Moment{
	"raft: info: entering candidate state":                         plan.Candidacy,
	"raft: info: initial configuration":                            plan.Opening,
	"raft: info: election won":                                     plan.Election,
	"raft: debug: starting leadership transfer":                    plan.Transfer,
	"raft: info: updating configuration":                           plan.Membership,
	"removing uncommitted entries that conflict with the leader's": plan.Conflict,

	"lost the majority, stepping down":                           "",
	"log recovered after a crash":                                "",
	"an append in a pipeline was lost":                           "",
	"an append in a pipeline was refused":                        "",
	"log compacted":                                              "",
	"resetting the log to the leader's log start":                "",
	"rebuilding a damaged replica from the other replicas":       "",
	"replica is out of service until its log can be opened anew": "",
	"replica is open again":                                      "",
	"reassignment done":                                          "",
	"group member's session expired":                             "",
	"group member is fenced":                                     "",
	"transaction timed out and is aborted":                       "",
	"cannot write dead letters, trying again":                    "",
	"deleted an orphan in the archive":                           "",
	"restored a topic from the backup":                           "",
	"the journal is used again":                                  "",
	"the clock was set: locks and delays keep their length":      "",
}

// onLog is called for each line that a broker logs.
func (m *moments) onLog(n *node, message, line string) {
	if message == "finished messages freed" {
		n.world.Cover("queue", string(plan.Rewritten))
	}
	if moment, ok := logged[message]; ok {
		n.world.Cover("state", message)
		m.reach(n, moment, line)
	}
}
