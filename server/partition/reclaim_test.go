package partition

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

const reclaimSegment = 32 << 10

// heldQueue is a queue with small segments, in which long-delayed jobs hold back the log start.
type heldQueue struct {
	*compactedQueue
	committed log.Offset // of a consumer group
	delayed   []string   // the long-delayed jobs, as receive returns them
}

func testHeldQueue(t *testing.T, topic map[string]string, test func(*heldQueue)) {
	synctest.Test(t, func(t *testing.T) {
		configs := map[string]string{"internal.segment.bytes": fmt.Sprint(reclaimSegment)}
		maps.Copy(configs, topic)
		f := newQueue(t, configs, map[string]string{"share.key.rate": "1000000/1h", "share.record.lock.duration.ms": "60000"})
		test(&heldQueue{compactedQueue: &compactedQueue{fixture: f, rnd: rand.New(rand.NewPCG(1, 2))}, committed: NothingNeeded})
	})
}

func (f *heldQueue) delayedJob() {
	r := value(fmt.Sprint("far", len(f.delayed)))
	r.Headers = []batch.RecordHeader{{Key: []byte(delivery.DelayHeader), Value: []byte("31536000000")}}
	f.delayed = append(f.delayed, string(r.Value)+"/1")
	f.enqueue(r)
}

// pass sends n batches of jobs, each of 1 KB, and lets the groups finish them.
func (f *heldQueue) pass(n int, groups ...string) {
	f.t.Helper()
	for range n {
		f.enqueueBatch(slices.Repeat([]batch.Record{keyed(fmt.Sprint(f.rnd.IntN(5)), strings.Repeat("x", 250))}, 4)...)
		for _, g := range groups {
			f.finish(g)
		}
	}
}

// finish lets a group accept all jobs that are due, and returns their number.
func (f *heldQueue) finish(g string) (n int) {
	f.t.Helper()
	for e := f.partition().Delivery(); ; {
		d, err := e.Acquire(delivery.AcquireArgs{Group: g, Member: "m", MaxRecords: 100, MaxBytes: 1 << 20, MinOne: true})
		if f.must(err); d == nil {
			return n
		}
		for _, r := range d.Acquired() {
			n += int(r.Last-r.First) + 1
			ack := share.Ack{First: r.First, Last: r.Last, Types: []share.AckType{share.Accept}}
			c, err := e.Acknowledge(delivery.AcknowledgeArgs{Group: g, Member: "m", Acks: []share.Ack{ack}})
			f.must(err)
			f.must(c.Wait(f.t.Context()))
		}
	}
}

// tend does the housekeeping of the leader and of the cleaner for half a minute.
func (f *heldQueue) tend() { f.tendEach(reclaimPause) }

func (f *heldQueue) tendEach(pause time.Duration) {
	f.t.Helper()
	for range 6 {
		f.advance(pause)
		f.partition().Delivery().PassUnwanted()
		f.reclaim(f.committed)
		synctest.Wait()
		if r := f.manager.lookup(f.settled().ID); r.partition.mayReclaim() {
			f.manager.cleaner.reclaim(f.t.Context(), r)
		}
	}
	if n := f.manager.cleaner.failures.Load(); n > 0 {
		f.t.Fatalf("the cleaner failed %d times", n)
	}
}

func (f *heldQueue) wantFreed(freed bool) {
	f.t.Helper()
	if size := f.partition().Size(); freed != (size < reclaimSegment) {
		f.t.Fatalf("the log has %d bytes; freed: want %v", size, freed)
	}
}

func (f *heldQueue) wantDelayedJobs() {
	f.t.Helper()
	f.want("before their time", f.receive("m", 100))
	f.advance(366 * 24 * time.Hour)
	f.want("a year later", f.receive("m", 100), f.delayed...)
}

