package partition

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
)

// A replica whose fsync failed comes back without a restart of the broker. Otherwise, two disks
// that fail one after the other leave a partition of three replicas without a leader.
func TestReplicaWhoseLogFailedComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		fault := f.restartWithFaults()
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { f.manager.Run(ctx) })

		if _, err := f.produce(records(t, -1, -1, -1, "acknowledged")); err != nil {
			t.Fatal(err)
		}
		fault.Inject(vfs.Fail(vfs.OpSync).On("*.log"))
		if _, err := f.produce(records(t, -1, -1, -1, "in doubt")); err == nil {
			t.Error("a record whose fsync failed was acknowledged")
		}
		time.Sleep(time.Minute)
		if _, err := f.manager.Get(topicID, 0); err == nil {
			t.Error("the replica is in service while its disk fails")
		}
		fault.SetRule(nil)
		time.Sleep(2 * sweepInterval)
		if _, err := f.produce(records(t, -1, -1, -1, "after")); err != nil {
			t.Errorf("when the disk is well again: %v", err)
		}
		got := f.values(0)
		if got = slices.DeleteFunc(got, func(v string) bool { return v == "in doubt" }); !slices.Equal(got, []string{"acknowledged", "after"}) {
			t.Errorf("the log has %q", got)
		}
		cancel()
		running.Wait()
		f.stop()
	})
}

// restartWithFaults starts the broker again on a disk into which faults can be injected.
func (f *fixture) restartWithFaults() *vfs.Fault {
	f.t.Helper()
	f.stop()
	fault := vfs.NewFault(f.fs, nil)
	f.fs = fault
	f.start()
	return fault
}
