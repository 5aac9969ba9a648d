package partition

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
)

// transactional makes a batch that belongs to a producer's transaction.
func transactional(t *testing.T, producer int64, epoch int16, sequence int32, values ...string) batch.Batch {
	t.Helper()
	var rs []batch.Record
	for i, v := range values {
		rs = append(rs, batch.Record{Value: []byte(v), Timestamp: 1_699_999_000_000 + int64(i)})
	}
	b, err := batch.BuildRecords(rs, batch.BuildOptions{
		Producer: &batch.Producer{ID: producer, Epoch: epoch, Sequence: sequence}, Transactional: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// send produces a transactional batch. It verifies the batch first, if that is necessary.
func (f *fixture) send(b batch.Batch) (log.Offset, error) {
	f.t.Helper()
	p := f.partition()
	v, err := p.Verify(b.Header(), false)
	if err != nil {
		f.t.Fatal(err)
	}
	defer p.Release(b.Header(), v)
	a, err := p.Produce(Sender{}, b, v)
	if err != nil {
		return -1, err
	}
	got, err := a.Wait(context.Background())
	return got.BaseOffset, err
}

func (f *fixture) mustSend(b batch.Batch) log.Offset {
	f.t.Helper()
	o, err := f.send(b)
	if err != nil {
		f.t.Fatal(err)
	}
	return o
}

// mark writes a marker and waits for it.
func (f *fixture) mark(m Marker) (log.Offset, error) {
	f.t.Helper()
	a, err := f.partition().WriteMarker(m)
	if err != nil {
		return -1, err
	}
	got, err := a.Wait(context.Background())
	return got.BaseOffset, err
}

func (f *fixture) mustMark(m Marker) log.Offset {
	f.t.Helper()
	o, err := f.mark(m)
	if err != nil {
		f.t.Fatal(err)
	}
	return o
}

// lso returns the last stable offset as clients see it, from Fetch and from ListOffsets.
func (f *fixture) lso() log.Offset {
	f.t.Helper()
	p := f.partition()
	got, err := p.Fetch(FetchArgs{MaxBytes: 0, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, ReadCommitted: true, Offset: p.logStartOffset()})
	if err != nil {
		f.t.Fatal(err)
	}
	latest, err := p.ListOffset(LatestTimestamp, -1, true)
	if err != nil || latest.Offset != got.LastStableOffset {
		f.t.Fatalf("ListOffsets says %d, %v; Fetch %d", latest.Offset, err, got.LastStableOffset)
	}
	return got.LastStableOffset
}

// The last stable offset is the first offset of the oldest open transaction. Redpanda's issues
// #3036 and #6630 are about one that was off by one, and one that applied to read_uncommitted, too.
func TestLastStableOffset(t *testing.T) {
	f := newFixture(t, nil)
	if _, err := f.produce(records(t, -1, -1, -1, "a")); err != nil { // 0
		t.Fatal(err)
	}
	steps := []struct {
		do  func() log.Offset
		at  log.Offset
		lso log.Offset
	}{
		{func() log.Offset { return f.mustSend(transactional(t, 1, 0, 0, "b", "c")) }, 1, 1},
		{func() log.Offset { return f.mustSend(transactional(t, 2, 0, 0, "d")) }, 3, 1},
		{func() log.Offset { return f.mustSend(transactional(t, 1, 0, 2, "e")) }, 4, 1},
		{func() log.Offset { return f.mustMark(Marker{ProducerID: 1, Commit: true}) }, 5, 3},
		{func() log.Offset { return f.mustSend(transactional(t, 1, 0, 3, "f")) }, 6, 3},
		{func() log.Offset { return f.mustMark(Marker{ProducerID: 2}) }, 7, 6},
		{func() log.Offset { return f.mustMark(Marker{ProducerID: 3, Commit: true}) }, 8, 6}, // ends no transaction
		{func() log.Offset { return f.mustMark(Marker{ProducerID: 1}) }, 9, 10},
	}
	for i, s := range steps {
		if at := s.do(); at != s.at {
			t.Errorf("step %d went to offset %d, want %d", i, at, s.at)
		}
		for range 2 {
			if got := f.lso(); got != s.lso {
				t.Errorf("after step %d the last stable offset is %d, want %d", i, got, s.lso)
			}
			if _, hw, _ := f.partition().Offsets(); hw < s.at+1 {
				t.Errorf("after step %d the high watermark is %d", i, hw)
			}
			if i%3 == 0 { // the same after a restart, from a saved state and the log after it
				f.stop()
				f.start()
			}
		}
	}
}

func TestTransactionRules(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	if _, err := p.Produce(Sender{}, transactional(t, 1, 0, 0, "x"), nil); !errors.Is(err, kerr.InvalidTxnState) {
		t.Errorf("a batch that was not verified: %v", err)
	}
	f.mustSend(transactional(t, 1, 0, 0, "a"))
	if _, err := f.produce(records(t, 1, 0, 1, "x")); !errors.Is(err, kerr.InvalidTxnState) {
		t.Errorf("a batch outside of the open transaction: %v", err)
	}
	if _, err := f.produce(transactional(t, 1, 0, 1, "b")); err != nil {
		t.Errorf("the next batch of the transaction: %v", err)
	}
	if _, err := p.Produce(Sender{}, transactional(t, 1, 1, 0, "x"), nil); !errors.Is(err, kerr.InvalidTxnState) {
		t.Errorf("a batch of a new epoch that was not verified: %v", err)
	}
	if _, err := f.mark(Marker{ProducerID: 1, ProducerEpoch: -1}); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("a marker of an older epoch: %v", err)
	}
	f.mustMark(Marker{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 5, TransactionVersion: 2})
	if _, err := f.send(transactional(t, 1, 0, 2, "zombie")); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("a batch of the epoch that the marker ended: %v", err)
	}
	if _, err := p.Produce(
		Sender{}, transactional(t, 1, 0, 2, "zombie"), nil,
	); !errors.Is(
		err, kerr.InvalidProducerEpoch,
	) {
		t.Errorf("a batch that needed no verification before the marker: %v", err)
	}
	if _, err := f.send(transactional(t, 1, 1, 3, "gap")); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		t.Errorf("a new epoch that does not begin at 0: %v", err)
	}
	if _, err := f.mark(Marker{ProducerID: 1, ProducerEpoch: 2, CoordinatorEpoch: 4}); !errors.Is(err, kerr.TransactionCoordinatorFenced) {
		t.Errorf("a marker of a coordinator that has a successor: %v", err)
	}
	// The coordinator does not know whether its marker was written. It repeats it before and after
	// the next transaction begins.
	again := Marker{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 5, TransactionVersion: 2}
	if _, err := f.mark(again); err != nil {
		t.Errorf("a marker again: %v", err)
	}
	f.mustSend(transactional(t, 1, 1, 0, "c"))
	if _, err := f.mark(again); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("a marker again, in the transaction after it: %v", err)
	}
}

