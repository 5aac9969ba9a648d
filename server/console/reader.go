package console

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/memory"
	"balsa/protocol/client/operator"
	"balsa/protocol/client/schemas"
	"balsa/protocol/queue"
)

const (
	fetchBytes     = 1 << 20   // for each partition in a request, to search
	pageFetchBytes = 128 << 10 // likewise, to show a page
	fetchAllBytes  = 16 << 20  // for all partitions in a request
	windowBytes    = 4 << 20   // of a window, estimated from the size of the records before it
	maxWindowBytes = 16 << 20  // limit of a window: with larger records, it gets fewer of them
	maxWindow      = 50_000    // records of a window
	maxDecoded     = 10_000    // likewise, if they may have to be decoded

	readCommitted = 1 // the isolation level
)

// message is a record as a list shows it.
type message struct {
	Partition int32
	Offset    int64
	Time      time.Time
	Key       string
	HasKey    bool
	Value     string
	HasValue  bool
	Size      int // bytes of key, value and headers
	Headers   int

	Status queue.Status // in a queue
	DueIn  string
	Reason string // of a dead letter

	Undecoded error       // why a value that names a schema is shown as bytes
	Doubt     string      // why another client may read the key or the value as something else
	record    *kgo.Record // until window.decodeFound
}

func messageOf(r *kgo.Record) message {
	m := message{
		Partition: r.Partition, Offset: r.Offset, Time: r.Timestamp, Key: line(r.Key), HasKey: r.Key != nil,
		Value: line(r.Value), HasValue: r.Value != nil, Size: len(r.Key) + len(r.Value), Headers: len(r.Headers),
	}
	for _, h := range r.Headers {
		m.Size += len(h.Key) + len(h.Value)
	}
	return m
}

// decoder turns the keys and values that have a schema into JSON.
type decoder func(*kgo.Record) schemas.Decoded

// showDecoded replaces the key and the value by their JSON.
func (m *message) showDecoded(d schemas.Decoded) {
	m.Key, m.Value, m.Undecoded = line(d.Key), line(d.Value), d.ValueErr
	for _, schema := range []*schemas.Schema{d.KeySchema, d.ValueSchema} {
		if schema != nil && schema.Doubt != "" {
			m.Doubt = schema.Doubt
		}
	}
}

// cursor is the position of a reading in one partition.
type cursor struct {
	partition int32
	from, to  int64     // the offsets left to read: [from, to)
	found     []message // messages for first, in reading order; at most reading.limit
	size      int64     // bytes of a record; 0: unknown
}

func (l *cursor) done() bool { return l.from >= l.to }

// reading reads messages of several partitions, either backwards from their ends or forwards from
// their beginnings. It holds no more than a few megabytes, unless a batch is larger.
type reading struct {
	cluster     kmsg.Requestor
	ops         *operator.Cluster
	topic       string
	cursors     []*cursor
	newestFirst bool
	uncommitted bool                                    // also records of open and aborted transactions
	limit       int                                     // messages of the result
	matches     func(*kgo.Record) bool                  // nil: all
	skip        func(partition int32, from int64) int64 // see source
	annotate    func(*message, *kgo.Record)
	until       time.Time // time limit of a search; zero: the reading ends after memory.ConsolePage

	decode decoder // nil: messages are shown as stored

	bytes   int64                  // that were read
	failed  []int32                // partitions that could not be read
	stalled *operator.ArchiveError // of a partition that could not be read because of the archive
}

// run reads until there are enough messages, or the reading is over.
func (r *reading) run(ctx context.Context) error {
	for !r.enough() {
		if err := r.round(ctx); err != nil {
			return err
		}
		full := r.bytes >= memory.ConsolePage.Bytes()
		if r.until.IsZero() && full || !r.until.IsZero() && time.Now().After(r.until) {
			return nil
		}
	}
	return nil
}

// enough says whether the result is complete. The result has the first messages of all partitions
// together, so each partition must have been read far enough. A search has a time limit, so it
// takes any matches.
func (r *reading) enough() bool {
	found, done := 0, true
	for _, l := range r.cursors {
		found += len(l.found)
		done = done && r.satisfied(l)
	}
	return done || !r.until.IsZero() && found >= r.limit
}

