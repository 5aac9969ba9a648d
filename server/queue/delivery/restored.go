package delivery

import (
	"maps"
	"slices"
)

// Groups returns the ids of the groups that have a state, sorted.
func (s Snapshot) Groups() []string { return slices.Sorted(maps.Keys(s.groups)) }

// ParseMembership returns the group whose state an entry creates, replaces or deletes, and whether
// the group has a state afterwards. ok is false for all other entries.
func ParseMembership(payload []byte) (group string, exists, ok bool) {
	e, _, err := decodeEntryHeader(payload)
	return e.group, e.op != opDelete, err == nil && (e.op.hasEpoch() || e.op == opSnapshot)
}

// RenameEntries returns the payloads of the entries that move a group's state to another id. There
// are none if the group has no state, or if the other id has one.
func (e *Engine) RenameEntries(from, to string) [][]byte {
	state := e.replicated.stateOf(from)
	if state == nil || e.replicated.stateOf(to) != nil {
		return nil
	}
	moved := entry{op: opSnapshot, group: to, state: state}
	deleted := entry{op: opDelete, group: from, epoch: state.Epoch()}
	return [][]byte{moved.encode(), deleted.encode()}
}
