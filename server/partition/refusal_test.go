package partition

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/vfs"
)

// A leader whose disk hangs does not learn that it was deposed. Its successor may have the batches
// that it misses.
func TestOnlyAConfirmedLeaderReportsAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		f.stop()
		fault := vfs.NewFault(f.fs, nil)
		f.fs = fault
		f.start()
		defer f.stop()
		if _, err := f.produce(records(t, 9, 0, 0, "a")); err != nil {
			t.Fatal(err)
		}
		hangs := make(chan struct{})
		fault.SetRule(func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpSync {
				<-hangs
			}
			return vfs.Verdict{}
		})
		_, err := f.produce(records(t, 9, 0, 5, "f"))
		if !errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Errorf("while nothing can be committed: %v", err)
		}
		close(hangs)
		if _, err := f.produce(records(t, 9, 0, 5, "f")); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Errorf("when entries are committed again: %v", err)
		}
	})
}
