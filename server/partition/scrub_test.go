package partition

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
	"balsa/raft"
)

// scrubbing runs the scrubber alone, without the sweeps, on a replica with one record.
func scrubbing(t *testing.T) *fixture {
	f := newFixture(t, nil)
	_, err := f.produce(records(t, -1, -1, -1, "x"))
	f.must(err)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f.manager.scrub(ctx) })
	t.Cleanup(func() { stop(); running.Wait() })
	time.Sleep(time.Minute)
	return f
}

const firstSegment = "/00000000000000000000.log"

func TestScrubberStopsAReplicaThatHasLostAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := scrubbing(t)
		f.must(f.fs.Remove(replicaDir + firstSegment))
		time.Sleep(sweepInterval)
		synctest.Wait()
		f.manager.setFailedAside()
		if occurrence, _ := f.manager.Damaged(raft.GroupID{Topic: topicID}); occurrence == 0 {
			t.Error("the file is not missed")
		}
	})
}

func TestScrubberReportsDamagedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := scrubbing(t)
		file, err := f.fs.OpenFile(replicaDir+firstSegment, false)
		f.must(err)
		_, err = file.WriteAt([]byte("damage"), f.partition().Size()-6)
		f.must(err)
		f.must(file.Close())
		f.advance(scrubPeriod)
		time.Sleep(sweepInterval + confirmAfter)
		synctest.Wait()
		if !f.manager.HasDamage() || len(f.manager.Groups()) != 1 {
			t.Errorf("damage: %t, open replicas: %d", f.manager.HasDamage(), len(f.manager.Groups()))
		}
	})
}

// slowExists counts the calls of Exists, each of which takes a millisecond.
type slowExists struct {
	vfs.FS
	calls int
}

func (s *slowExists) Exists(path string) (bool, error) {
	s.calls++
	time.Sleep(time.Millisecond)
	return s.FS.Exists(path)
}

// Checks take time, so those of files and of records come due at different moments.
func TestScrubberChecksFilesOncePerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds = 12
		f := newFixture(t, nil)
		fs := &slowExists{FS: f.fs}
		f.manager.FS = fs
		ctx, stop := context.WithTimeout(t.Context(), rounds*sweepInterval)
		defer stop()
		if f.manager.scrub(ctx); fs.calls != rounds {
			t.Errorf("%d checks of files in %d intervals", fs.calls, rounds)
		}
	})
}
