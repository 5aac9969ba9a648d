package delivery

import (
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// indexAll lets the background index all records. It needs a bubble of synctest.
func (f *fixture) indexAll() {
	f.engine.PassUnwanted()
	time.Sleep(time.Second)
	synctest.Wait()
}

// work fetches up to n records and accepts them.
func (f *fixture) work(n int) []share.Acquisition {
	d, err := f.engine.Acquire(args("m", n))
	if f.must(err); d == nil {
		return nil
	}
	for _, a := range d.Acquired() {
		f.acknowledge("m", share.Accept, a.First, a.Last, false)
	}
	return d.Acquired()
}

// A new leader reads its backlog only as far as needed. Records whose delay ends must not keep it from that.
func TestNewLeaderReachesItsBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.many(20_000, message("", strings.Repeat("x", 500)))
		f.indexAll()
		f.failover()
		old := 0
		for range 300 {
			f.many(100, withHeader(message("", ""), DelayHeader, "1000"))
			for _, a := range f.work(100) {
				if a.First < 20_000 {
					old += int(a.Last-a.First) + 1
				}
			}
			f.advance(time.Second)
		}
		if old != 20_000 {
			t.Errorf("30,000 deliveries, only %d of the 20,000 oldest; start %d", old, f.partition().leader.Start())
		}
	})
}

func TestLowPriorityGetsItsTurnUnderALimit(t *testing.T) {
	for _, limit := range []string{keylimit.ConfigInFlight + "=5", keylimit.ConfigRate + "=10/1s"} {
		f := newFixture(t)
		f.limit(limit)
		f.write(nil, at(priority.Low))
		f.many(3000, at(priority.Normal))
		n := 0
		for n < 2000 && f.engine.Starts()[0] == 0 {
			n += countRecords(f.work(16))
			f.advance(2 * time.Second)
		}
		if n > 60 {
			t.Errorf("%s: %d records passed the low one", limit, n)
		}
	}
}

func TestHighPriorityThatCameBackOutlastsAFailover(t *testing.T) {
	for _, how := range []string{"delayed", "released"} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			f.many(50_000, message("", strings.Repeat("x", 100)))
			if how == "released" {
				f.write(nil, at(priority.High))
				f.want("first", f.acquire("m", 1), "50000/1")
				f.indexAll()
				f.acknowledge("m", share.Release, 50000, 50000, false)
			} else {
				f.write(nil, withHeader(at(priority.High), DelayHeader, "1000"))
				f.indexAll()
				f.advance(time.Second)
			}
			f.indexAll()
			f.indexAll()
			f.failover()
			f.indexAll()
			if got := f.acquire("m", 1); !strings.HasPrefix(got[0], "50000/") {
				t.Errorf("%s: got %v", how, got)
			}
		})
	}
}

func TestLevelEarnsNoTurnsWhileItIsEmpty(t *testing.T) {
	f := newFixture(t)
	f.many(500, at(priority.Normal))
	f.work(500) // no low record waits
	f.many(100, at(priority.Low))
	f.write(nil, at(priority.High))
	for i, got := range f.oneByOne(40) {
		if got == "600/1" && i > 0 {
			t.Errorf("%d low records went before the high one", i)
		}
	}
}

func TestPrescannedRecordsAreIndexedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.Fair = true
		var made atomic.Int64
		f.engine.bounds = func(r lanes.Rules) lanes.Bounds {
			b := indexBounds(r)
			if made.Add(1) < 30 { // or the test never ends
				b.Late = 2000
			}
			return b
		}
		f.many(5000, message("a", ""))
		f.many(3000, withHeader(message("b", ""), priority.Header, "high"))
		f.indexAll()
		f.failover()
		f.indexAll()
		time.Sleep(time.Minute)
		r, _ := f.engine.Report(group, 0)
		if made.Load() > 3 || r.High != 3000 {
			t.Errorf("%d indexes were made; Report.High is %d of 3000", made.Load(), r.High)
		}
	})
}

