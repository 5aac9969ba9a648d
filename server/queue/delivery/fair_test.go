package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"balsa/internal/memory"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/server/queue/share"
)

// writeByKey writes one batch of n records for each of some keys.
func (f *fixture) writeByKey(keys, n int, codec batch.Codec) {
	for key := range keys {
		records := make([]batch.Record, n)
		for i := range records {
			records[i] = message(fmt.Sprint(key), fmt.Sprintf("%x %s", uint64(key*n+i)*0x9e3779b97f4a7c15, strings.Repeat("job ", 25)))
		}
		b, err := batch.BuildRecords(records, batch.BuildOptions{Codec: codec})
		f.must(err)
		f.must(f.log.plog.Append([]batch.Batch{b}, []log.Epoch{1}, log.FlushNow))
	}
}

// countingLog counts the reads of a Log.
type countingLog struct {
	Log
	reads int
	bytes int64
}

func (l *countingLog) Read(from, to log.Offset, maxBytes int, committed bool) (log.Slice, []log.AbortedTxn, error) {
	s, aborted, err := l.Log.Read(from, to, maxBytes, committed)
	l.reads, l.bytes = l.reads+1, l.bytes+s.Bytes
	return s, aborted, err
}

func TestFairTurnsDecompressABatchOnce(t *testing.T) {
	const keys, perKey = 40, 1000 // more than maxColdBytes
	codecs := batch.Codec(5)
	if testing.Short() {
		codecs = 2 // none and gzip
	}
	for codec := range codecs {
		f := newFixture(t)
		counted := &countingLog{Log: f.log}
		f.config.Fair, f.engine.Log = true, counted
		f.writeByKey(keys, perKey, codec)
		for range keys * perKey / 50 {
			a := args("m", 50)
			a.MaxBytes = 50 << 20 // the default of Kafka's clients
			d, err := f.engine.Acquire(a)
			f.must(err)
			got, err := d.Wait(t.Context())
			f.must(err)
			var acquired []log.Offset
			for _, a := range got.Acquired {
				for o := a.First; o <= a.Last; o++ {
					acquired = append(acquired, o)
				}
				f.acknowledge("m", share.Accept, a.First, a.Last, false)
			}
			if sent := recordOffsets(t, got.Records); fmt.Sprint(sent) != fmt.Sprint(acquired) || len(sent) != 50 {
				t.Fatalf("%v: the response has the records %v for %v", codec, sent, acquired)
			}
		}
		if open := f.engine.Turns.openBytes.Load(); counted.reads > 2*keys || open != 0 {
			t.Errorf("%v: %d reads for %d batches, and %d bytes stay open", codec, counted.reads, keys, open)
		}
	}
}

// The next records of many mixed keys drift apart, so their turns use many batches at a time.
func TestMixedKeysReadABatchOnlyAFewTimes(t *testing.T) {
	const batches, perBatch = 300, 100
	f, random := newFixture(t), rand.New(rand.NewPCG(1, 2))
	counted := &countingLog{Log: f.log}
	f.config.Fair, f.engine.Log = true, counted
	for range batches {
		records := make([]batch.Record, perBatch)
		for i := range records {
			records[i] = message(fmt.Sprint(random.IntN(1000)), strings.Repeat("x", 300))
		}
		f.write(nil, records...)
	}
	f.drain(1, 1)
	f.engine.background.Wait()
	counted.bytes = 0 // the reads for the index do not count
	f.drain(batches*perBatch-1, 50)
	if times := float64(counted.bytes) / float64(f.log.plog.Size()); times > 1.5 {
		t.Errorf("the log was read %.1f times", times)
	}
}

func TestOpenBatchesAreLimited(t *testing.T) {
	f := newFixture(t)
	f.config.Fair = true
	f.writeByKey(4, 200, batch.CodecGzip)
	open := &f.engine.Turns.openBytes
	open.Store(memory.OpenBatches.Bytes()) // other partitions have them all
	f.want("without room", f.acquire("m", 4), "0/1", "200/1", "400/1", "600/1")
	if open.Swap(0) != memory.OpenBatches.Bytes() {
		t.Error("the node's limit was passed")
	}
	if f.acquire("m", 4); open.Load() == 0 {
		t.Error("no batch is open")
	}
	f.advance(openIdle)
	if f.engine.Tick(); open.Load() != 0 {
		t.Errorf("%d bytes stay open in an idle queue", open.Load())
	}
}

