package partition

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/server/queue/share"
)

const window = 5 * time.Minute

// newDeduplicated is a fixture whose topic is a queue that takes no message twice.
func newDeduplicated(t *testing.T, mode string) *fixture {
	return newFixture(t, map[string]string{"cleanup.policy": "ack", "queue.deduplication": mode})
}

// message is a record with a deduplication id.
func message(id, value string) batch.Record {
	r := batch.Record{Value: []byte(value)}
	r.Headers = []batch.RecordHeader{{Key: []byte("other"), Value: []byte("x")}, {Key: []byte(DeduplicationHeader), Value: []byte(id)}}
	return r
}

// sendOnce writes records as one batch and returns the offset that the producer gets.
func (f *fixture) sendOnce(producer *batch.Producer, records ...batch.Record) log.Offset {
	f.t.Helper()
	b, err := batch.BuildRecords(records, batch.BuildOptions{Producer: producer})
	f.must(err)
	got, err := f.produce(b)
	f.must(err)
	return got.BaseOffset
}

func (f *fixture) wantOffset(what string, got, want log.Offset) {
	f.t.Helper()
	if got != want {
		f.t.Errorf("%s: offset %d, want %d", what, got, want)
	}
}

func TestRepeatedMessageIsStoredOnce(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.wantOffset("no id", f.sendOnce(nil, value("a")), 0)
	f.wantOffset("no id again", f.sendOnce(nil, value("a")), 1)
	f.wantOffset("first", f.sendOnce(nil, message("1", "b")), 2)
	f.wantOffset("other id", f.sendOnce(nil, message("2", "b")), 3)
	f.advance(window - time.Millisecond)
	f.wantOffset("same id", f.sendOnce(nil, message("1", "other value")), 2)
	f.wantOffset("empty id", f.sendOnce(nil, message("", "c")), 4)
	f.wantOffset("empty id again", f.sendOnce(nil, message("", "c")), 5)
	f.advance(time.Millisecond)
	f.wantOffset("a duplicate does not extend the window", f.sendOnce(nil, message("1", "d")), 6)
	f.want("stored", f.values(0), "a", "a", "b", "b", "c", "c", "d")
}

func TestRepeatedContentIsStoredOnce(t *testing.T) {
	f := newDeduplicated(t, "content")
	f.wantOffset("first", f.sendOnce(nil, value("a")), 0)
	f.wantOffset("same value", f.sendOnce(nil, keyed("k", "a")), 0)
	f.wantOffset("an id is stronger", f.sendOnce(nil, message("1", "a")), 1)
	const sha256OfA = "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"
	f.wantOffset("the id of the first one", f.sendOnce(nil, message(sha256OfA, "b")), 0)
	f.want("stored", f.values(0), "a", "a")
}

// Repeated records are taken out of a larger batch. The others keep their offsets.
func TestRepeatedRecordsInABatch(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.initialize()
	f.sendOnce(nil, message("1", "a"), message("2", "b"), message("1", "twice"))
	f.wantOffset("two are new", f.sendOnce(nil, message("2", "again"), message("3", "c"), value("d")), 3)
	f.wantOffset("all again", f.sendOnce(nil, message("1", "a"), message("2", "b")), 0)
	f.wantOffset("next", f.sendOnce(nil, value("e")), 6)
	f.want("stored", f.values(0), "a", "b", "c", "d", "e")
	f.want("delivered", f.receive("m", 9), "a/1", "b/1", "c/1", "d/1", "e/1")
	if err := errors.Join(f.acknowledge("m", share.Accept, 0, 1), f.acknowledge("m", share.Accept, 4, 6)); err != nil {
		t.Error(err)
	}
	f.wantStart(7)
}

// The response to a batch names the records that were not stored, and where their originals are.
func TestRepeatedRecordsAreNamed(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.sendOnce(nil, value("first"), message("1", "a"))
	for _, c := range []struct {
		producer *batch.Producer
		want     string
	}{{nil, "[{1 2} {2 1} {4 1}]"}, {&batch.Producer{ID: 9}, "[{0 2} {1 2} {2 1} {4 1}]"}} {
		b, err := batch.BuildRecords([]batch.Record{message("2", "b"), message("2", "b again"), message("1", "a again"), value("c"), message("1", "once more")},
			batch.BuildOptions{Producer: c.producer})
		f.must(err)
		got, err := f.produce(b)
		f.must(err)
		if fmt.Sprint(got.Repeated) != c.want {
			t.Errorf("%v, want %s", got.Repeated, c.want)
		}
	}
}

