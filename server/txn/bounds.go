package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/rules/bounds"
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

// countIDs counts the state for the limit on transactional ids.
func (l *Leader) countIDs(add func(user string, n int64)) {
	for id, t := range l.state.transactions {
		add(l.userOf(id), int64(idBytes+len(id)+len(t.partitions)*partitionBytes))
	}
}

// admit accepts more bytes for a transactional id. Call written when the outcome of the write is
// known.
func (l *Leader) admit(now time.Time, id string, bytes int) (written func(), err *kerr.Error) {
	if bytes == 0 {
		return func() {}, nil
	}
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
