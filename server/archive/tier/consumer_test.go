package tier

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/server/archive/archivetest"
	"balsa/server/partition"
	"balsa/server/platform/store/storetest"
)

// answers returns everything that clients can learn about the partition's records.
func (f *fixture) answers(seed uint64) (all []any) {
	random, p := rand.New(rand.NewPCG(seed, 2)), f.Partition()
	start, end, _ := p.Offsets()
	all = append(all, f.Consume(start, 1<<20))
	for range 6 {
		all = append(all, f.Consume(start+log.Offset(random.Int64N(int64(end-start))), 1<<random.IntN(22)))
	}
	for _, ts := range []int64{partition.EarliestTimestamp, partition.MaxTimestamp, 0, 500, 900, 990, 999, 1000, 5000} {
		if ts > 0 {
			ts += f.later
		}
		found, err := p.ListOffset(ts, -1, true)
		all = append(all, fmt.Sprint("timestamp ", ts, found, err))
	}
	for epoch := all[0].([]archivetest.Record)[0].Epoch; epoch < f.Leader().Epoch; epoch++ {
		last, at, err := p.EpochEnd(-1, epoch)
		all = append(all, fmt.Sprint("epoch ", epoch, last, at, err))
	}
	return all
}

// writeRandom writes batches of all sizes with timestamps in no order, and transactions, in several
// epochs.
func (f *fixture) writeRandom(random *rand.Rand) {
	open := map[int64]bool{}
	f.later = time.Now().Add(30 * time.Minute).UnixMilli()
	for i := range 150 {
		producer := random.Int64N(4) - 1
		switch n := random.IntN(50); {
		case n == 0:
			f.Restart()
		case n < 10 && open[producer]:
			f.End(producer, n%2 == 0)
			delete(open, producer)
		default:
			size := []int{1, 100, 20_000, 300_000}[min(random.IntN(4), random.IntN(5))]
			f.Produce(producer, f.later+random.Int64N(1000), fmt.Sprint(i), strings.Repeat("x", size), "last")
			open[producer] = producer != archivetest.NoProducer
		}
	}
	for producer := range int64(3) {
		f.End(producer, false)
	}
	for range 4 { // so that all before is sealed
		f.Produce(archivetest.NoProducer, f.later, strings.Repeat("x", 1<<20))
	}
}

func TestConsumersNoticeNothing(t *testing.T) {
	for seed, segment := range []int{30_000, 1 << 20, 3 << 20} {
		f := newFixture(t, fmt.Sprint("internal.segment.bytes=", segment), "max.message.bytes=2000000")
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		f.writeRandom(random)
		_, err := f.Partition().DeleteRecords(t.Context(), log.Offset(random.IntN(20)))
		f.Must(err)
		f.Restart()
		before := f.answers(uint64(seed))
		f.runSteps()
		if first := f.Leader().Log.FirstOffset(); first < 100 {
			t.Fatalf("seed %d: the disk has the records from %d on", seed, first)
		}
		for _, when := range []string{"after the move", "after a restart"} {
			for i, after := range f.answers(uint64(seed))[:len(before)] {
				if !reflect.DeepEqual(after, before[i]) {
					t.Fatalf("seed %d, %s: answer %d was %.200v, and is %.200v", seed, when, i, fmt.Sprint(before[i]), fmt.Sprint(after))
				}
			}
			f.Restart()
		}
	}
}

// A consumer asks a new leader for the end of its last epoch. With too low an answer it goes back.
func TestTheLastEpochEndsAtTheLogEndAlthoughTheDiskHasNoEntry(t *testing.T) {
	f := newFixture(t)
	f.grow(1)
	f.Must(f.Leader().Log.RollAged(0))
	f.runSteps()
	last := f.Leader().Epoch
	f.Restart()
	plog := f.Leader().Log
	_, err := plog.RollDrained(plog.NextOffset(), 0)
	f.Must(err)
	// Raft answers the new leader's barrier before it counts it as applied, so a checkpoint may lack it.
	for deadline := time.Now().Add(time.Minute); len(plog.Epochs()) > 0; {
		f.Trim()
		if _, err := plog.TrimPrefix(plog.NextOffset(), plog.LastIndex()); err != nil || time.Now().After(deadline) {
			t.Fatalf("the disk has the epochs %v: %v", plog.Epochs(), err)
		}
	}
	if epoch, end, err := f.Partition().EpochEnd(-1, last); epoch != last || end != plog.NextOffset() || err != nil {
		t.Errorf("epoch %d ends at %d: %v; want epoch %d and offset %d", epoch, end, err, last, plog.NextOffset())
	}
}

func TestSpecialOffsets(t *testing.T) {
	f := newFixture(t)
	check := func(local, tiered, pending log.Offset) {
		t.Helper()
		for ts, want := range map[int64]log.Offset{
			partition.EarliestTimestamp: 0, partition.EarliestLocalTimestamp: local, partition.LatestTieredTimestamp: tiered,
			partition.EarliestPendingUploadTimestamp: pending,
		} {
			if got, err := f.Partition().ListOffset(ts, -1, false); err != nil || got.Offset != want {
				t.Errorf("timestamp %d: offset %d, %v; want %d", ts, got.Offset, err, want)
			}
		}
	}
	check(0, -1, 0)
	f.grow(3)
	end := f.catalog().End()
	check(end, end-1, end)
	f.Configure("remote.storage.enable=false")
	check(end, -1, -1)
}

func TestAHangingStoreDelaysOnlyItsReaders(t *testing.T) {
	f := newFixture(t)
	f.grow(3)
	answer := make(chan error)
	f.Store.Intercept(func(storetest.Op, string) storetest.Fault { return storetest.Fault{Before: <-answer} })
	p := f.Partition()
	if got, err := p.Fetch(partition.FetchArgs{MaxBytes: 1000, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1}); err != nil || !got.Loading {
		t.Fatalf("%+v, %v", got, err)
	}
	f.Fill(1)
	if got := f.Consume(f.catalog().End(), 1000); len(got) == 0 {
		t.Error("no local records")
	}
	answer <- errStore
	close(answer)
	if _, err := f.Fetch(0, 1000); !errors.Is(err, kerr.KafkaStorageError) || !errors.Is(err, errStore) {
		t.Errorf("got %v", err)
	}
}
