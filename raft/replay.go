package raft

import (
	"fmt"

	"balsa/log"
	"balsa/log/batch"
)

// replayBytes is how much of the log Replay reads at once.
const replayBytes = 1 << 20

// Replay calls fn with the stored batch of every applied entry in the log, in order, and returns
// the log's first offset. Entries that are applied during the call may be missing. A batch is valid
// only until fn returns. Replay fails if a checkpoint deletes entries meanwhile; it may be called
// again.
func (g *Group) Replay(fn func(batch.Batch) error) (start log.Offset, err error) {
	g.state.mu.Lock() // so that the state machine has exactly the entries up to applied
	applied := min(g.state.applied, g.plog.LastIndex())
	g.state.mu.Unlock()
	next := g.plog.FirstIndex()
	if start, err = g.plog.OffsetOf(next); err != nil {
		return 0, fmt.Errorf("replay %s: %w", g.id, err)
	}
	var buffer []byte
	for next <= applied {
		s, last, err := g.plog.ReadEntries(next, applied, replayBytes)
		if err != nil {
			return 0, fmt.Errorf("replay %s: %w", g.id, err)
		}
		buffer, err = s.AppendVerified(buffer[:0])
		s.Release()
		if err != nil {
			return 0, fmt.Errorf("replay %s: %w", g.id, err)
		}
		for b := batch.Batch(buffer); len(b) > 0; {
			h, err := batch.ParseHeader(b)
			if err != nil {
				return 0, fmt.Errorf("replay %s: %w", g.id, err)
			}
			if err := fn(b[:h.Length]); err != nil {
				return 0, err
			}
			b = b[h.Length:]
		}
		next = last + 1
	}
	return start, nil
}