// Replicas that replay the log with its gaps, from any earlier state, get the leader's state.
func TestFinishedJobsLeaveTheDiskBehindDelayedOnes(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		for range 12 {
			f.delayedJob()
			f.pass(60, group)
			f.save()
			f.tend()
			f.wantFreed(true)
		}
		want := groupStates(f.t, f.settled())
		for _, from := range append(f.saved, savedShares{}) {
			if got := f.replay(from); !bytes.Equal(got, want) {
				f.t.Fatalf("after entry %d:\n%x\nthe leader has\n%x", from.at, got, want)
			}
		}
		f.restart()
		f.wantDelayedJobs()
	})
}

func TestFinishedJobsLeaveTheDiskBeforeAWaitingOne(t *testing.T) {
	for name, last := range map[string]func(*heldQueue){
		"delayed":          (*heldQueue).delayedJob,
		"without a worker": func(f *heldQueue) { f.enqueue(value("job")) },
	} {
		testHeldQueue(t, nil, func(f *heldQueue) {
			f.pass(18, group)
			last(f)
			f.tend()
			if size := f.partition().Size(); size > reclaimSegment/reclaimParts {
				t.Errorf("%s: the log has %d bytes", name, size)
			}
		})
	}
}

// Workers give every job back, as when their database is down.
func TestChangesOfReleasedJobsLeaveTheDisk(t *testing.T) {
	for name, tc := range map[string]struct {
		topic     map[string]string
		committed log.Offset
		finishes  bool // the first job succeeds now and then, so the log start moves
	}{
		"alone":                  {committed: NothingNeeded},
		"beside a consumer":      {committed: 0},
		"with deduplication":     {committed: NothingNeeded, topic: map[string]string{"queue.deduplication": "id"}},
		"while some are drained": {committed: NothingNeeded, finishes: true},
	} {
		testHeldQueue(t, tc.topic, func(f *heldQueue) {
			f.committed = tc.committed
			f.image.GroupConfigs(group)["share.delivery.count.limit"] = "-1"
			f.image.Version++
			const jobs = 40
			for range jobs {
				f.enqueue(value("job"))
			}
			first := log.Offset(0)
			for range 30 {
				for range 40 {
					f.receive("m", jobs)
					f.must(f.acknowledge("m", share.Release, first, jobs-1))
				}
				if tc.finishes {
					f.receive("m", 1)
					f.must(f.acknowledge("m", share.Accept, first, first))
					first++
				}
				f.tendEach(reclaimPause / 8)
			}
			if size := f.partition().Size(); size > reclaimSegment*2 {
				t.Errorf("%s: the log has %d bytes", name, size)
			}
			f.restart()
			if got := len(f.receive("m", jobs)); got != int(jobs-first) {
				t.Errorf("%s: %d jobs are left, want %d", name, got, jobs-first)
			}
		})
	}
}

func TestFormerQueueWithRestatedChangesStaysQuiet(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.image.GroupConfigs(group)["share.delivery.count.limit"] = "-1"
		f.image.Version++
		f.enqueue(value("job"))
		for range 100 {
			f.receive("m", 1)
			f.must(f.acknowledge("m", share.Release, 0, 0))
		}
		f.tendEach(reclaimPause)
		p := f.partition()
		config := *p.config.Load()
		config.CleanupAck = false
		p.config.Store(&config)
		p.tendReclaim()
		synctest.Wait()
		before := p.reclaimState()
		if before.Restated == 0 || before.To != 0 {
			t.Fatalf("want restated changes, and no limit: %+v", before)
		}
		p.tendReclaim()
		if synctest.Wait(); p.reclaimState().index != before.index {
			t.Error("the leader takes the limit back again")
		}
	})
}

