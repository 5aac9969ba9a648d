package partition

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// replaceOnDisk overwrites a text in the first segment.
func (f *fixture) replaceOnDisk(text, with string) {
	f.t.Helper()
	stored, err := f.fs.ReadFile(replicaDir + firstSegment)
	f.must(err)
	file, err := f.fs.OpenFile(replicaDir+firstSegment, false)
	f.must(err)
	_, err = file.WriteAt([]byte(with), int64(bytes.Index(stored, []byte(text))))
	f.must(errors.Join(err, file.Close()))
}

func (f *fixture) wantSuspect() {
	f.t.Helper()
	if _, end := f.partition().plog.TakeSuspect(); end == 0 {
		f.t.Error("the scrubber is not told of the damage")
	}
}

func TestShareDeliversNoDamagedBatch(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("before"), value("pay-1000"), value("after"))
	f.replaceOnDisk("pay-1000", "pay-9000")
	f.want("before the damage", f.receive("m", 5), "before/1")
	_, err := f.partition().Delivery().Acquire(delivery.AcquireArgs{
		Group: group, Member: "m", MaxRecords: 5, MaxBytes: 1 << 20, MinOne: true,
	})
	if !errors.Is(err, kerr.KafkaStorageError) {
		t.Errorf("at the damage: %v", err)
	}
	f.wantSuspect()
	f.replaceOnDisk("pay-9000", "pay-1000")
	f.want("after the repair", f.receive("m", 5), "pay-1000/1", "after/1")
}

func TestDamagedBatchBecomesNoDeadLetter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box := &countingBox{}
		f := newQueue(t, nil, map[string]string{"errors.deadletterqueue.topic.name": "dead"})
		f.manager.DeadLetters = box
		f.enqueue(value("1000 EUR"))
		f.receive("m", 1)
		f.replaceOnDisk("1000 EUR", "9000 EUR")
		f.must(f.acknowledge("m", share.Reject, 0, 0))
		time.Sleep(time.Minute)
		f.wantSuspect()
		f.replaceOnDisk("9000 EUR", "1000 EUR")
		f.wantStart(1)
		box.mu.Lock()
		defer box.mu.Unlock()
		f.want("dead letters", box.values, "18")
	})
}

func TestVerifiedFetchEndsBeforeDamage(t *testing.T) {
	f := newQueue(t, nil, nil)
	f.enqueue(value("before"), value("pay-1000"))
	f.replaceOnDisk("pay-1000", "pay-9000")
	args := FetchArgs{MaxBytes: 1 << 20, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, Verified: true}
	got, err := f.partition().Fetch(args)
	if err != nil || got.Slice.NextOffset != 1 {
		t.Fatalf("records up to offset %d: %v", got.Slice.NextOffset, err)
	}
	args.Offset = 1
	if _, err := f.partition().Fetch(args); !errors.Is(err, kerr.KafkaStorageError) {
		t.Errorf("at the damage: %v", err)
	}
	f.wantSuspect()
}
