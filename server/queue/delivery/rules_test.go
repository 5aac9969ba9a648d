package delivery

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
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

// limit sets configs of the group, each as NAME=VALUE.
func (f *fixture) limit(configs ...string) {
	all := map[string]string{}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		all[name] = value
	}
	f.reconfigure(func(c *GroupConfig) { c.Limits = keylimit.Read(all) })
}

// keyed writes a batch with one record for each letter, which is its key.
func (f *fixture) keyed(letters string) {
	f.t.Helper()
	var records []batch.Record
	for _, key := range letters {
		records = append(records, message(string(key), ""))
	}
	f.write(nil, records...)
}

// many writes n copies of a record, in batches of 1,000.
func (f *fixture) many(n int, r batch.Record) {
	f.t.Helper()
	for ; n > 0; n -= 1000 {
		f.write(nil, slices.Repeat([]batch.Record{r}, min(n, 1000))...)
	}
}

// oneByOne returns the offsets of n fetches for one record each.
func (f *fixture) oneByOne(n int) (all []string) {
	f.t.Helper()
	for range n {
		all = append(all, f.acquire("m", 1)...)
	}
	return all
}

func (f *fixture) failover() {
	f.log.elect()
	f.engine.Restore(f.snapshot())
}

func at(level priority.Level) batch.Record {
	return withHeader(message("", ""), priority.Header, level.String())
}

func TestKeysTakeTurns(t *testing.T) {
	f := newFixture(t)
	f.config.Fair = true
	f.keyed("aaaaaa")
	f.keyed("bbc")
	f.want("one by one", f.oneByOne(4), "0/1", "6/1", "8/1", "1/1")
	f.keyed("d")
	f.want("together", f.acquire("m", 3), "2/1", "7/1", "9/1")
	f.acknowledge("m", share.Release, 8, 8, false)
	f.want("a released record has a turn again", f.oneByOne(3), "8/2", "3/1", "4/1")
}

func TestQuietKeyGetsTheNextWorker(t *testing.T) {
	f := newFixture(t)
	f.config.Fair = true
	work := func(n int) (got []string) {
		for range n {
			d, err := f.engine.Acquire(args("m", 1))
			f.must(err)
			got = append(got, f.offsets(d)...)
			f.acknowledge("m", share.Accept, d.Acquired()[0].First, d.Acquired()[0].Last, false)
		}
		return got
	}
	f.many(1000, message("busy", ""))
	work(3)
	f.keyed("q")
	f.want("after a turn of the busy key", work(2), "1000/1", "3/1")

	f.keyed("q")
	f.want("again", work(1), "1001/1")
	f.keyed("q")
	f.want("but not twice in a row", work(2), "4/1", "1002/1")

	busy := 0
	for i := range 200 {
		f.write(nil, message(fmt.Sprint("new", i), ""))
		if work(1)[0] == fmt.Sprintf("%d/1", 5+busy) {
			busy++
		}
	}
	if busy < 5 {
		t.Errorf("the busy key has had %d of 200 turns beside a stream of new keys", busy)
	}
}

// Strict turns would read a batch for each record.
func TestBulkFetchesTakeWholeBatchesOfManyKeys(t *testing.T) {
	f := newFixture(t)
	f.config.Fair = true
	for b := range 40 {
		var records []batch.Record
		for i := range 200 {
			records = append(records, message(fmt.Sprint((b*b*31+i*7)%900), strings.Repeat("x", 200)))
		}
		f.write(nil, records...)
	}
	total := 0
	for total < 8000 {
		d, err := f.engine.Acquire(args("m", 200))
		if f.must(err); d == nil || len(d.Acquired()) > 3 {
			t.Fatalf("after %d records a fetch gets %+v", total, d)
		}
		total += d.count
	}
}

