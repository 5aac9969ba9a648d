package partition

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/throttle"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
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
		{what: "clients write", contended: true, caughtUp: true, want: opensPerCore * cores},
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

// This test changes GOMAXPROCS, so it must not run in parallel with others.
func TestNewReplicasPauseWhileClientsWrite(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const opening, pause = 10 * time.Millisecond, 20 * time.Millisecond
	const gentleSteps = int(gentleOpening / (opening + pause))
	for _, c := range []struct {
		what       string
		partitions int
		want       time.Duration
	}{
		{"one step", opensPerCore, opening},
		{"three steps", 2*opensPerCore + 1, 3*opening + 2*pause},
		{"too many steps", gentleSteps*opensPerCore + openConcurrency, gentleOpening + opening},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, nil)
			budget := throttle.NewDisk(func() bool { return false })
			f.manager.Budget, f.manager.Now = budget, time.Now
			f.manager.FS = vfs.Injected(f.fs,
				vfs.Delay(opening, vfs.OpRename).On("checkpoint*"), vfs.Call(budget.Foreground, vfs.OpOpen))
			f.manager.CaughtUp()
			budget.Foreground()
			began := time.Now()
			f.createTopic(c.partitions)
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: opening took %v, want %v", c.what, took, c.want)
			}
		})
	}
}

// createTopic creates a topic, and checks that its replicas are open.
func (f *fixture) createTopic(partitions int) {
	topic := metadata.Topic{ID: metadata.TopicID{8}, Name: "new"}
	for range partitions {
		topic.Partitions = append(topic.Partitions, metadata.Partition{Replicas: []raft.NodeID{1}})
	}
	f.manager.Sync(f.image.Apply(f.image.Version+1, []metadata.Record{metadata.TopicCreated{Topic: topic}}))
	for n := range partitions {
		if _, err := f.manager.Get(topic.ID, int32(n)); err != nil {
			f.t.Errorf("partition %d is not open: %v", n, err)
		}
	}
}

// concurrentOpens creates a topic, and returns how many replicas begin to open while the disk hangs.
func (f *fixture) concurrentOpens(partitions int) int {
	disk, release, done := vfs.Injected(f.fs), make(chan struct{}), make(chan struct{})
	held := disk.Inject(vfs.Hold(release, vfs.OpOpen))
	f.manager.FS = disk
	go func() {
		defer close(done)
		f.createTopic(partitions)
	}()
	synctest.Wait()
	opening := held()
	close(release)
	<-done
	return opening
}
