package delivery

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/queue/share"
)

const wantsA = `{"v": ["a"]}`

func newFilterFixture(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.config.Filter = wantsA
	return f
}

// wantProgress checks how many records are not done, and which ranges will not be delivered.
func (f *fixture) wantProgress(what string, lag int64, decided string) {
	f.t.Helper()
	p, err := f.engine.Progress(group, 100)
	f.must(err)
	var ranges []string
	for _, r := range p.Decided {
		ranges = append(ranges, fmt.Sprintf("%d-%d", r.First, r.Last))
	}
	if got := strings.Join(ranges, " "); p.Lag != lag || got != decided {
		f.t.Errorf("%s: lag %d, decided %q, want %d, %q", what, p.Lag, got, lag, decided)
	}
}

func TestFilter(t *testing.T) {
	f := newFilterFixture(t)
	f.produce("a", "b", "a")
	f.produce("b", "b")
	f.produce("b", "a")
	f.wantProgress("before the first fetch", 3, "1-1 3-5")
	f.want("first", f.acquire("m", 1), "0/1")
	f.want("the others", f.acquire("m", 9), "2/1", "6/1")
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
	f.must(f.acknowledge("m", share.Accept, 2, 2, false).Wait(t.Context()))
	if start := f.engine.Starts()[0]; start != 6 {
		t.Errorf("the group starts at %d, although it is done with all before 6", start)
	}
}

// A changed filter applies to the records that no fetch has read yet. Records that the group had
// already come again.
func TestChangedFilter(t *testing.T) {
	f := newFilterFixture(t)
	f.produce("a", "b")
	f.want("first", f.acquire("m", 9), "0/1")
	f.must(f.acknowledge("m", share.Release, 0, 0, false).Wait(t.Context()))
	f.produce("a", "b")
	f.reconfigure(func(c *GroupConfig) { c.Filter = `{"v": ["b"]}` })
	f.want("after the change", f.acquire("m", 9), "0/2", "3/1")
}

// Records that nobody wants cost one entry a second, not one for each batch, and wake no fetch.
func TestUnwantedRecordsCostLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFilterFixture(t)
		w := f.wait("m")
		before := len(f.log.entries)
		for range 100 {
			f.produce("b", "c")
			f.want("nothing", f.acquire("n", 9))
		}
		if woken(w) != 0 {
			t.Error("an unwanted record wakes a fetch")
		}
		time.Sleep(maxPassDelay)
		synctest.Wait()
		if n := len(f.log.entries) - before; n != 1 {
			t.Errorf("%d entries for 100 batches", n)
		}
		if start := f.engine.Starts()[0]; start != 200 {
			t.Errorf("the group starts at %d", start)
		}
		f.produce("b", "a")
		f.want("handed over", f.handed(w), "201/1")
	})
}

// A waiting fetch gets a wanted record although others were produced before it.
func TestWantedRecordBehindUnwanted(t *testing.T) {
	f := newFilterFixture(t)
	w := f.wait("m")
	f.produce("b")
	f.produce("c", "a")
	if woken(w) != 1 {
		t.Fatal("the fetch is not woken")
	}
	f.want("not handed over", f.handed(w))
	f.want("acquired", f.acquire("m", 9), "2/1")
}

// The log writes the header of a batch while the batch is handed over. If the offsets came from
// that header, they could be wrong, and the group would pass records that it wants.
func TestHandOffWhileTheLogStamps(t *testing.T) {
	f := newFilterFixture(t)
	f.acquire("m", 1)
	var records []batch.Record
	for _, v := range []string{"b", "a"} {
		records = append(records, batch.Record{Headers: []batch.RecordHeader{{Key: []byte("v"), Value: []byte(v)}}})
	}
	b, err := batch.BuildRecords(records, batch.BuildOptions{})
	f.must(err)
	h := b.Header()
	h.BaseOffset = 7
	clear(b[:batch.HeaderLen])
	wanted, ok := f.partition().wantedOf(b, &h, &cpuBudget{left: handOffBudget})
	if !ok || len(wanted) != 1 || wanted[0].Offset != 8 {
		t.Errorf("wanted: %v, %v", wanted, ok)
	}
}

