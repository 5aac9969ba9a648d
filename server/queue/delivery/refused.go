package delivery

import (
	"slices"

	"balsa/log"
)

// Refused says whether a record is not Done only because of groups whose filters refuse it. Such a group
// passes the record late, or never if it has no worker. Refused may read the record, so the caller must
// hold no mutex.
func (e *Engine) Refused(offset log.Offset) bool {
	filtered, _ := e.undecidedGroups(offset)
	if slices.ContainsFunc(filtered, func(group string) bool { return e.GroupConfig(group).Filter == "" }) {
		return false
	}
	for _, group := range filtered {
		if e.countUnread(group, offset, offset+1).records > 0 {
			return false
		}
	}
	return len(filtered) > 0
}
