package log

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/log/vfs"
)

// reclaimedLog is a keyedLog in which all offsets below to are finished, except the live ones.
type reclaimedLog struct {
	*keyedLog
	live   map[Offset]bool
	start  Offset
	to     Offset
	now    time.Time
	active map[int64]ActiveProducer
}

func newReclaimedLog(t *testing.T, seed uint64, fs vfs.FS) *reclaimedLog {
	r := &reclaimedLog{keyedLog: newKeyedLog(t, seed, fs), live: map[Offset]bool{}, now: time.Unix(1_700_000_000, 0)}
	r.l.now = func() time.Time { return r.now }
	return r
}

func (r *reclaimedLog) args() ReclaimArgs {
	return ReclaimArgs{
		Start: r.start, ObsoleteTo: Index(len(r.terms)), Obsolete: func(Index, batch.Kind, []byte) bool { return true },
		Active: func() map[int64]ActiveProducer { return r.active },
		Finished: func(from, to Offset) (finished []OffsetRange) {
			for o := from; o < min(to, r.to); o++ {
				if !r.live[o] {
					finished = append(finished, OffsetRange{o, o})
				}
			}
			return finished
		},
	}
}

// reclaim reclaims as a partition does, with a checkpoint if the log asks for one.
func (r *reclaimedLog) reclaim() (written int64) {
	r.t.Helper()
	for range 3 {
		done, err := r.l.Reclaim(context.Background(), r.args())
		if written += done.BytesWritten; err == nil {
			return written
		}
		if !errors.Is(err, ErrNotSaved) {
			r.t.Fatal(err)
		}
		r.save()
	}
	r.t.Fatal("checkpoints do not help")
	return 0
}

func (r *reclaimedLog) liveRecords() []keyed {
	return slices.DeleteFunc(slices.Clone(r.records), func(k keyed) bool { return !r.live[k.offset] && k.offset < r.to })
}

// After a power cut at any moment, the log has every live record, and no aborted one becomes visible.
func TestReclaimCrash(t *testing.T) {
	for seed := range uint64(crashTraces()) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var r *reclaimedLog
			mem, armed, crashes := newMem(t), false, uint64(0)
			r = newReclaimedLog(t, seed, vfs.Injected(mem, vfs.Call(func() {
				if !armed {
					return
				}
				crashes++
				l, _, err := Open(testDir, Options{FS: mem.Crash(seed<<20 + crashes), Config: r.config})
				if err != nil {
					t.Fatalf("crash %d: %v", crashes, err)
				}
				got := readKeyed(t, l, 0, 1<<20)
				subset(t, got, r.records)
				subset(t, r.liveRecords(), got)
				r.checkPlaces(l)
				if err := l.Close(); err != nil {
					t.Fatal(err)
				}
			}, vfs.Changes()...)))
			for range 3 {
				for r.fill(60, 12); r.to < r.next; r.to++ {
					r.live[r.to] = r.rnd.IntN(20) == 0
				}
				r.save()
				armed = true
				r.reclaim()
				r.now = r.now.Add(quietTime)
				r.reclaim()
				armed = false
			}
			if left := readKeyed(t, r.l, 0, 500); crashes < 20 || len(left) > len(r.records)/3 {
				t.Errorf("%d crashes, and %d of %d records are left", crashes, len(left), len(r.records))
			}
		})
	}
}

// newEvenLog returns a log of n batches, each with one record of 100 bytes.
func newEvenLog(t *testing.T, n int) *reclaimedLog {
	r := newReclaimedLog(t, 1, newMem(t))
	r.config.SegmentBytes = 16 << 10
	r.l.SetConfig(r.config)
	r.appendEven(n, batch.BuildOptions{})
	return r
}

func (r *reclaimedLog) appendEven(n int, options batch.BuildOptions) {
	for range n {
		b, err := batch.BuildRecords([]batch.Record{{Timestamp: 1, Value: make([]byte, 100)}}, options)
		if err != nil {
			r.t.Fatal(err)
		}
		r.append(b, 1)
	}
}

// The live records stay, and so does the last one.
func TestReclaimLeavesFewSmallSegments(t *testing.T) {
	r := newEvenLog(t, 0)
	var written, passed int64
	for range 50 {
		r.live[r.next+7] = true
		before := r.l.Size()
		r.appendEven(300, batch.BuildOptions{})
		r.to, passed = r.next, passed+r.l.Size()-before
		written += r.reclaim()
	}
	got := readKeyed(t, r.l, 0, 1<<20)
	if got[len(got)-1].offset != r.next-1 || len(got) > 50+len(r.l.segments) || len(r.l.segments) > 12 || written > passed/10 {
		t.Errorf("%d records in %d segments, after writing %d bytes for %d", len(got), len(r.l.segments), written, passed)
	}
	if left := slices.DeleteFunc(got, func(k keyed) bool { return !r.live[k.offset] }); len(left) != 50 {
		t.Errorf("%d live records are left", len(left))
	}
	r.now = r.now.Add(quietTime)
	if again := r.reclaim(); again > 0 {
		t.Errorf("%d bytes were written again", again)
	}
}