// failingLog cannot read the records from an offset on.
type failingLog struct {
	*fakeLog
	from log.Offset
	err  error
}

func (l failingLog) Read(from, to log.Offset, n int, c bool) (log.Slice, []log.AbortedTxn, error) {
	if from >= l.from {
		return log.Slice{}, nil, l.err
	}
	return l.fakeLog.Read(from, min(to, l.from), n, c)
}

func TestRecordsBeforeAnUnreadableOneAreDelivered(t *testing.T) {
	for _, err := range []error{ErrLoading, storageError(syscall.EIO)} {
		f := newFixture(t)
		f.many(10_000, message("", "x"))
		f.engine.Log = failingLog{f.log, 9000, err}
		for range 3 {
			if d, failed := f.engine.Acquire(args("m", 1)); d == nil {
				t.Errorf("%v at 9000: offset 0 is not delivered: %v", err, failed)
			}
		}
	}
}

func TestMinBytesCountsTheBacklogBeforeAnUrgentRecord(t *testing.T) {
	f := newFixture(t)
	f.many(10_000, message("", strings.Repeat("x", 100)))
	f.write(nil, at(priority.High))
	a := args("m", 500)
	a.MinBytes = 1024
	if d, _ := f.engine.Acquire(a); d == nil {
		t.Error("1 MB waits, and a fetch with MinBytes 1024 gets nothing")
	}
}

func TestRatesGoOnAfterTheBoundOfCharges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.engine.Now = time.Now
		f.engine.bounds = func(r lanes.Rules) lanes.Bounds { b := indexBounds(r); b.Charges = 4; return b }
		f.limit(keylimit.ConfigRate + "=1/1s")
		f.keyed("abcdefgh")
		f.work(9)
		w := f.wait("m")
		time.Sleep(1100 * time.Millisecond)
		n := 0
		for range 1000 {
			time.Sleep(time.Millisecond)
			synctest.Wait()
			n += woken(w)
		}
		if got := f.acquire("m", 9); n > 5 || len(got) == 0 {
			t.Errorf("woken %d times in 1 s after all charges lapsed; got %v", n, got)
		}
	})
}

func TestNewFilterAppliesBeforeADelayedRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.many(3, withHeader(message("", ""), "v", "no"))
		f.write(nil, withHeader(withHeader(message("", ""), "v", "no"), DelayHeader, "60000"))
		f.indexAll()
		f.reconfigure(func(c *GroupConfig) { c.Filter = `{"v": ["yes"]}` })
		f.want("nobody has fetched before the filter", f.acquire("m", 9))
	})
}

func TestDelayDoesNotBeginAgainAfterAFailover(t *testing.T) {
	f := newFixture(t)
	f.write(nil, withHeader(message("", ""), DelayHeader, "1000"))
	f.acquire("m", 1)
	f.write(nil, withHeader(message("", ""), DelayHeader, fmt.Sprint((12*time.Hour).Milliseconds())))
	f.acquire("m", 1)
	f.advance(13 * time.Hour)
	f.engine.Tick()
	f.failover()
	f.want("both were due before the failover", f.acquire("m", 9), "0/1", "1/1")
}

func TestReportLeavesOutExpiredRecords(t *testing.T) {
	f := newFixture(t)
	f.limit(keylimit.ConfigInFlight + "=0")
	f.keyed("aaaaa")
	f.acquire("m", 9)
	f.engine.Expire(ExpireArgs{Excess: 5})
	f.engine.Tick()
	if r, _ := f.engine.Report(group, 5); r.Held[keylimit.ByInFlight] != 0 {
		t.Errorf("all expired: %+v", r)
	}
}

