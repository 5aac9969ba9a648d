package delivery

import "balsa/log"

// Refused says whether a record is not Done only because of groups whose filters refuse it. Such a group
// passes the record late, or never if it has no worker. Refused may read the record, so the caller must
// hold no mutex.
func (e *Engine) Refused(offset log.Offset) bool {
	var filtered []string
	for group, undecided := range e.replicated.undecided(offset) {
		if !undecided || e.verdict(group).Dormant {
			continue
		}
		if e.GroupConfig(group).Filter == "" {
			return false
		}
		filtered = append(filtered, group)
	}
	for _, group := range filtered {
		if e.countUnread(group, offset, offset+1).records > 0 {
			return false
		}
	}
	return len(filtered) > 0
}
