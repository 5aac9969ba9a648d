package processes

import (
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"balsa/test/sim/internal/plan"
)

// Await implements director.Cluster. From outside only a compaction can be seen. It waits only in a scenario,
// because its signals would end the pauses of other steps.
func (c *cluster) Await(m plan.Moment, _ string, most time.Duration) (node int32, release func()) {
	visible := m == plan.Compacting && c.Env.Plan.Scenario != ""
	for end := time.Now().Add(most); visible && time.Now().Before(end); time.Sleep(time.Millisecond) {
		for _, n := range c.all() {
			if !n.compacts() || !n.freeze() {
				continue
			}
			if n.compacts() {
				return n.ID, func() { n.signal(syscall.SIGCONT) }
			}
			n.signal(syscall.SIGCONT)
		}
	}
	return 0, func() {}
}

// compacts reports whether a segment has its replacement beside it.
func (n *node) compacts() bool {
	segments, _ := filepath.Glob(filepath.Join(n.DataDir, "logs", "*", "*.log")) // the pattern is valid
	seen := map[string]bool{}
	for _, segment := range segments {
		dir, name := filepath.Split(segment)
		base, _, _ := strings.Cut(name, ".")
		if seen[dir+base] {
			return true
		}
		seen[dir+base] = true
	}
	return false
}