func TestMarkerInFlightIsSharedAndOrdered(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	b := transactional(t, 1, 0, 0, "a")
	h := b.Header()
	v, err := p.Verify(h, true)
	if err != nil || v == nil {
		t.Fatal(v, err)
	}
	// Nothing waits for a commit, so the checks have to count batches in flight.
	first, err := p.Produce(Sender{}, b, v)
	if err != nil {
		t.Fatal(err)
	}
	m := Marker{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 3, Commit: true, TransactionVersion: 2}
	marker, err := p.WriteMarker(m)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Produce(Sender{}, transactional(t, 1, 0, 1, "late"), v); !errors.Is(err, kerr.InvalidProducerEpoch) {
		t.Errorf("a batch whose verification is older than the marker: %v", err)
	}
	p.Release(h, v)
	for _, a := range []*Append{first, marker} {
		if _, err := a.Wait(context.Background()); err != nil {
			t.Error(err)
		}
	}
	if got := f.lso(); got != 2 {
		t.Errorf("last stable offset %d, want 2", got)
	}
	if len(p.verifying) > 0 || len(p.machine.inFlight) > 0 {
		t.Errorf("left behind: %v, %v", p.verifying, p.machine.inFlight)
	}
}

// With transaction version 2 the client may begin the next transaction before the markers of the
// last one are written. These markers do not invalidate the verification of the next one.
func TestMarkerOfTheTransactionBefore(t *testing.T) {
	for version, want := range map[int8]error{1: kerr.InvalidTxnState, 2: nil} {
		f := newFixture(t, nil)
		p := f.partition()
		f.mustSend(transactional(t, 1, 0, 0, "a"))
		b := transactional(t, 1, 1, 0, "b")
		h := b.Header()
		v, err := p.Verify(h, true)
		if err != nil || v == nil {
			t.Fatal(v, err)
		}
		f.mustMark(Marker{ProducerID: 1, ProducerEpoch: 1, Commit: true, TransactionVersion: version})
		if _, err := p.Produce(Sender{}, b, v); !errors.Is(err, want) {
			t.Errorf("transaction version %d: %v, want %v", version, err, want)
		}
		p.Release(h, v)
		f.stop()
	}
}