func TestBusyKeyGetsItsShareOfABulkFetch(t *testing.T) {
	f := newFixture(t)
	f.config.Fair = true
	f.many(3000, message("busy", strings.Repeat("x", 100)))
	f.many(3000, message("other", strings.Repeat("x", 100)))
	f.keyed("q")
	f.want("the quiet key", f.acquire("m", 300), "6000/1")
	d, err := f.engine.Acquire(args("m", 300))
	f.must(err)
	got := f.offsets(d)
	f.want("where the keys change", slices.Concat(got[149:151], got[299:]), "149/1", "3000/1", "3149/1")
	if sent := len(recordOffsets(t, d.records.Records)); sent != 300 {
		t.Errorf("the response has %d records", sent)
	}
}

// The records that are due lie behind more records than a window of runs could hold one by one.
func TestDueRecordsBehindManyOthers(t *testing.T) {
	n := 1_100_000
	if testing.Short() {
		n = 110_000
	}
	for name, begin := range map[string]func(*fixture){
		"delayed": func(f *fixture) { f.many(n, withHeader(message("", ""), DelayHeader, "60000")) },
		"of a busy key": func(f *fixture) {
			f.config.Policy.Ordered = true
			f.many(n, message("busy", ""))
			f.want("the first", f.acquire("m", 1), "0/1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			begin(f)
			f.keyed("k")
			f.want("the last", f.acquire("m", 1), fmt.Sprint(n, "/1"))
		})
	}
}

func TestUrgentFirstAndNobodyStarves(t *testing.T) {
	f := newFixture(t)
	f.many(2, at(priority.Low))
	f.many(2, at(priority.Normal))
	f.many(30, at(priority.High))
	got := f.oneByOne(34)
	f.want("the first", got[:1], "4/1")
	f.want("after twenty", got[20:23], "2/1", "24/1", "0/1")
	f.want("the last", got[32:], "3/1", "1/1")
}

func TestOrderWinsOverPriority(t *testing.T) {
	f := newFixture(t)
	f.config.Policy.Ordered = true
	f.write(nil, message("k", ""), withHeader(message("k", ""), priority.Header, "high"))
	f.want("the first", f.acquire("m", 9), "0/1")
}

// A new leader finds a record with high priority, and the oldest one, without reading the backlog.
func TestNewLeaderReadsLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.many(100_000, message("", strings.Repeat("x", 100)))
		f.engine.PassUnwanted()
		time.Sleep(time.Second)
		synctest.Wait()
		f.write(nil, at(priority.High))
		f.failover()
		f.log.read.Store(0)
		f.want("both", f.oneByOne(2), "100000/1", "0/1")
		if read := f.log.read.Load(); read > 2*maxReadBytes {
			t.Errorf("it has read %d bytes", read)
		}
	})
}

func TestLimitInFlight(t *testing.T) {
	f := newFixture(t)
	f.limit(keylimit.ConfigInFlight + "=2")
	f.keyed("aaaabbb")
	f.want("two of each", f.acquire("m", 9), "0/1", "1/1", "4/1", "5/1")
	f.failover()
	f.want("a new leader", f.acquire("m", 9))
	f.acknowledge("m", share.Accept, 1, 1, false)
	f.want("one is done", f.acquire("m", 9), "2/1")

	w := f.wait("m")
	f.limit(keylimit.ConfigInFlight+"=2", keylimit.ConfigInFlight+keylimit.For+"b=none")
	if f.engine.PassUnwanted(); woken(w) != 1 {
		t.Error("the override wakes no fetch")
	}
	f.want("with an override", f.acquire("m", 9), "6/1")
}

func TestRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.engine.Now = time.Now
		f.config.Policy.LockMs = time.Hour.Milliseconds()
		f.limit(keylimit.ConfigRate + "=2/32s")
		f.keyed("aaaa")
		f.want("first", f.acquire("m", 1), "0/1")
		time.Sleep(10 * time.Second)
		f.want("second", f.acquire("m", 9), "1/1")
		f.acknowledge("m", share.Accept, 0, 1, false)
		f.failover()
		w := f.wait("m")
		f.want("a new leader", f.acquire("m", 9))
		time.Sleep(22 * time.Second)
		if synctest.Wait(); woken(w) != 0 {
			t.Error("a fetch is woken within the period")
		}
		time.Sleep(time.Millisecond)
		if synctest.Wait(); woken(w) != 1 {
			t.Error("no fetch is woken after the period")
		}
		f.want("the window slides", f.acquire("m", 9), "2/1")

		time.Sleep(time.Minute)
		f.engine.Tick()
		if n, _ := share.NewLeader(f.engine.replicated.stateOf(group)).Charges(); n != 0 {
			t.Errorf("%d charges are left", n)
		}
	})
}

// A leader's clock is a year ahead. The next one must not wait for that.
func TestNewLeaderCorrectsAWrongClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	f := newFixture(t)
	f.limit(keylimit.ConfigRate + "=1/1m")
	f.advance(year)
	f.write(nil, message("a", ""), message("a", ""), withHeader(message("b", ""), DelayHeader, "60000"))
	f.want("with the wrong clock", f.acquire("m", 9), "0/1")
	f.acknowledge("m", share.Accept, 0, 0, false)
	f.failover()
	f.advance(-year)
	f.want("at once", f.acquire("m", 9))
	f.advance(time.Minute + time.Millisecond)
	f.want("a minute later", f.acquire("m", 9), "1/1", "2/1")
}

func TestLongDelay(t *testing.T) {
	const year = 365 * 24 * time.Hour
	f := newFixture(t)
	f.write(nil, withHeader(message("", ""), DelayHeader, strconv.FormatInt(year.Milliseconds(), 10)))
	f.want("at once", f.acquire("m", 1))
	f.failover()
	f.engine.Tick()
	f.advance(year - time.Millisecond)
	f.want("just before", f.acquire("m", 1))
	f.advance(time.Millisecond)
	f.want("a year later", f.acquire("m", 1), "0/1")
}

// writeDuplicate writes an offset without a record, as a repeated message leaves it.
func (f *fixture) writeDuplicate() {
	f.t.Helper()
	b, err := batch.BuildRecords([]batch.Record{message("", "repeated")}, batch.BuildOptions{})
	f.must(err)
	b, err = b.Filter(batch.DefaultMaxInflate, func(batch.Record) bool { return false })
	f.must(err)
	f.must(f.log.plog.Append([]batch.Batch{b}, []log.Epoch{1}, log.FlushNow))
}

func TestCancel(t *testing.T) {
	f := newFixture(t)
	f.config.Policy.Ordered = true
	f.write(nil, withHeader(message("k", ""), DelayHeader, "60000"), message("k", ""))
	f.writeDuplicate()
	f.want("behind a delayed record", f.acquire("m", 9))
	for _, c := range []struct {
		offset log.Offset
		want   string
	}{{0, ""}, {0, "cancelled already"}, {1, "in flight"}, {2, "no message"}, {3, "no message"}} {
		if _, err := cancelRecord(
			f.engine, group, c.offset,
		); (err == nil) != (c.want == "") ||
			err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("offset %d: %v, want %q", c.offset, err, c.want)
		}
		if c.want == "" {
			f.want("the next of its key", f.acquire("m", 9), "1/1")
		}
	}
}

// A cancel moves the group's window over the records before it, which no fetch has read yet.
func TestCancelKeepsTheCountsOfEarlierOffsets(t *testing.T) {
	for name, first := range map[string]batch.Record{
		"plain": message("", "first"), "delayed": withHeader(message("", "first"), DelayHeader, "60000"),
	} {
		f := newFixture(t)
		f.write(nil, first)
		f.writeDuplicate()
		f.produce("cancelled")
		d, err := cancelRecord(f.engine, group, 2)
		f.must(err)
		f.must(d.Wait(t.Context()))
		p, err := f.engine.Progress(group, 0)
		f.must(err)
		if p.Lag != 1 || (p.Delayed == 1) != (name == "delayed") {
			t.Errorf("%s: lag %d, of which %d are delayed; want only the first record", name, p.Lag, p.Delayed)
		}
	}
}