// A batch that is sent again after a lost answer is no duplicate of itself.
func TestRetryNamesOnlyRealDuplicates(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.sendOnce(nil, message("1", "a"))
	for range 2 {
		records := []batch.Record{message("2", "b"), message("1", "a again")}
		b, err := batch.BuildRecords(records, batch.BuildOptions{Producer: &batch.Producer{ID: 9}})
		f.must(err)
		got, err := f.produce(b)
		if f.must(err); fmt.Sprint(got.Repeated) != "[{1 0}]" {
			t.Errorf("the duplicates are %v", got.Repeated)
		}
	}
}

// An idempotent producer's sequence numbers go on, whether or not its records are stored. If it
// sends a batch again, it gets the same response.
func TestRepeatedRecordsOfIdempotentProducers(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.wantOffset("another producer", f.sendOnce(nil, message("1", "a")), 0)
	sequence := int32(0)
	for _, c := range []struct {
		what    string
		records []batch.Record
		want    log.Offset
	}{
		{"repeated", []batch.Record{message("1", "b")}, 0},
		{"new", []batch.Record{message("2", "c")}, 2},
		{"mixed", []batch.Record{message("2", "d"), message("3", "e"), value("f")}, 3},
		{"all repeated, from several batches", []batch.Record{message("3", "g"), message("2", "h")}, 6},
	} {
		numbers := &batch.Producer{ID: 9, Sequence: sequence}
		f.wantOffset(c.what, f.sendOnce(numbers, c.records...), c.want)
		f.wantOffset(c.what+", sent again", f.sendOnce(numbers, c.records...), c.want)
		f.restart()
		f.wantOffset(c.what+", sent again to another leader", f.sendOnce(numbers, c.records...), c.want)
		sequence += int32(len(c.records))
	}
	f.want("stored", f.values(0), "a", "c", "e", "f")
}

// The empty offsets of duplicates do not count as waiting, although no worker has passed them.
func TestRepeatedRecordsDoNotWait(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.sendOnce(&batch.Producer{ID: 9}, message("1", "a"), value("b"))
	f.sendOnce(&batch.Producer{ID: 9, Sequence: 2}, message("1", "c"))
	f.sendOnce(&batch.Producer{ID: 9, Sequence: 3}, value("d"))
	f.initialize()
	got, err := f.partition().Delivery().Progress(group, 9)
	if err != nil || got.Lag != 3 || fmt.Sprint(got.Decided) != "[{2 2}]" {
		t.Errorf("%d records wait, %v are none: %v", got.Lag, got.Decided, err)
	}
}

// A repeated message is answered when the original is committed, and not before.
func TestRepeatedWhileInFlight(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.sendOnce(nil, value("first"))
	release := f.holdCommits()
	p := f.partition()
	send := func() (*Append, error) {
		b, err := batch.BuildRecords([]batch.Record{message("1", "a")}, batch.BuildOptions{})
		f.must(err)
		return p.Produce(Sender{}, b, nil)
	}
	original, err := send()
	f.must(err)
	answers := make(chan error, 4)
	for range cap(answers) {
		go func() {
			a, err := send()
			if err == nil && !original.Settled() {
				err = errors.New("answered before the original was committed")
			}
			if err == nil {
				var got Produced
				if got, err = a.Wait(context.Background()); got.BaseOffset != 1 {
					err = errors.Join(err, fmt.Errorf("offset %d", got.BaseOffset))
				}
			}
			answers <- err
		}()
	}
	release()
	for range cap(answers) {
		if err := <-answers; err != nil {
			t.Error(err)
		}
	}
	f.want("stored", f.values(0), "first", "a")
}