func TestVerificationKeepsTheOrder(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	first, second := transactional(t, 1, 0, 0, "a"), transactional(t, 1, 0, 1, "b")
	h1, h2 := first.Header(), second.Header()
	v, err := p.Verify(h1, true)
	if err != nil {
		t.Fatal(err)
	}
	w, err := p.Verify(h2, true)
	if err != nil || w != v {
		t.Fatalf("%p and %p, %v: two verifications of one producer", v, w, err)
	}
	if _, err := p.Produce(Sender{}, second, w); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		t.Errorf("the second batch, verified first: %v", err)
	}
	if _, err := p.Produce(Sender{}, first, v); err != nil {
		t.Error(err)
	}
	if _, err := p.Produce(Sender{}, second, w); err != nil {
		t.Errorf("the second batch after the first: %v", err)
	}
	p.Release(h1, v)
	p.Release(h2, w)
	if v, err := p.Verify(h2, true); v != nil || err != nil {
		t.Errorf("the transaction is open and asked for again: %v, %v", v, err)
	}
	// With transaction version 2 every transaction begins at sequence 0, even if the producer is
	// known.
	third := transactional(t, 2, 7, 5, "c")
	v, err = p.Verify(third.Header(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Release(third.Header(), v)
	if _, err := p.Produce(Sender{}, third, v); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
		t.Errorf("a transaction that does not begin at 0: %v", err)
	}
}

