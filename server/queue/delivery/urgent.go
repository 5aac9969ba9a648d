package delivery

import "time"

// urgentMemory is how long after a record with high priority Urgent reads new records to look for more.
const urgentMemory = time.Minute

// Urgent says whether a group's next record has high priority, so that a fetch of several partitions
// asks this one first. In a partition without such records it takes no lock.
func (e *Engine) Urgent(group string) bool {
	if seen := e.urgentSeen.Load(); seen == 0 || e.Now().Sub(time.UnixMilli(seen)) > urgentMemory {
		return false
	}
	e.indexPiece(group, indexScope{}, &cpuBudget{left: requestBudget}) // the records that have just arrived
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	return err == nil && !s.config.Paused && e.noteUrgent(s)
}

// noteUrgent says whether the next record of s has high priority, and notes that for Urgent. The
// caller holds e.mu.
func (e *Engine) noteUrgent(s *sharePartition) bool {
	now := e.Now().UnixMilli()
	urgent := s.index.Urgent(now)
	if urgent {
		e.urgentSeen.Store(now)
	}
	return urgent
}
