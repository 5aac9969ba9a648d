package leadership

import (
	"time"

	"balsa/log"
	"balsa/raft"
)

// A Table keeps the last leader of a group until it learns of another, so that clients notice nothing
// of a quick election. If none follows, that leader tells the other brokers that it no longer serves.

// unledGrace is how long an election may take before a broker reports that it does not lead.
const unledGrace = 2 * time.Second

// unled describes a local replica that knows no leader, or leads but has not committed an entry yet.
type unled struct {
	since time.Time
	epoch log.Epoch
}

// noteUnled records the leadership that a local replica reports. The caller holds t.mu.
func (t *Table) noteUnled(id raft.GroupID, l raft.Leadership) {
	u, was := t.unled[id]
	if t.serves(l) {
		delete(t.unled, id)
		return
	}
	if !was {
		u.since = time.Now()
	}
	t.unled[id] = unled{u.since, l.Epoch}
}

// notLed returns the groups for which other brokers may wrongly name this one as the leader, with their
// latest epochs.
func (t *Table) notLed() map[raft.GroupID]log.Epoch {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := map[raft.GroupID]log.Epoch{}
	for id, u := range t.unled {
		switch last := t.leaders[id].Leader; {
		case time.Since(u.since) < unledGrace:
		case !t.assigned(id):
			delete(t.unled, id)
		case u.epoch > 0 && (last == t.node || last == raft.NoNode):
			all[id] = u.epoch
		}
	}
	return all
}