// While nobody fetches, PassUnwanted moves the start of the group past unwanted records, so that
// the queue need not keep them.
func TestPassUnwanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFilterFixture(t)
		f.produce("b", "b")
		f.produce("b", "a", "b")
		f.produce("a")
		for range 2 {
			f.engine.PassUnwanted()
			time.Sleep(maxPassDelay)
			synctest.Wait()
			if start := f.engine.Starts()[0]; start != 3 {
				t.Errorf("the group starts at %d", start)
			}
			f.wantProgress("after passing", 2, "4-4")
		}
		f.want("acquired", f.acquire("m", 9), "3/1", "5/1")
	})
}

// An expired record becomes a dead letter only of the groups that want it.
func TestUnwantedRecordsAreNoDeadLetters(t *testing.T) {
	f := newFilterFixture(t)
	f.config.DeadLetterTopic, f.config.DeadLetterCopies = "dead", true
	f.produce("b", "a", "b", "a", "b", "a")
	f.engine.Expire(ExpireArgs{Excess: 5})
	f.engine.background.Wait()
	var letters []string
	f.mu.Lock()
	for _, l := range f.letters {
		letters = append(letters, string(l.Value))
	}
	f.mu.Unlock()
	f.want("dead letters", letters, "a", "a")
	f.want("what is left", f.acquire("m", 9), "5/1")
}

func TestFilterWithDelaysAndOrder(t *testing.T) {
	f := newFilterFixture(t)
	f.config.Policy.Ordered = true
	var records []batch.Record
	for i, v := range []string{"a", "b", "a", "a", "b"} {
		r := batch.Record{Key: []byte("k"), Value: []byte(v), Headers: []batch.RecordHeader{{Key: []byte("v"), Value: []byte(v)}}}
		if i == 3 {
			r.Key = nil
			r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(DelayHeader), Value: []byte("60000")})
		}
		records = append(records, r)
	}
	b, err := batch.BuildRecords(records, batch.BuildOptions{})
	f.must(err)
	b.SetMaxTimestamp(f.clock().UnixMilli(), false)
	f.must(f.log.plog.Append([]batch.Batch{b}, []log.Epoch{1}, log.FlushNow))
	f.engine.PassUnwanted()
	f.want("the first of its key", f.acquire("m", 9), "0/1")
	f.log.elect()
	f.want("a new leader keeps the order", f.acquire("m", 9))
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
	f.want("the next of its key", f.acquire("m", 9), "2/1")
	f.advance(time.Minute)
	f.want("after the delay", f.acquire("n", 9), "2/2", "3/1")
}

// Whatever happens, a group gets each record that it wants until it has accepted it, and no other.
func TestFilterLosesNothing(t *testing.T) {
	for seed := range uint64(30) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		f := newFilterFixture(t)
		done := map[string]bool{}
		accept := func(d *Delivery) {
			if d == nil {
				return
			}
			got, err := d.Wait(t.Context())
			if err != nil {
				return // of an earlier term
			}
			for _, a := range got.Acquired {
				for o := a.First; o <= a.Last; o++ {
					if f.acknowledge("m", share.Accept, o, o, rnd.IntN(2) == 0).Wait(t.Context()) == nil {
						done[fmt.Sprint(o)] = true
					}
				}
			}
		}
		var want []string
		for range 200 {
			switch rnd.IntN(7) {
			case 0, 1, 2:
				w := f.wait("m")
				values := make([]string, 1+rnd.IntN(4))
				for i := range values {
					values[i] = string(rune('a' + rnd.IntN(3)))
					if values[i] == "a" {
						want = append(want, fmt.Sprint(int(f.log.plog.NextOffset())+i))
					}
				}
				f.produce(values...)
				w.Withdraw()
				f.engine.Unwatch(w, group, true)
				accept(f.engine.HandedTo(w))
			case 3:
				d, err := f.engine.Acquire(args("m", 1+rnd.IntN(5)))
				f.must(err)
				accept(d)
			case 4:
				f.engine.PassUnwanted()
			case 5:
				f.log.elect()
			case 6:
				f.log.hold()
				f.engine.PassUnwanted()
				_, err := f.engine.Acquire(args("m", 1))
				f.must(err)
				if rnd.IntN(2) == 0 {
					f.log.elect()
				}
				f.log.release()
			}
		}
		f.advance(time.Hour) // locks of lost answers end
		for range 5 {
			d, err := f.engine.Acquire(args("m", 1000))
			f.must(err)
			accept(d)
		}
		for _, o := range want {
			if !done[o] {
				t.Errorf("seed %d: record %s was not delivered", seed, o)
			}
		}
		if len(done) != len(want) {
			t.Errorf("seed %d: %d records delivered, %d are wanted", seed, len(done), len(want))
		}
	}
}
