package txn

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/bounds"
)

const (
	// idBytes is the memory of a transactional id without its text.
	idBytes = 160
	// partitionBytes is the memory of a partition in an open transaction.
	partitionBytes = 48
	// freePartitions is how many partitions a transaction can have without a check. So the
	// producers of a user with too many ids go on.
	freePartitions = 64
)

func (l *Leader) userOf(id string) string {
	return l.env.Bounds.UserOf(bounds.TransactionalID, id)
}

func (t *stored) size(id string) int64 {
	return int64(idBytes + len(id) + len(t.partitions)*partitionBytes)
}

// countIDs counts the state for the limit on transactional ids.
func (l *Leader) countIDs(add func(user string, n int64)) {
	for id, t := range l.state.transactions {
		if a := l.active[id]; a == nil || !a.deleting {
			add(l.userOf(id), t.size(id))
		}
	}
}

// evictIDs is a bounds.EvictFunc. It lets the ids that a user has not used for the longest time expire
// early.
//
// An id stays for its transaction timeout after its last use. For that long its producer may repeat a
// commit, as Flink does after a restart. No newer id goes in its place, because then a flood of ids
// would push out the running producers that have short timeouts.
func (l *Leader) evictIDs(now time.Time, user string, amount int64) (removed int64) {
	if !l.env.ClockAgreed.Holds(now) {
		return 0
	}
	type idle struct {
		id    string
		since int64
	}
	var ids []idle
	for id, t := range l.state.transactions {
		if !t.Status.open() && !l.busy(id) && id != l.admitting && l.userOf(id) == user {
			ids = append(ids, idle{id, t.UpdateTime})
		}
	}
	slices.SortFunc(ids, func(a, b idle) int {
		if a.since != b.since {
			return cmp.Compare(a.since, b.since)
		}
		return cmp.Compare(a.id, b.id)
	})
	for i := 0; i < len(ids) && amount > 0; i++ {
		id := ids[i].id
		t := l.state.transactions[id]
		if amount -= t.size(id); now.UnixMilli()-t.UpdateTime > int64(t.Timeout) {
			removed += t.size(id)
			l.deleteID(id)
		}
	}
	return removed
}

// admit accepts more bytes for a transactional id. Call written when the outcome of the write is
// known.
func (l *Leader) admit(now time.Time, id string, bytes int) (written func(), err *kerr.Error) {
	if bytes == 0 {
		return func() {}, nil
	}
	l.admitting = id
	written, refused := l.tally.Take(now, l.userOf(id), int64(bytes))
	if refused != nil {
		return nil, kerr.PolicyViolation
	}
	return written, nil
}

// idGrowth returns the bytes that InitProducerId adds.
func (l *Leader) idGrowth(id string) int {
	if l.state.transactions[id] != nil {
		return 0
	}
	return idBytes + len(id)
}

// partitionGrowth returns the bytes to check if a transaction gets more partitions.
func (t *stored) partitionGrowth(more int) int {
	if len(t.partitions)+more <= freePartitions {
		return 0
	}
	return more * partitionBytes
}