// A replica that copies the log gets gaps in place of the entries that cancelled the jobs.
func TestCancellationsAreRestated(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.image.Version++
		f.enqueueBatch(value("done"), value("cancelled"))
		d, err := cancelRecord(f.partition().Delivery(), group, 1)
		f.must(err)
		f.must(d.Wait(f.t.Context()))
		f.finish(group) // its window passes the cancelled job
		before := f.settled().plog.LastIndex()
		f.must(f.partition().Delivery().Restate(f.t.Context()))
		other := f.manager.newDelivery(f.settled())
		for _, e := range f.entries(before) {
			if delivery.IsChange(e.Payload) {
				other.Apply(e.Index, e.Payload)
			}
		}
		stateOf := func(e *delivery.Engine) (b []byte) {
			for piece := range e.Stream() {
				b = append(b, piece...)
			}
			return b
		}
		if bytes.Equal(stateOf(other), stateOf(f.manager.newDelivery(f.partition()))) {
			t.Error("the restatement lacks the cancellation")
		}
	})
}

func TestAQueueThatDrainsSteadilyRewritesNothing(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.pass(200)
		for first := log.Offset(0); first < 800; first += 50 {
			f.receive("m", 50)
			f.tendEach(reclaimPause / 15)
			f.must(f.acknowledge("m", share.Accept, first, first+49))
			f.tendEach(reclaimPause / 15)
		}
		if state, read := f.partition().reclaimState(), f.manager.cleaner.bytesRead.Load(); state.index != 0 ||
			read > 0 {
			f.t.Errorf("the leader has decided %+v, and the cleaner has read %d bytes", state, read)
		}
	})
}

func TestReclaimWaitsForEveryShareGroup(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.must(f.partition().ShareInitialize(f.t.Context(), "slow", f.asked()))
		f.delayedJob()
		f.pass(100, group)
		f.tend()
		if n := f.finish("slow"); n != 400 {
			f.t.Fatalf("the slow group got %d jobs", n)
		}
		f.tend()
		f.wantFreed(true)
		f.must(f.partition().ShareReset(f.t.Context(), group, f.asked(), EarliestTimestamp))
		f.finish(group) // it passes the gaps
		f.wantDelayedJobs()
	})
}

func TestReclaimWaitsForAConsumerGroupThatComesLater(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.delayedJob()
		f.pass(10, group)
		f.pass(100)
		f.tend()
		f.committed = 41
		f.tend()
		f.finish(group)
		f.tend()
		if n := len(f.values(f.committed)); n != 400 {
			f.t.Fatalf("the consumer group finds %d records", n)
		}
		f.committed = NothingNeeded
		f.tend()
		f.wantFreed(true)
	})
}

func TestReclaimWaitsForTheDeduplicationWindow(t *testing.T) {
	testHeldQueue(t, map[string]string{"queue.deduplication": "id"}, func(f *heldQueue) {
		f.delayedJob()
		f.pass(100, group)
		f.tend()
		f.wantFreed(false)
		f.advance(5 * time.Minute)
		f.tend()
		f.wantFreed(true)
	})
}

func TestReclaimWaitsForTheBackup(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.delayedJob()
		p := f.partition()
		next := p.plog.LastIndex() + 1
		p.group.Load().KeepFrom(next, time.Hour)
		f.pass(100, group)
		f.tend()
		if slices.ContainsFunc(f.entries(next-1), func(e raft.Entry) bool { return e.Kind == batch.KindGap }) {
			f.t.Fatal("entries are gone that the backup has yet to copy")
		}
		p.group.Load().KeepFrom(p.plog.LastIndex()+1, time.Hour)
		f.tend()
		f.wantFreed(true)
	})
}

func TestAFilterWithoutWorkersKeepsOnlyWhatItWants(t *testing.T) {
	testHeldQueue(t, nil, func(f *heldQueue) {
		f.image.SetGroupConfigs("picky", map[string]string{"share.filter.t": `{"kind":["rare"]}`})
		f.must(f.partition().ShareInitialize(f.t.Context(), "picky", f.asked()))
		f.pass(1, group)
		f.enqueue(batch.Record{Value: []byte("v"), Headers: []batch.RecordHeader{{Key: []byte("kind"), Value: []byte("rare")}}})
		f.pass(100, group)
		f.tend()
		f.tend()
		f.wantFreed(true)
		if n := f.finish("picky"); n != 1 {
			f.t.Errorf("the group got %d jobs", n)
		}
	})
}
