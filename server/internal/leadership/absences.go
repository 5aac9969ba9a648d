package leadership

import (
	"sync"

	"balsa/raft"
)

// absences counts for how many checks in a row no broker has reached another. Safe for concurrent use.
type absences struct {
	mu     sync.Mutex
	checks map[raft.NodeID]int // guarded by mu
}

// check is called once in each contactInterval. An isolated node knows nothing of the others.
func (a *absences) check(v *View) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.checks
	a.checks = map[raft.NodeID]int{}
	for node := range v.Image().Brokers {
		if !v.Alive(node) && !v.Contact.Isolated() {
			a.checks[node] = before[node] + 1
		}
	}
}

// lasts reports whether a broker has been absent for longer than recentTime.
func (a *absences) lasts(node raft.NodeID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.checks[node] >= lastingChecks
}