func (r *reading) satisfied(l *cursor) bool { return l.done() || len(l.found) >= r.limit }

// round reads the next records of each cursor.
func (r *reading) round(ctx context.Context) error {
	var windows []*window
	for _, l := range r.cursors {
		if r.skipAhead(l); r.satisfied(l) {
			continue
		}
		w := &window{reading: r, cursor: l, next: l.from}
		if r.newestFirst {
			w.beginBack(r.windowSize(l))
		}
		windows = append(windows, w)
	}
	for len(windows) > 0 {
		got, err := r.fetch(ctx, windows, 0)
		if err == nil {
			windows, got, err = r.awaitArchive(ctx, windows, got)
		}
		if err != nil {
			return err
		}
		if got != nil {
			windows = slices.DeleteFunc(windows, func(w *window) bool { return w.take(got) })
		}
	}
	return nil
}

// skipAhead moves a cursor past the offsets that need no reading.
func (r *reading) skipAhead(l *cursor) {
	const mostSteps = 16 // each may be a request
	for step, from := 0, int64(-1); r.skip != nil && !r.satisfied(l) && l.from > from && step < mostSteps; step++ {
		from, l.from = l.from, min(r.skip(l.partition, l.from), l.to)
	}
}

// windowSize returns how many records of a cursor's range to read at once.
func (r *reading) windowSize(l *cursor) int64 {
	n := int64(maxWindow)
	if r.decode != nil {
		n = maxDecoded
	}
	if r.matches == nil || l.size == 0 {
		n = int64(r.limit)
	}
	if l.size > 0 {
		n = min(n, windowBytes/l.size)
	}
	return max(1, n)
}

// first removes the first messages from the cursors, in the order of their times. The cursors
// continue after them.
func (r *reading) first() []message {
	var page []message
	for len(page) < r.limit {
		var next *cursor
		for _, l := range r.cursors {
			if len(l.found) > 0 && (next == nil || r.before(&l.found[0], &next.found[0])) {
				next = l
			}
		}
		if next == nil {
			break
		}
		page, next.found = append(page, next.found[0]), next.found[1:]
	}
	for _, l := range r.cursors {
		switch {
		case len(l.found) == 0:
		case r.newestFirst:
			l.to = l.found[0].Offset + 1
		default:
			l.from = l.found[0].Offset
		}
		l.found = nil
	}
	return page
}

func (r *reading) before(a, b *message) bool {
	if r.newestFirst {
		return a.Time.After(b.Time)
	}
	return a.Time.Before(b.Time)
}

// left returns how many offsets were not read yet.
func (r *reading) left() (n int64) {
	for _, l := range r.cursors {
		n += max(0, l.to-l.from)
	}
	return n
}

// answers are the parts of a fetch's response, by partition.
type answers = map[int32]*kmsg.FetchResponseTopicPartition

// fetch requests the next records of windows. The answer has a size limit, so a partition without
// records in it may still have some. If no partition has records in the answer, there are none,
// or they are in the archive. The broker waits for records as long as wait.
func (r *reading) fetch(ctx context.Context, windows []*window, wait time.Duration) (answers, error) {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.MaxBytes, req.SessionEpoch, req.IsolationLevel = -1, fetchAllBytes, -1, readCommitted
	if r.uncommitted {
		req.IsolationLevel = 0
	}
	if wait > 0 {
		req.MinBytes, req.MaxWaitMillis = 1, int32(wait.Milliseconds())
	}
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = r.topic
	for _, w := range windows {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = w.partition, w.next, fetchBytes
		if r.matches == nil {
			p.PartitionMaxBytes = pageFetchBytes
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, r.cluster)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("read messages of %s: %w", r.topic, err)
	}
	got := answers{}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			p := &resp.Topics[i].Partitions[j]
			if p.ErrorCode == kerr.TopicAuthorizationFailed.Code || p.ErrorCode == kerr.UnknownTopicOrPartition.Code {
				return nil, kerr.ErrorForCode(p.ErrorCode)
			}
			got[p.Partition] = p
		}
	}
	return got, nil
}
