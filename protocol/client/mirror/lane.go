package mirror

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/timers"
	"balsa/protocol/rules/mirroring"
)

// partition is a partition of a topic, as one refresh has seen it.
type partition struct {
	topic *topic
	index int32
}

type partitionKey struct {
	topic string
	index int32
}

func (p partition) key() partitionKey   { return partitionKey{p.topic.name, p.index} }
func (p partition) progress() *progress { return p.topic.progress[p.index] }
func (p partition) sourceEpoch() int32  { return p.topic.source.leaders[p.index].epoch }
func (p partition) targetLeader() int32 { return p.topic.target.leaders[p.index].node }

func (p partition) leaders() [2]leader {
	return [2]leader{p.topic.source.leaders[p.index], p.topic.target.leaders[p.index]}
}

// assignment is the work of a lane. It does not change.
type assignment struct {
	partitions []partition // ordered by topic
	fetchBytes int32
}

// cursor is a lane's position in a partition. After any error the lane forgets the position, and
// locates it again. Two lanes may have a cursor for the same partition while its leader moves: the
// target accepts each offset from only one of them.
type cursor struct {
	partition

	located bool
	retry   time.Time // the earliest time for the next attempt to locate it

	start, end int64           // of the copy, when the writes in flight have succeeded
	from       int64           // the next offset to fetch; beyond end if the source begins later
	last       mirroring.Batch // the last batch of the copy when the cursor was located
	unverified bool            // the next fetch must show that the source still has last
	hasRecords bool            // the copy has a batch
}

// lane copies the partitions that one broker of the source leads. It fetches the next records while
// the last ones are being written. Its goroutine ends with end or with the Mirror.
type lane struct {
	*Mirror

	broker   *kgo.Broker
	assigned atomic.Pointer[assignment]
	end      context.CancelFunc

	// Only the lane's goroutine uses these.
	work    *assignment
	cursors []*cursor // in the order of work
	byKey   map[partitionKey]*cursor
	names   map[[16]byte]string // of the source's topics
	first   int                 // the cursor with which the next fetch begins
	busy    int32               // the partitions that had records in the last fetch
	size    int32               // of the next fetch, in bytes
	due     time.Time           // when the next step should begin
	writing []*write            // in flight; all are from one fetch
}

func (m *Mirror) startLane(ctx context.Context, node int32, work *assignment) *lane {
	ctx, cancel := context.WithCancel(ctx)
	l := &lane{Mirror: m, broker: m.Source.Broker(int(node)), end: cancel, size: leastFetchBytes}
	l.assigned.Store(work)
	m.working.Go(func() {
		defer l.awaitWrites()
		for timers.Sleep(ctx, l.step(ctx)) {
		}
	})
	return l
}

// step fetches once, and begins to write. It returns the pause before the next step.
func (l *lane) step(ctx context.Context) time.Duration {
	l.adopt()
	l.locate(ctx)
	writes, bytes, asked := l.fetch(ctx)
	l.confirmRules(ctx, writes)
	l.startWrites(ctx, writes)
	pause := l.charge(bytes, time.Now())
	switch {
	case asked == 0:
		pause = pollInterval
	case bytes < int(l.size)/4:
		// Without fetch sessions each fetch costs the source some work for each partition.
		pause = max(pause, time.Duration(asked)*50*time.Microsecond)
	}
	l.due = time.Now().Add(pause)
	return pause
}

// adopt takes over the latest assignment.
func (l *lane) adopt() {
	work := l.assigned.Load()
	if work == l.work {
		return
	}
	l.awaitWrites() // their results belong to the present cursors
	earlier := l.byKey
	l.work, l.cursors = work, make([]*cursor, len(work.partitions))
	l.byKey, l.names = make(map[partitionKey]*cursor, len(work.partitions)), map[[16]byte]string{}
	for i, p := range work.partitions {
		c := earlier[p.key()]
		if c == nil || c.progress() != p.progress() || c.leaders() != p.leaders() {
			c = &cursor{} // a new leader on either side may have another log
		}
		c.partition = p
		l.cursors[i], l.byKey[p.key()], l.names[p.topic.source.id] = c, c, p.topic.name
	}
}

// fail makes the lane locate a cursor again, after a pause.
func (l *lane) fail(c *cursor, err error) {
	pause := refreshPause
	if errors.Is(err, errOvertaken) { // the other command may go on undisturbed for a moment
		pause += rand.N(refreshPause)
	} else if p := c.progress().fail(err); p != nil {
		// Each attempt fetches again, so a lasting problem such as a full disk must not load the source.
		pause = min(max(pause, time.Since(p.since)/2), refreshInterval)
		if !isFinal(err) {
			l.refreshSoon()
		}
	}
	c.located, c.retry = false, time.Now().Add(pause)
}

// byTopic yields the runs of elements that belong to one topic.
func byTopic[T interface{ key() partitionKey }](all []T) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for len(all) > 0 {
			n := 1
			for n < len(all) && all[n].key().topic == all[0].key().topic {
				n++
			}
			if !yield(all[:n]) {
				return
			}
			all = all[n:]
		}
	}
}
