package delivery

import (
	"sync"

	"balsa/internal/rules/bounds"
	"balsa/log"
	"balsa/server/internal/owner"
)

// verdicts remembers GroupConfig.Verdict of the groups, because a queue asks for it every second.
type verdicts struct {
	mu      sync.Mutex
	version uint64                   // Config.ConfigVersion of known; guarded by mu
	known   map[string]owner.Verdict // by group; guarded by mu
}

// verdict returns what the broker may do now for a group that has a state.
func (e *Engine) verdict(group string) owner.Verdict {
	v := &e.verdicts
	v.mu.Lock()
	defer v.mu.Unlock()
	tooMany := int64(len(v.known)) > e.Bounds.Limit(bounds.ShareGroups)
	if version := e.ConfigVersion(); v.known == nil || version != v.version || tooMany {
		v.version, v.known = version, map[string]owner.Verdict{}
	}
	verdict, ok := v.known[group]
	if !ok {
		verdict = e.GroupConfig(group).Verdict
		v.known[group] = verdict
	}
	return verdict
}

// Starts returns the share-partition start offset (SPSO) of each group, except dormant ones. A queue
// must keep all records from the lowest one on.
func (e *Engine) Starts() []log.Offset {
	var starts []log.Offset
	for group, start := range e.replicated.starts() {
		if !e.verdict(group).Dormant {
			starts = append(starts, start)
		}
	}
	return starts
}