func TestReportLeavesOutDelayedRecords(t *testing.T) {
	f := newFixture(t)
	f.reconfigure(func(c *GroupConfig) { c.Policy.Ordered = true })
	delayed := func(key string) batch.Record { return withHeader(message(key, ""), DelayHeader, "60000") }
	f.write(nil, delayed("a"), message("a", ""), delayed("b"), delayed("a"), message("c", ""), message("a", ""))
	f.want("only c is free", f.acquire("m", 9), "4/1")
	r, _ := f.engine.Report(group, 5)
	if r.Held[keylimit.ByOrder] != 2 || len(r.Keys) != 1 || r.Keys[0].Waiting != 2 {
		t.Errorf("two messages of a are due: %+v", r)
	}
}

func TestReportLeavesOutCancelledRecords(t *testing.T) {
	f := newFixture(t)
	f.limit(keylimit.ConfigInFlight + "=1")
	f.keyed("aaaaa")
	f.want("one is in flight", f.acquire("m", 9), "0/1")
	for _, o := range []log.Offset{2, 4} {
		_, err := cancelRecord(f.engine, group, o)
		f.must(err)
	}
	if r, _ := f.engine.Report(group, 5); r.Held[keylimit.ByInFlight] != 2 {
		t.Errorf("two messages wait: %+v", r)
	}
}

func TestRecordsBehindManyLongDelaysExpire(t *testing.T) {
	f := newFixture(t)
	f.many(130_000, withHeader(message("", ""), DelayHeader, fmt.Sprint((365*24*time.Hour).Milliseconds())))
	f.many(1, message("", ""))
	f.advance(30 * 24 * time.Hour)
	for range 5 {
		f.engine.Expire(ExpireArgs{Old: 130_001, Oldest: f.engine.Ago(time.Hour)})
	}
	f.want("30 days old with a time to live of 1 h", f.acquire("m", 1))
}

func TestNewFilterAppliesBeforeAnUrgentRecord(t *testing.T) {
	f := newFixture(t)
	f.many(3, withHeader(message("", ""), "v", "no"))
	f.write(nil, at(priority.High))
	f.work(1)
	f.reconfigure(func(c *GroupConfig) { c.Filter = `{"v": ["yes"]}` })
	f.want("no worker has received them", f.acquire("m", 9))
}

// The time to live of a long-delayed record begins when it is due, whoever leads then.
func TestLongDelayExpiresAfterItIsDue(t *testing.T) {
	const day = 24 * time.Hour
	f := newFixture(t)
	f.write(nil, withHeader(message("", ""), DelayHeader, fmt.Sprint((30*day).Milliseconds())), message("", ""))
	expire := func(after time.Duration, want log.Offset) {
		t.Helper()
		f.advance(after)
		if got := f.engine.Expire(ExpireArgs{Old: 2, Oldest: f.engine.Ago(time.Hour)}); got != want {
			t.Fatalf("the records below %d may be deleted, want %d", got, want)
		}
	}
	expire(day, 0)
	f.failover()
	expire(day, 0)
	expire(28*day+time.Minute, 0)
	if d := f.engine.Depths()[0]; d.Waiting != 1 {
		t.Errorf("when it is due: %+v", d)
	}
	expire(time.Hour, 2)
}

func TestFetchLooksForHighPriorityWhileTheBackgroundReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.many(10, at(priority.Low))
		f.want("low", f.acquire("m", 1), "0/1")
		resume := f.hold(&f.engine.Turns.unfiltered)
		defer resume()
		f.write(nil, at(priority.High))
		f.engine.PassUnwanted()
		f.want("high", f.acquire("m", 1), "10/1")
	})
}

func TestAShorterPeriodOfARateHoldsAtOnce(t *testing.T) {
	f := newFixture(t)
	f.limit("share.key.rate=1/24h")
	f.keyed("aaa")
	f.want("the first of a day", f.acquire("m", 9), "0/1")
	f.limit("share.key.rate=1/1s")
	f.want("in the same second", f.acquire("m", 9))
	f.advance(1100 * time.Millisecond)
	f.want("a second later", f.acquire("m", 9), "1/1")
}
