package recordcmd

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/human"
	"balsa/protocol/queue"
)

// Tally counts the outcome of records, and knows how far the input is stored.
type Tally struct {
	// Stored is called for each acknowledged record, also a duplicate, one at a time. It may be nil.
	Stored func(*kgo.Record)

	start   time.Time
	onFirst func()        // called for the first acknowledged record; may be nil
	buffers bool          // a record waits after add, and leaves with markSent
	stopped chan struct{} // closed when a record has timed out; no further one is sent

	mu         sync.Mutex // guards all below
	records    int64
	bytes      int64
	failed     int64
	duplicates int64
	loneCR     bool // an input was one line with carriage returns in it
	first      error
	partitions map[int32]offsetRange

	open        list.List     // the *pending without an outcome, oldest first
	empty       chan struct{} // see settled
	added       int64
	unknown     int64    // of failed: they may be stored
	firstFailed *pending // the first in the input
	notSent     Place    // the input from here on; zero if all was read
	// The clock stands still while the process does, as after Ctrl-Z.
	now, lastAcknowledged time.Duration
}

// pending is a record on its way.
type pending struct {
	record  *kgo.Record
	at      Place
	number  int64         // in the order of the input
	since   time.Duration // by the tally's clock
	sent    bool
	element *list.Element // in Tally.open; nil after the outcome
}

// offsetRange has the offsets of the records that one partition got from this process. If all were
// duplicates, Records is 0 and the offsets are those of the originals. So a script that repeats a
// send learns where its message is.
type offsetRange struct {
	First   int64 `json:"first_offset"`
	Last    int64 `json:"last_offset"`
	Records int64 `json:"records"`
}

// NewTally returns a tally that starts now.
func NewTally() *Tally {
	return &Tally{start: time.Now(), partitions: map[int32]offsetRange{}, stopped: make(chan struct{})}
}

// add notes a record that is about to be sent. It returns nil if the tally has stopped.
func (t *Tally) add(record *kgo.Record, at Place) *pending {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hasStopped() {
		t.notSent = cmp.Or(t.notSent, at)
		return nil
	}
	t.added++
	p := &pending{record: record, at: at, number: t.added, since: t.now, sent: !t.buffers}
	p.element = t.open.PushBack(p)
	return p
}

// markSent notes that buffered records leave. It returns false if they must not.
func (t *Tally) markSent(records []*pending) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range records {
		p.sent = !t.hasStopped()
	}
	return !t.hasStopped()
}

// stopAt notes that the input is not read from a place on.
func (t *Tally) stopAt(at Place) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notSent = cmp.Or(t.notSent, at)
}

func (t *Tally) hasStopped() bool {
	select {
	case <-t.stopped:
		return true
	default:
		return false
	}
}

// advance moves the clock. It returns how long the oldest open record has waited, and how much of
// that time has passed since the last acknowledgement of any record.
func (t *Tally) advance(step time.Duration) (oldest, silence time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.now += step
	if p := t.oldest(); p != nil {
		oldest = t.now - p.since
	}
	return oldest, min(oldest, t.now-t.lastAcknowledged)
}

// oldest returns the first open record, or nil. The caller holds t.mu.
func (t *Tally) oldest() *pending {
	if t.open.Len() == 0 {
		return nil
	}
	p, _ := t.open.Front().Value.(*pending)
	return p
}

// settled returns a channel that is closed when no record is open. Call it once, after the last add.
func (t *Tally) settled() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.empty = make(chan struct{}); t.open.Len() == 0 {
		close(t.empty)
	}
	return t.empty
}

// remove takes a record off the open ones. The caller holds t.mu.
func (t *Tally) remove(p *pending) {
	t.open.Remove(p.element)
	if p.element = nil; t.empty != nil && t.open.Len() == 0 {
		close(t.empty)
	}
}

// abandon ends the wait for all open records. Their later outcomes are ignored.
func (t *Tally) abandon(cause error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var firstUnsent Place
	for p := t.oldest(); p != nil; p = t.oldest() {
		if t.remove(p); p.sent {
			t.fail(p, cause)
		} else {
			firstUnsent = cmp.Or(firstUnsent, p.at)
		}
	}
	t.notSent = cmp.Or(firstUnsent, t.notSent)
}