func TestProducersOfAPartition(t *testing.T) {
	f := newFixture(t, nil)
	f.mustSend(transactional(t, 9, 2, 0, "a", "b"))
	f.mustSend(transactional(t, 4, 0, 0, "c"))
	f.mustMark(Marker{ProducerID: 4, ProducerEpoch: 1, CoordinatorEpoch: 6, TransactionVersion: 2})
	for range 2 {
		got := f.partition().Producers()
		want := []ProducerState{
			{ProducerID: 4, ProducerEpoch: 1, LastSequence: -1, LastTimestamp: f.clock().UnixMilli(), CoordinatorEpoch: 6, TransactionStart: -1},
			{ProducerID: 9, ProducerEpoch: 2, LastSequence: 1, LastTimestamp: 1_699_999_000_001, CoordinatorEpoch: -1, TransactionStart: 0},
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
		f.stop()
		f.start()
	}
}

func TestOpenTransactionsDoNotExpire(t *testing.T) {
	table := newProducerTable()
	h := produced(0, 0, 1, 5)
	h.Attributes |= batch.AttrTransactional
	table.applyBatch(h)
	for range 20 {
		table.expire(5)
	}
	if table.producers[1] == nil || table.firstUnstable() != 5 {
		t.Fatal("a producer with an open transaction was forgotten")
	}
	if first := table.applyMarker(batch.EndTransaction{ProducerID: 1}, 1); first != 5 {
		t.Errorf("the transaction began at %d, want 5", first)
	}
	for range 6 {
		table.expire(5)
	}
	if len(table.producers) > 0 || table.firstUnstable() != noOffset {
		t.Error("an idle producer was kept beyond its time")
	}
}

// The first released version saved its state without transactions.
func TestMachineRestoresVersion1(t *testing.T) {
	plog := emptyLog(t)
	p := replicaOf(plog)
	m := newMachine(p)
	state := []byte{1, 2 * 40, 2 * 3 /* one producer: id 7, epoch 2, one batch 5..6 at 38, timestamp 100 */, 1, 14, 4, 1, 10, 12, 76, 200, 1}
	if err := m.Restore(state); err != nil {
		t.Fatal(err)
	}
	want := &producer{
		epoch: 2, coordinatorEpoch: -1, txnStart: noOffset, timestamp: 100,
		batches: []sequenced{{first: 5, last: 6, base: 38, timestamp: 100}},
	}
	if got := m.producers.producers[7]; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
	if p.highWatermark() != 40 || p.lastStableOffset() != 40 || p.logStartOffset() != 3 {
		t.Errorf("offsets %d, %d, %d", p.highWatermark(), p.lastStableOffset(), p.logStartOffset())
	}
	if err := m.Restore([]byte{machineVersion + 1, 0, 0, 0}); err == nil {
		t.Error("a state of a version that is yet to come was taken")
	}
	// The log may start within an open transaction.
	h := produced(0, 0, 10, 40)
	h.Attributes |= batch.AttrTransactional
	m.producers.applyBatch(h)
	p.hw.Store(50)
	p.lso.Store(40)
	p.logStart.Store(45)
	if p.lastStableOffset() != 45 {
		t.Errorf("last stable offset %d before the log start 45", p.lastStableOffset())
	}
	again := replicaOf(plog).machine
	if err := again.Restore(m.Snapshot()); err != nil || !reflect.DeepEqual(again.producers.open, m.producers.open) {
		t.Errorf("open transactions %v became %v, %v", m.producers.open, again.producers.open, err)
	}
	if got := fmt.Sprint(again.p.rawLastStable()); got != "40" {
		t.Errorf("last stable offset %s after a restore", got)
	}
}

// emptyLog is a log whose next offset is 50.
func emptyLog(t *testing.T) *log.Log {
	t.Helper()
	l, _, err := log.Open("data/log", log.Options{FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Reset(1, 50, 0, nil); err != nil {
		t.Fatal(err)
	}
	return l
}

// committed reads from an offset on like a consumer with read_committed. It returns no records of
// aborted transactions.
func (f *fixture) committed(from log.Offset, maxBytes int) (values []string, aborted []log.AbortedTxn) {
	f.t.Helper()
	got, err := f.partition().Fetch(FetchArgs{
		Offset: from, MaxBytes: maxBytes, MinOne: true, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, ReadCommitted: true,
	})
	if err != nil {
		f.t.Fatal(err)
	}
	defer got.Slice.Release()
	raw, err := got.Slice.AppendTo(nil)
	if err != nil {
		f.t.Fatal(err)
	}
	return consume(f.t, raw, got.Aborted), got.Aborted
}

// consume filters records like Kafka's consumer. It leaves out a producer's batches from the first
// offset of an aborted transaction to its abort marker.
func consume(t testing.TB, raw []byte, aborted []log.AbortedTxn) (values []string) {
	t.Helper()
	skip, left := map[int64]bool{}, append([]log.AbortedTxn(nil), aborted...)
	for len(raw) > 0 {
		h, err := batch.ParseHeader(raw)
		if err != nil {
			t.Fatal(err)
		}
		b := batch.Batch(raw[:h.Length])
		raw = raw[h.Length:]
		left = slices.DeleteFunc(left, func(a log.AbortedTxn) bool {
			begun := a.First <= h.LastOffset()
			skip[a.ProducerID] = skip[a.ProducerID] || begun
			return begun
		})
		if h.IsControl() {
			if e, ok, err := batch.ParseEndTransaction(b); err != nil {
				t.Fatal(err)
			} else if ok && !e.Commit {
				delete(skip, e.ProducerID)
			}
			continue
		}
		if h.IsTransactional() && skip[h.ProducerID] {
			continue
		}
		vs, err := b.Values()
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range vs {
			values = append(values, string(v))
		}
	}
	return values
}

// Interleaved transactions of several producers, over many segments: from any offset, a consumer
// with read_committed gets exactly the records of committed transactions. That holds after
// restarts, too.
func TestAbortedRecordsAreLeftOut(t *testing.T) {
	for seed := range uint64(6) {
		f := newFixture(t, map[string]string{"internal.segment.bytes": "1024"})
		rnd := rand.New(rand.NewPCG(seed, 9))
		sequence := map[int64]int32{}
		open := map[int64][]string{}
		fate := map[string]bool{} // by value: whether its transaction was committed
		offset := map[string]log.Offset{}
		for i := range 150 {
			id := int64(rnd.IntN(4))
			if len(open[id]) > 0 && rnd.IntN(3) == 0 {
				commit := rnd.IntN(2) == 0
				f.mustMark(Marker{ProducerID: id, Commit: commit})
				for _, v := range open[id] {
					fate[v] = commit
				}
				delete(open, id)
				continue
			}
			v := fmt.Sprint("v", i)
			offset[v] = f.mustSend(transactional(t, id, 0, sequence[id], v))
			sequence[id]++
			open[id] = append(open[id], v)
			if rnd.IntN(40) == 0 {
				f.stop()
				f.start()
			}
		}
		f.stop()
		f.start()
		end := f.lso()
		for from := log.Offset(0); from < end; from += log.Offset(1 + rnd.IntN(9)) {
			got, _ := f.committed(from, 1+rnd.IntN(3000))
			for _, v := range got {
				if !fate[v] {
					t.Errorf("seed %d, from %d: %s at %d was not committed", seed, from, v, offset[v])
				}
			}
			all, aborted := f.committed(from, 1<<20)
			want := 0
			for v, ok := range fate {
				if ok && offset[v] >= from && offset[v] < end {
					want++
				}
			}
			if len(all) != want {
				t.Errorf("seed %d, from %d: %d records, want %d (aborted %v)", seed, from, len(all), want, aborted)
			}
		}
		f.stop()
	}
}

// A parked fetch with read_committed wakes when a transaction ends, even if there are fewer than
// min.bytes new records.
func TestWaiterForCommittedRecords(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	f.mustSend(transactional(t, 1, 0, 0, "a"))
	w := NewWaiter(1<<20, true)
	p.Watch(w, f.lso())
	defer p.Unwatch(w)
	f.mustSend(transactional(t, 1, 0, 1, "b"))
	select {
	case <-w.C():
		t.Error("woken by records of an open transaction")
	default:
	}
	f.mustMark(Marker{ProducerID: 1, Commit: true})
	<-w.C()
}

// A proposal that fails at once is settled when Produce returns. The producer's next batch makes
// the machine look at it again, when its memory may be in use for something else.
func TestRefusedProposalIsSettledFirst(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	if err := p.group.Load().Close(); err != nil { // the replica still believes that it leads
		t.Fatal(err)
	}
	b := records(t, 7, 0, 0, "v")
	a, err := p.Produce(Sender{}, b, nil)
	if err != nil || !a.Settled() {
		t.Fatalf("%v, or the append is not settled: the memory of b could never be reused", err)
	}
	clear(b)
	if _, err := a.Wait(t.Context()); err == nil {
		t.Error("it was written")
	}
	p.KnowsProducer(7)
}
