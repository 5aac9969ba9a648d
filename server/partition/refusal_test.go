package partition

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A leader may not have noticed that it was deposed. Its successor may have the batches that it
// misses.
func TestOnlyAConfirmedLeaderReportsAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		defer f.stop()
		if _, err := f.produce(records(t, 9, 0, 0, "a")); err != nil {
			t.Fatal(err)
		}
		if _, err := f.produce(records(t, 9, 0, 5, "f")); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Errorf("from the leader: %v", err)
		}
		p := f.partition()
		if err := p.group.Load().Close(); err != nil {
			t.Fatal(err)
		}
		if _, _, err := p.leader(-1); err != nil {
			t.Fatalf("the partition has noticed that its replica has stopped: %v", err)
		}
		if _, err := f.produce(records(t, 9, 0, 5, "f")); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("from a replica that no longer leads: %v", err)
		}
	})
}