// isRefusal says whether an error is a broker's final answer.
func isRefusal(err error) bool {
	return !queue.Temporary(err) && !errors.Is(err, context.Canceled) && !errors.Is(err, kgo.ErrClientClosed)
}

// fail counts a failed record. The next record may get through after a refusal, but after a timeout it
// would only wait as long again. The caller holds t.mu.
func (t *Tally) fail(p *pending, err error) {
	t.failed++
	t.first = cmp.Or(t.first, err)
	if t.firstFailed == nil || p.number < t.firstFailed.number {
		t.firstFailed = p
	}
	if isRefusal(err) {
		return
	}
	if !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.unknown++
	}
	if !t.hasStopped() {
		close(t.stopped)
	}
}

// done notes the outcome of a record.
func (t *Tally) done(p *pending, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.element == nil {
		return
	}
	if t.remove(p); err != nil {
		t.fail(p, err)
		return
	}
	t.lastAcknowledged = t.now
	t.count(p.record)
}

// count counts an acknowledged record. The caller holds t.mu.
func (t *Tally) count(record *kgo.Record) {
	duplicate := queue.IsDuplicate(record)
	if !duplicate && t.records == 0 && t.onFirst != nil {
		t.onFirst()
	}
	if t.Stored != nil {
		t.Stored(record)
	}
	seen, ok := t.partitions[record.Partition]
	if duplicate {
		t.duplicates++
		if !ok {
			seen.First, seen.Last = record.Offset, record.Offset
		} else if seen.Records == 0 {
			seen.First, seen.Last = min(seen.First, record.Offset), max(seen.Last, record.Offset)
		}
		t.partitions[record.Partition] = seen
		return
	}
	t.records++
	t.bytes += int64(len(record.Key) + len(record.Value))
	if seen.Records == 0 {
		seen.First = record.Offset
	}
	seen.Last = record.Offset
	seen.Records++
	t.partitions[record.Partition] = seen
}

// progress describes the records so far. read is the part of the input that was read, and total its
// size, or 0 if that is unknown.
func (t *Tally) progress(read, total int64) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := fmt.Sprintf("%s (%s) so far", human.Plural(t.records, "record"), human.Bytes(t.bytes))
	if total > 0 {
		text += fmt.Sprintf(", %d%% of the input", min(100, 100*read/total))
	}
	return text
}

func (t *Tally) noteLoneCR() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loneCR = true
}

func (t *Tally) firstError() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.first
}

// Summary is the outcome, as --output json prints it.
type Summary struct {
	Topic      string                `json:"topic"`
	Records    int64                 `json:"records"` // acknowledged, without Duplicates
	Bytes      int64                 `json:"bytes"`   // keys and values of the acknowledged
	Failed     int64                 `json:"failed"`
	Duplicates int64                 `json:"duplicates,omitzero"` // not stored: the queue has their id or content
	Seconds    float64               `json:"seconds"`
	Partitions map[int32]offsetRange `json:"partitions"`

	Unknown     int64 `json:"unknown,omitzero"`      // of Failed: they may be stored
	FirstFailed Place `json:"first_failed,omitzero"` // all records before it are acknowledged
	NotSent     Place `json:"not_sent_from,omitzero"`

	loneCR      bool
	storedLater bool // a record after FirstFailed is stored
}

// Summary returns the outcome so far.
func (t *Tally) Summary(topic string) Summary {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Summary{
		Topic: topic, Records: t.records, Bytes: t.bytes, Failed: t.failed, Duplicates: t.duplicates,
		Seconds: time.Since(t.start).Seconds(), Partitions: t.partitions, loneCR: t.loneCR,
		Unknown: t.unknown, NotSent: t.notSent,
	}
	if t.firstFailed != nil {
		s.FirstFailed, s.storedLater = t.firstFailed.at, t.records+t.duplicates >= t.firstFailed.number
	}
	return s
}
