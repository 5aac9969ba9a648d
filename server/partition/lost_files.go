package partition

import (
	"errors"
	"maps"
	"slices"

	"balsa/log"
)

// fileChecks is the number of intact replicas whose files one sweep checks.
const fileChecks = 200

// checkFiles finds replicas whose files were deleted while the node runs. They are then rebuilt, if the
// other voters can do that. It goes on after the replica at which its last call has stopped.
func (m *Manager) checkFiles() {
	if len(m.unchecked) == 0 {
		m.mu.RLock()
		m.unchecked = slices.Collect(maps.Keys(m.replicas))
		m.mu.RUnlock()
	}
	for intact := 0; intact < fileChecks && len(m.unchecked) > 0; m.unchecked = m.unchecked[1:] {
		r := m.lookup(m.unchecked[0])
		if r == nil || r.takenOut() || r.plog.Ephemeral() {
			continue
		}
		if err := r.plog.CheckFiles(); errors.Is(err, log.ErrCorrupt) {
			m.outdate(r, err)
		} else {
			intact++
		}
	}
}

func (m *Manager) outdate(r *localReplica, reason error) {
	m.syncing.Lock()
	defer m.syncing.Unlock()
	// Without logsDir the volume may only be unmounted. The whole node withdraws then.
	if mounted, _ := m.FS.Exists(m.logsDir); !mounted || m.lookup(r.id) != r {
		return
	}
	if err := r.group.Outdate(reason); err != nil {
		m.Logger.Error("cannot note that a replica has lost files", "group", r.id, "err", err)
	}
}
