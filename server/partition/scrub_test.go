package partition

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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