func TestReclaimWaitsUntilItIsWorthIt(t *testing.T) {
	r := newEvenLog(t, 400)
	for r.start = 1; r.start < 150; r.start += 20 { // in order: the log start follows
		if r.to = r.start; r.reclaim() > 0 {
			t.Fatalf("a rewrite at log start %d", r.start)
		}
	}
	for r.start = 150; r.to < r.next; r.to++ {
		r.live[r.to] = r.to >= r.start && r.to%4 != 0
	}
	if r.reclaim() > 0 {
		t.Fatal("a rewrite that frees a quarter of a segment that has just changed")
	}
	r.now = r.now.Add(quietTime)
	before := r.l.Size()
	if r.reclaim(); r.l.Size() > before*17/20 {
		t.Errorf("%d of %d bytes are left in a quiet log", r.l.Size(), before)
	}
}

// The time of a batch stays, because the delays of its records count from it.
func TestReclaimKeepsTheTimeOfABatch(t *testing.T) {
	r := newEvenLog(t, 0)
	b, err := batch.BuildRecords(slices.Repeat([]batch.Record{{Timestamp: 5, Value: make([]byte, 1000)}}, 9), batch.BuildOptions{})
	if err != nil {
		t.Fatal(err)
	}
	b.SetMaxTimestamp(777, false)
	r.append(b, 1)
	r.live[4], r.to = true, r.next
	r.reclaim()
	if info, err := r.l.Info(1); err != nil || info.Header.Count != 2 || info.Header.MaxTimestamp != 777 {
		t.Errorf("the batch is %+v, %v", info.Header, err)
	}
}

func TestReclaimKeepsWhatProducersNeed(t *testing.T) {
	r := newEvenLog(t, 0)
	r.appendEven(3, batch.BuildOptions{Producer: &batch.Producer{ID: 8}}) // offsets 0 to 2
	for i := range 20 {                                                   // a record at 3, its marker at 4, and so on
		r.appendEven(1, batch.BuildOptions{Transactional: true, Producer: &batch.Producer{ID: 9}})
		r.append(batch.EndTransaction{ProducerID: 9, Commit: i != 5}.Build(1), 1)
	}
	r.live[23], r.to = true, r.next
	r.active = map[int64]ActiveProducer{8: {LastBatch: 2}}
	if err := r.l.rollIfActive(r.l.segments[0]); err != nil {
		t.Fatal(err)
	}
	r.save()
	if _, err := r.l.Reclaim(t.Context(), r.args()); err != nil {
		t.Fatal(err)
	}
	var left []Offset
	v, _ := r.l.view()
	err := headers(&v, 0, func(h *batch.Header) bool {
		if !h.IsInternal() {
			left = append(left, h.BaseOffset)
		}
		return true
	})
	// The producer's last batch, the first marker, the abort, the live transaction, and the last marker.
	if want := []Offset{2, 4, 14, 23, 24, 42}; err != nil || !slices.Equal(left, want) {
		t.Errorf("batches at %v are left, want %v; %v", left, want, err)
	}
}

// A queue stores a batch of repeated messages without its records.
func TestReclaimFreesEmptyBatches(t *testing.T) {
	r := newEvenLog(t, 1)
	r.live[0] = true
	for range 2000 {
		b, err := batch.Build([][]byte{nil}, 1).Filter(batch.MaxLen, func(batch.Record) bool { return false })
		if err != nil {
			t.Fatal(err)
		}
		r.append(b, 1)
	}
	r.to = r.next
	if r.reclaim(); r.l.Size() > r.config.SegmentBytes {
		t.Errorf("the log has %d bytes", r.l.Size())
	}
}

func TestReclaimFindsLargeFinishedRecordsAmongSmallLiveOnes(t *testing.T) {
	r := newEvenLog(t, 0)
	for range 20 {
		records := append(make([]batch.Record, 9), batch.Record{Value: make([]byte, 4000)})
		b, err := batch.BuildRecords(records, batch.BuildOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for o := range Offset(9) {
			r.live[r.next+o] = true
		}
		r.append(b, 1)
	}
	r.to = r.next
	r.reclaim()
	r.now = r.now.Add(quietTime)
	if r.reclaim(); r.l.Size() > 2*r.config.SegmentBytes {
		t.Errorf("%d bytes are left", r.l.Size())
	}
}

func TestReclaimDropsTheHeadersOfExpiredProducers(t *testing.T) {
	r := newEvenLog(t, 0)
	r.active = map[int64]ActiveProducer{}
	for id := range int64(1000) {
		r.active[id] = ActiveProducer{LastBatch: r.next}
		r.appendEven(1, batch.BuildOptions{Producer: &batch.Producer{ID: id}})
	}
	r.to = r.next
	if r.reclaim(); r.l.Size() < 1000*batch.HeaderLen {
		t.Fatalf("only %d bytes are left", r.l.Size())
	}
	r.active, r.now = nil, r.now.Add(recheckTime)
	if r.reclaim(); r.l.Size() > 4000 {
		t.Errorf("%d bytes are left", r.l.Size())
	}
}

func TestReclaimWaitsForMoreGarbageThanItsCheckpointCosts(t *testing.T) {
	r := newEvenLog(t, 400)
	r.save()
	r.to = r.next
	args := r.args()
	args.LeastGain = r.l.Size() + 1
	if done, err := r.l.Reclaim(t.Context(), args); err != nil || done.SegmentsWritten > 0 {
		t.Errorf("%+v, %v", done, err)
	}
}