// Each batch has one record that is due, of a key that has no others. The rest waits for a paused key.
func TestScatteredRecordsKeepFewBatchesOpen(t *testing.T) {
	const batches = 20
	f := newFixture(t)
	f.config.Fair = true
	f.limit(keylimit.ConfigInFlight + keylimit.For + "paused=0")
	for i := range batches {
		records := slices.Repeat([]batch.Record{message("paused", strings.Repeat("x", 50<<10))}, 10)
		records[0] = message(fmt.Sprint(i), "")
		f.write(nil, records...)
	}
	f.acquire("m", 1)
	f.engine.background.Wait()
	for range batches - 1 {
		if got := f.acquire("m", 1); len(got) != 1 {
			t.Fatalf("got %v", got)
		}
	}
	if open := f.engine.Turns.openBytes.Load(); open == 0 || open > maxColdBytes {
		t.Errorf("%d bytes are open", open)
	}
}

func TestARecordThatWasHandedOverCountsAsInFlight(t *testing.T) {
	f := newFixture(t)
	f.reconfigure(func(c *GroupConfig) { c.Fair = true })
	f.want("at first", f.acquire("m", 1))
	w := f.wait("m")
	f.write(nil, message("a", ""), message("a", ""))
	f.want("handed over", f.handed(w), "0/1", "1/1")
	f.write(nil, message("a", ""), message("b", ""), message("b", ""))
	f.want("first", f.acquire("m", 1), "3/1")
	f.want("second", f.acquire("m", 1), "4/1")
}

func TestAReturnedDeliveryCostsNoRate(t *testing.T) {
	for _, failover := range []bool{false, true} {
		f := newFixture(t)
		f.limit(keylimit.ConfigRate + "=1/1h")
		f.write(nil, message("a", ""), message("a", ""))
		d, err := f.engine.Acquire(args("m", 9))
		f.must(err)
		f.engine.Return(group, "m", d)
		f.want("after its client has gone", f.acquire("m", 9), "0/1")
		if failover {
			f.log.elect()
		}
		f.acknowledge("m", share.Return, 0, 0, false)
		f.want("after a return", f.acquire("m", 9), "0/1")
		f.acknowledge("m", share.Release, 0, 0, false)
		f.want("after a release", f.acquire("m", 9))
	}
}

func TestAPartitionTellsOfUrgentRecords(t *testing.T) {
	f := newFixture(t)
	urgent := withHeader(message("", ""), priority.Header, "high")
	f.write(nil, message("", ""), urgent)
	f.engine.PassUnwanted()
	f.engine.background.Wait()
	for i, want := range []bool{true, false, true} {
		if i == 2 {
			f.write(nil, urgent)
		}
		if got := f.engine.Urgent(group); got != want {
			t.Errorf("look %d: urgent is %v", i, got)
		}
		f.acquire("m", 1)
	}
}

// All groups together take no more delays than fit into a checkpoint.
func TestTheStateOfAllGroupsIsLimited(t *testing.T) {
	f := newFixture(t)
	f.engine.maxStateRuns = 20
	for i := range 40 {
		f.write(nil, withHeader(message("", ""), DelayHeader, fmt.Sprint(1000+i)))
		f.acquire("m", 1)
		f.engine.Tick()
	}
	if runs := f.engine.replicated.stateOf(group).Len(); runs > 25 { // the search for high priority may exceed a bound by a quarter
		t.Errorf("the state has %d runs", runs)
	}
}

// BenchmarkBatchesByKey delivers 40 keys whose batches have 500 records each, in fetches of 50.
func BenchmarkBatchesByKey(b *testing.B) {
	for codec := range batch.Codec(5) {
		for _, fair := range []bool{false, true} {
			b.Run(fmt.Sprint(codec, "/fair=", fair), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					f := newFixture(b)
					f.config.Fair = fair
					f.writeByKey(40, 500, codec)
					b.StartTimer()
					f.drain(5000, 50)
				}
			})
		}
	}
}
