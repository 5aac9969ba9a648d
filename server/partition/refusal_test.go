package partition

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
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

func fullDisk(op vfs.Op) vfs.Verdict {
	if op.Kind == vfs.OpWrite {
		return vfs.Verdict{Err: syscall.ENOSPC}
	}
	return vfs.Verdict{}
}

// A producer sends its second batch before it learns that the first has failed.
func TestBatchBehindALostOneIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		fault := f.restartWithFaults()
		defer f.stop()
		f.partition() // it has a leader
		fault.SetRule(fullDisk)
		if _, err := f.produce(records(t, 9, 0, 0, "a")); err == nil {
			t.Fatal("a full disk has taken the batch")
		}
		fault.SetRule(nil)
		time.Sleep(timers.ClientRetry / 2)
		if _, err := f.produce(records(t, 8, 0, 1, "other")); err != nil {
			t.Fatalf("another producer: %v", err)
		}
		if _, err := f.produce(records(t, 9, 0, 1, "b")); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("the second batch before the first: %v", err)
		}
		for sequence, value := range []string{"a", "b"} {
			if _, err := f.produce(records(t, 9, 0, int32(sequence), value)); err != nil {
				t.Errorf("batch %d in order: %v", sequence, err)
			}
		}
	})
}

// The first batch has failed, and the leader has not stepped down yet. The second batch is still in
// flight, and will fail, too.
func TestProducerWaitsForTheBatchesBehindAFailedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		fault := f.restartWithFaults()
		defer f.stop()
		p := f.partition()
		// The library fails both batches at nearly the same time, so the test keeps the second open.
		second := &Append{partition: p, batch: records(t, 9, 0, 1, "b"), proposal: &raft.Proposal{}}
		second.header = second.batch.Header()
		p.mu.Lock()
		g, l, _ := p.leaderForProposal()
		p.mu.Unlock()
		fault.SetRule(fullDisk)
		first := &Append{partition: p, batch: records(t, 9, 0, 0, "a")}
		first.header = first.batch.Header()
		first.proposal = g.ProposeIn(l.Epoch, batch.KindData, first.batch)
		if _, err := first.Wait(t.Context()); err == nil {
			t.Fatal("a full disk has taken the batch")
		}
		fault.SetRule(nil)
		time.Sleep(timers.ClientRetry / 2)
		p.KnowsProducer(9) // begins the next term
		p.machine.mu.Lock()
		p.machine.inFlight[9] = []*Append{first, second}
		p.machine.mu.Unlock()

		for sequence := range int32(4) {
			b := records(t, 9, 0, sequence, "v")
			if _, err := p.Verify(b.Header(), true); !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("verification of batch %d: %v", sequence, err)
			}
			if _, err := p.Produce(Sender{}, b, nil); !errors.Is(err, kerr.NotLeaderForPartition) {
				t.Errorf("batch %d: %v", sequence, err)
			}
		}
		if _, err := p.WriteMarker(Marker{ProducerID: 9}); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("marker: %v", err)
		}

		p.mu.Lock()
		second.proposal = first.proposal
		p.mu.Unlock()
		if _, err := p.Produce(Sender{}, records(t, 9, 0, 1, "b"), nil); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Fatalf("the second batch before the first, when both have failed: %v", err)
		}
		for sequence, value := range []string{"a", "b"} {
			if _, err := f.produce(records(t, 9, 0, int32(sequence), value)); err != nil {
				t.Errorf("batch %d in order: %v", sequence, err)
			}
		}
	})
}

// Between a leader's two epochs, another leader may have stored the same batch.
func TestBatchCheckedInAnEarlierEpochIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		earlier := f.partition().Leadership()
		f.restartWithFaults()
		defer f.stop()
		p := f.partition()
		a := &Append{partition: p, batch: records(t, 9, 0, 0, "a")}
		a.header = a.batch.Header()
		p.mu.Lock()
		p.propose(p.group.Load(), earlier, a)
		p.mu.Unlock()
		if _, err := a.Wait(t.Context()); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("a batch of epoch %d in epoch %d: %v", earlier.Epoch, p.Leadership().Epoch, err)
		}
	})
}
