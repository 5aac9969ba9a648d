package partition

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/server/metadata"
)

// commitOnce writes one transaction of a producer, without a new epoch, and lets a second pass.
func (f *fixture) commitOnce(t *testing.T, id int64, sequence int32) {
	t.Helper()
	f.mustSend(transactional(t, id, 0, sequence, "v"))
	f.mustMark(Marker{ProducerID: id, Commit: true})
	f.advance(time.Second)
}

// idle lets the sweeps of a time pass.
func (f *fixture) idle(d time.Duration) {
	for range d / sweepInterval {
		f.must(f.partition().sweep(f.clock(), 1<<30))
	}
	f.advance(d)
}

func (f *fixture) wantKnown(what string, id int64, want bool) {
	f.t.Helper()
	if got := f.partition().KnowsProducer(id); got != want {
		f.t.Errorf("%s is known: %t, want %t", what, got, want)
	}
}

func TestEndedTransactionsMakeRoom(t *testing.T) {
	f := newFixture(t, nil)
	f.manager.ledgers.producers.SetLimit(32)
	const open, idempotent, longLived, first, last = 1, 2, 3, 100, 300
	f.mustSend(transactional(t, open, 0, 0, "v"))
	written, err := f.produce(records(t, idempotent, 0, 0, "v"))
	f.must(err)
	f.commitOnce(t, longLived, 0)
	f.commitOnce(t, longLived, 1)
	for id := int64(first); id <= last; id++ {
		f.commitOnce(t, id, 0)
		f.wantKnown("a recent transaction", max(id-20, first), true)
	}
	f.wantKnown("an open transaction", open, true)
	f.wantKnown("a producer that keeps its epoch", longLived, true)
	f.wantKnown("the oldest transaction", first, false)
	again, err := f.produce(records(t, idempotent, 0, 0, "v"))
	if err != nil || again.BaseOffset != written.BaseOffset {
		t.Errorf("a retry is stored at %d, the batch at %d: %v", again.BaseOffset, written.BaseOffset, err)
	}
	if _, err := f.produce(transactional(t, first, 0, 0, "v")); !errors.Is(err, kerr.InvalidTxnState) {
		t.Errorf("a late batch that the coordinator has not verified: %v", err)
	}

	f.restart()
	f.manager.ledgers.producers.SetLimit(16)
	f.idle(sweepInterval)
	f.commitOnce(t, last+1, 0)
	f.wantKnown("after a restart, the last transaction", last, true)
	f.wantKnown("after a restart, an idempotent producer", idempotent, true)
	f.idle(2 * timers.ProducerRetry)
	f.manager.ledgers.producers.SetLimit(1)
	f.manager.makeRoomForAll()
	f.wantKnown("an idle open transaction", open, true)
}

func TestIdleProducersMakeRoom(t *testing.T) {
	f := newFixture(t, nil)
	f.manager.ledgers.producers.SetLimit(32)
	send := func(id int64, sequence int32) error {
		_, err := f.produce(records(t, id, 0, sequence, "v"))
		return err
	}
	for id := range int64(32) {
		f.must(send(id, 0))
		f.idle(sweepInterval)
	}
	if err := send(32, 0); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("while all producers may be retrying: %v", err)
	}
	f.must(send(0, 1))
	f.idle(timers.ProducerRetry + sweepInterval)
	f.must(send(32, 0))
	f.wantKnown("the producer with the last write", 0, true)
	f.wantKnown("the oldest producer", 1, false)
	f.wantKnown("a later one", 6, true)
	f.must(send(1, 1)) // it goes on where it was
}

// A follower admits no producers. It only applies their batches.
func TestFollowersMakeRoomForEachUser(t *testing.T) {
	f := newFixture(t, nil)
	f.createTopic(2)
	producers := f.manager.ledgers.producers
	producers.SetLimit(600)
	follow := func(p *Partition, user string, from, to int64) {
		p.accounts.producers.Assign(user)
		p.machine.mu.Lock()
		for id := from; id < to; id++ {
			p.machine.producers.applyMarker(batch.EndTransaction{ProducerID: id}, id*1000)
		}
		p.machine.mu.Unlock()
		p.countProducers()
	}
	follow(f.partition(), "other", 0, 50)
	var busy [2]*Partition
	for n := range busy {
		var err error
		busy[n], err = f.manager.Get(metadata.TopicID{8}, int32(n))
		f.must(err)
		follow(busy[n], "busy", int64(n+1)*1000, int64(n+1)*1000+300)
	}
	f.manager.makeRoomForAll()
	older, newer := len(busy[0].Producers()), len(busy[1].Producers())
	if !producers.Fits("busy", 30) || older == 0 || newer != 300 || producers.Held("other") != 50 {
		t.Errorf("%d older and %d newer producers are left, and %d of the other user",
			older, newer, producers.Held("other"))
	}
}

func TestCostOfMakingRoomForProducers(t *testing.T) {
	perProducer := func(limit int64) int64 {
		f := newFixture(t, nil)
		producers, visits := f.manager.ledgers.producers, int64(0)
		producers.SetLimit(limit)
		f.manager.evictor.Evict = func(now time.Time, user string, amount int64) int64 {
			visits += producers.Held(user)
			return f.manager.evictProducers(now, user, amount)
		}
		for id := range 3 * limit {
			f.commitOnce(t, id, 0)
		}
		return visits / (2 * limit)
	}
	if small, large := perProducer(64), perProducer(640); small > 10 || large > 10 {
		t.Errorf("a new producer costs %d visits, and %d with ten times the limit", small, large)
	}
}

func TestRestartAtTheLimitRefusesNoProducer(t *testing.T) {
	f := newFixture(t, nil)
	next := int64(0)
	send := func(n int) (err error) {
		f.manager.ledgers.producers.SetLimit(32)
		for ; n > 0 && err == nil; n-- {
			next++
			_, err = f.produce(records(t, next, 0, 0, "v"))
		}
		return err
	}
	f.must(send(32))
	f.restart()
	f.idle(sweepInterval)
	f.must(send(8))
	if err := send(1); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("beyond a quarter more: %v", err)
	}
	f.idle(timers.ProducerRetry + sweepInterval)
	f.must(send(1))
	if n := len(f.partition().Producers()); n > 32 {
		t.Errorf("%d producers are left", n)
	}
}

// Producers that race for the last room must all get some.
func TestConcurrentProducersMakeRoom(t *testing.T) {
	f := newFixture(t, nil)
	p := f.partition()
	f.manager.ledgers.producers.SetLimit(16)
	f.manager.evictor.Evict = func(_ time.Time, _ string, amount int64) int64 {
		p.accounts.producers.Add(-amount)
		return amount
	}
	var senders sync.WaitGroup
	for range 8 {
		senders.Go(func() {
			for id := range int64(50_000) {
				if err := p.admitProducer(id, produceOptions{}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	senders.Wait()
}