func TestReport(t *testing.T) {
	f := newFixture(t)
	f.limit(keylimit.ConfigInFlight+"=2", keylimit.ConfigRate+keylimit.For+"r=1/32s", keylimit.ConfigInFlight+keylimit.For+"p=0")
	f.keyed("aaaaarrrp")
	f.write(nil, withHeader(message("a", ""), priority.Header, "low"))
	f.want("within the limits", f.acquire("m", 9), "0/1", "1/1", "5/1")
	got, err := f.engine.Report(group, 2)
	f.must(err)
	want := keylimit.Report{Held: map[keylimit.Reason]int64{keylimit.ByInFlight: 5, keylimit.ByRate: 2}, Low: 1, Keys: []keylimit.HeldKey{
		{Key: []byte("a"), Reason: keylimit.ByInFlight, Waiting: 4, InFlight: 2, MaxInFlight: 2},
		{Key: []byte("r"), Reason: keylimit.ByRate, Waiting: 2, InFlight: 1, Rate: "1/32s", Until: f.clock().UnixMilli() + 32_001},
	}}
	want.DueSince = f.clock().UnixMilli()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// A full index says so, still finds urgent records, and goes on when it has room.
func TestFullIndex(t *testing.T) {
	f := newFixture(t)
	f.engine.bounds = func(r lanes.Rules) lanes.Bounds {
		b := indexBounds(r)
		b.Lanes = 8
		return b
	}
	f.config.Fair = true
	f.limit(keylimit.ConfigInFlight + "=1")
	f.keyed("abcdefghabcdefgh")
	f.want("the first of each", f.acquire("m", 20), "0/1", "1/1", "2/1", "3/1", "4/1", "5/1", "6/1", "7/1")
	f.write(nil, message("x", ""), withHeader(message("y", ""), priority.Header, "high"))
	f.want("only the urgent one", f.acquire("m", 20), "17/1")
	if report, _ := f.engine.Report(group, 0); !report.Full {
		t.Errorf("the report is %+v", report)
	}
	f.acknowledge("m", share.Accept, 0, 0, false)
	f.want("there is room", f.acquire("m", 20), "8/1", "16/1")
}

// After an outage very many delays may have ended. No request waits until all of them are.
func TestDelaysEndInPortions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 3 * share.MaxChangeRuns
		f := newFixture(t)
		var records []batch.Record
		for i := range n {
			records = append(records, withHeader(message("", ""), DelayHeader, strconv.Itoa(1000+i)))
		}
		f.write(nil, records...)
		f.want("too early", f.acquire("m", 1))
		f.advance(time.Hour)
		f.want("the first", f.acquire("m", 1), "0/1")
		if delayed := f.engine.Depths()[0].Delayed; delayed != n-share.MaxChangeRuns {
			t.Errorf("%d are delayed after one fetch", delayed)
		}
		time.Sleep(10 * time.Millisecond)
		if delayed := f.engine.Depths()[0].Delayed; delayed != 0 {
			t.Errorf("%d are still delayed", delayed)
		}
	})
}

// Like other groups, a fair one gives a client that allows it the rest of a batch.
func TestBulkFetchTakesTheRestOfItsBatch(t *testing.T) {
	f := newFixture(t)
	f.config.Fair = true
	for range 2 {
		f.keyed(strings.Repeat("abcdefghijklmnopqrstuvwxy", 10))
	}
	a := args("m", 100)
	a.RecordLimit = false
	d, err := f.engine.Acquire(a)
	if f.must(err); d.count != 250 {
		t.Errorf("got %+v", d.Acquired())
	}
}