// Records of the window stay in the log after they were acknowledged, so that a new leader knows
// them.
func TestAcknowledgedRecordsStayForTheirIDs(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.sendOnce(nil, message("1", "a"))
	f.advance(time.Minute)
	f.sendOnce(nil, message("2", "b"))
	f.reclaim(2)
	f.advance(window - time.Minute)
	f.restart()
	f.wantOffset("within the window", f.sendOnce(nil, message("2", "b")), 1)
	f.reclaim(2)
	f.wantLogStart(0) // the first record is exactly as old as the window
	f.advance(time.Millisecond)
	f.reclaim(2)
	f.wantLogStart(1)
	f.advance(window)
	f.reclaim(2)
	f.wantLogStart(2)
}

func TestRecordsThatWereDeletedByHand(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.sendOnce(nil, message("1", "a"))
	if _, err := f.partition().DeleteRecords(t.Context(), -1); err != nil {
		t.Fatal(err)
	}
	f.wantOffset("the original is gone", f.sendOnce(nil, message("1", "a")), 1)
}

func TestNoTransactionsWithDeduplication(t *testing.T) {
	f := newDeduplicated(t, "id")
	if _, err := f.send(transactional(t, 1, 0, 0, "a")); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("got %v", err)
	}
}

// Two dead letters with the same id can be different messages.
func TestDeadLettersAreNeverRepeated(t *testing.T) {
	f := newDeduplicated(t, "content")
	for want := range log.Offset(2) {
		b, err := batch.BuildRecords([]batch.Record{value("a")}, batch.BuildOptions{})
		f.must(err)
		a, err := f.partition().ProduceDeadLetters(b)
		f.must(err)
		got, err := a.Wait(t.Context())
		f.must(err)
		f.wantOffset("dead letter", got.BaseOffset, want)
	}
}

// If there is no memory for more ids, new messages are refused until old ones are forgotten.
func TestMemoryForIDs(t *testing.T) {
	f := newDeduplicated(t, "id")
	f.manager.ledgers.ids.SetLimit(2)
	f.sendOnce(nil, message("1", "a"), message("2", "b"))
	b, err := batch.BuildRecords([]batch.Record{message("3", "c")}, batch.BuildOptions{})
	f.must(err)
	f.sendOnce(nil, value("without an id"))
	if _, err := f.produce(slices.Clone(b)); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("one id too many: %v", err)
	}
	f.wantOffset("a repeated one", f.sendOnce(nil, message("2", "b")), 1)
	f.advance(window)
	if _, err := f.produce(b); err != nil {
		t.Error(err)
	}
	f.stop()
	if n := f.manager.ledgers.ids.Held(bounds.Queue("t")); n != 0 {
		t.Errorf("%d ids are counted after the end", n)
	}
}

// TestDeduplicationModel compares a queue with a model: random batches, many of them sent twice,
// while time passes, records are deleted, and leaders change.
func TestDeduplicationModel(t *testing.T) {
	seed := rand.Uint64()
	r := rand.New(rand.NewPCG(seed, 0))
	f := newDeduplicated(t, "id")
	taken := map[string]time.Time{} // when a message with this id was last stored
	sequence, stored := int32(0), 0
	for step := range 400 {
		switch r.IntN(20) {
		case 0:
			f.restart()
		case 1, 2, 3:
			f.advance(time.Duration(r.Int64N(int64(window / 2))).Truncate(time.Millisecond)) // as in records
		case 4:
			_, hw, _ := f.partition().Offsets()
			f.reclaim(hw)
		}
		var records []batch.Record
		var want []string
		for i := range 1 + r.IntN(4) {
			id, v := fmt.Sprint(r.IntN(15)), fmt.Sprint(step, ".", i)
			records = append(records, message(id, v))
			if at, ok := taken[id]; !ok || f.clock().Sub(at) >= window {
				taken[id] = f.clock()
				want = append(want, v)
			}
		}
		var numbers *batch.Producer
		if r.IntN(2) == 0 {
			numbers = &batch.Producer{ID: 1, Sequence: sequence}
			sequence += int32(len(records))
		}
		_, from, _ := f.partition().Offsets()
		for range 1 + r.IntN(2) {
			f.sendOnce(numbers, records...)
		}
		if got := f.values(from); !slices.Equal(got, want) {
			t.Fatalf("seed %d, step %d: stored %q, want %q", seed, step, got, want)
		}
		stored += len(want)
	}
	if stored < 50 {
		t.Errorf("seed %d: only %d messages were stored", seed, stored)
	}
}
