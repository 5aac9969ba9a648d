package delivery

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/server/queue/share"
)

// maxPurgeStalls is how many time slices a purge waits for an index that does not advance.
const maxPurgeStalls = 500

// purging is one call of purge.
type purging struct {
	Decision
	next, end log.Offset // the records between them are left
}

// purge discards the committed records that wait for a group, without dead letters. Records that
// are delayed or in flight stay. After an error, some records may be discarded.
//
// Errors: NOT_LEADER_OR_FOLLOWER, GROUP_ID_NOT_FOUND, KAFKA_STORAGE_ERROR.
func (e *Engine) purge(group string) (*Decision, error) {
	p := purging{end: e.Log.HighWatermark()}
	for stalls := 0; stalls < maxPurgeStalls; {
		switch advanced, err := e.purgeStep(group, &p); {
		case err != nil:
			return nil, err
		case p.next >= p.end:
			return &p.Decision, nil
		case advanced:
		case timers.Sleep(e.life, timeSlice):
			stalls++
		default:
			return nil, kerr.NotLeaderForPartition
		}
	}
	return nil, fmt.Errorf("%w: the group's index has not reached offset %d yet", kerr.KafkaStorageError, p.next)
}

// purgeStep discards the next records that the index has read. Only the index knows which records
// are delayed or unwanted.
func (e *Engine) purgeStep(group string, p *purging) (advanced bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.catchUp(group)
	if err != nil {
		return false, err
	}
	if s.index.Full() {
		s.index.RefreshAll(e.Now().UnixMilli())
	}
	p.end = min(p.end, e.Log.ReadableEnd(s.config.ReadCommitted))
	if advanced, err = e.indexLocked(s, p.end); err != nil {
		return false, err
	}
	to := min(p.end, s.index.Fed())
	e.proposePassed(s, s.index.Pass(to))
	var ranges []share.Range
	for len(ranges) < share.MaxChangeRuns {
		if p.next = s.leader.NextAvailable(p.next, false); p.next >= to {
			break
		}
		r := share.Range{First: p.next, Last: min(s.leader.At(p.next).Last, to-1)}
		ranges, p.next, p.purged = append(ranges, r), r.Last+1, p.purged+count(r)
	}
	if len(ranges) > 0 {
		p.proposals = append(p.proposals, e.propose(s, s.leader.Skip(ranges)))
		e.wakeNextFetch(s) // later records of a key may be free
	}
	if s.refused() {
		return false, kerr.NotLeaderForPartition
	}
	return advanced || len(ranges) > 0, nil
}
