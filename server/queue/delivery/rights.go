package delivery

import (
	"sync"

	"balsa/log"
	"balsa/protocol/rules/bounds"
	"balsa/server/metadata/owner"
)

// rightsCache remembers GroupConfig.Verdict of the groups, because a queue asks for it every
// second.
type rightsCache struct {
	mu      sync.Mutex
	version uint64                   // Config.ConfigVersion of known; guarded by mu
	known   map[string]owner.Verdict // by group; guarded by mu
}

// rightsOf returns what the broker may do now for a group that has a state.
func (e *Engine) rightsOf(group string) owner.Verdict {
	c := &e.rights
	c.mu.Lock()
	defer c.mu.Unlock()
	tooMany := int64(len(c.known)) > e.Bounds.Limit(bounds.ShareGroups)
	if version := e.ConfigVersion(); c.known == nil || version != c.version || tooMany {
		c.version, c.known = version, map[string]owner.Verdict{}
	}
	rights, ok := c.known[group]
	if !ok {
		rights = e.GroupConfig(group).Verdict
		c.known[group] = rights
	}
	return rights
}

// Starts returns the share-partition start offset (SPSO) of each group, except dormant ones. A queue
// must keep all records from the lowest one on.
func (e *Engine) Starts() []log.Offset {
	var starts []log.Offset
	for group, start := range e.replicated.starts() {
		if !e.rightsOf(group).Dormant {
			starts = append(starts, start)
		}
	}
	return starts
}
