package partition

import (
	"runtime"
	"testing"
	"testing/synctest"

	"balsa/internal/throttle"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/cluster"
)

// This test changes GOMAXPROCS, so it must not run in parallel with others.
func TestFewReplicasOpenAtOnceWhileClientsWrite(t *testing.T) {
	const cores = 2
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
	for _, c := range []struct {
		what                string
		contended, caughtUp bool
		want                int
	}{
		{what: "clients write", contended: true, caughtUp: true, want: cores},
		{what: "no client writes", caughtUp: true, want: openConcurrency},
		{what: "the node is starting", contended: true, want: openConcurrency},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			f.manager.Budget = throttle.NewDisk(func() bool { return false })
			if c.contended {
				f.manager.Budget.Foreground()
			}
			if c.caughtUp {
				f.manager.CaughtUp()
			}
			if got := f.concurrentOpens(openConcurrency + 1); got != c.want {
				t.Errorf("%s: %d replicas are opened at once, want %d", c.what, got, c.want)
			}
		})
	}
}

// concurrentOpens creates a topic, and returns how many replicas begin to open while the disk hangs.
func (f *fixture) concurrentOpens(partitions int) int {
	f.t.Helper()
	topic := cluster.Topic{ID: cluster.TopicID{8}, Name: "new"}
	for range partitions {
		topic.Partitions = append(topic.Partitions, cluster.Partition{Replicas: []raft.NodeID{1}})
	}
	disk, release, done := vfs.Injected(f.fs), make(chan struct{}), make(chan struct{})
	held := disk.Inject(vfs.Hold(release, vfs.OpOpen))
	f.manager.FS = disk
	go func() {
		defer close(done)
		f.manager.Sync(f.image.Apply(f.image.Version+1, []cluster.Record{cluster.TopicCreated{Topic: topic}}))
	}()
	synctest.Wait()
	opening := held()
	close(release)
	<-done
	for n := range partitions {
		if _, err := f.manager.Get(topic.ID, int32(n)); err != nil {
			f.t.Errorf("partition %d is not open: %v", n, err)
		}
	}
	return opening
}
