package partition

import (
	"strconv"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/protocol/rules/bounds"
	"balsa/server/queue/share"
)

func newUnique(t *testing.T) *fixture {
	return newFixture(t, map[string]string{"cleanup.policy": "ack", "queue.deduplication": "id", "queue.deduplication.until": "done"})
}

func TestIDIsTakenUntilItsMessageIsDone(t *testing.T) {
	f := newUnique(t)
	f.sendOnce(nil, message("1", "a"), message("2", "b"), message("3", "c"))
	f.wantOffset("without groups", f.sendOnce(nil, message("1", "x")), 0)
	f.initialize()
	f.advance(90 * 24 * time.Hour)
	f.wantOffset("it waits", f.sendOnce(nil, message("1", "x")), 0)
	f.want("delivered", f.receive("m", 9), "a/1", "b/1", "c/1")
	f.wantOffset("it is in flight", f.sendOnce(nil, message("2", "x")), 1)
	f.must(f.acknowledge("m", share.Accept, 1, 1))
	f.wantOffset("it was acknowledged", f.sendOnce(nil, message("2", "d")), 3)
	f.must(f.acknowledge("m", share.Reject, 2, 2))
	f.must(f.acknowledge("m", share.Release, 0, 0))
	f.restart()
	f.wantOffset("it was released", f.sendOnce(nil, message("1", "x")), 0)
	f.wantOffset("its successor waits", f.sendOnce(nil, message("2", "x")), 3)
	f.wantOffset("it was given up", f.sendOnce(nil, message("3", "e")), 4)
}

func TestIDIsTakenUntilAllGroupsAreDone(t *testing.T) {
	f := newUnique(t)
	f.initialize()
	f.must(f.partition().ShareInitialize(t.Context(), "second", share.Epoch{Term: 1, Number: 1}))
	f.sendOnce(nil, message("1", "a"))
	f.want("delivered", f.receive("m", 9), "a/1")
	f.must(f.acknowledge("m", share.Accept, 0, 0))
	f.wantOffset("one group is done", f.sendOnce(nil, message("1", "x")), 0)
	cancelled, err := cancelRecord(f.partition().Delivery(), "second", 0)
	f.must(err)
	f.must(cancelled.Wait(t.Context()))
	f.wantOffset("both are done", f.sendOnce(nil, message("1", "b")), 1)
}

// Done messages take neither memory nor disk, also behind a message that stays.
func TestDoneIDsAreFreed(t *testing.T) {
	f := newUnique(t)
	f.initialize()
	var records []batch.Record
	for i := range 100 {
		records = append(records, message(strconv.Itoa(i), "v"))
	}
	f.sendOnce(nil, records...)
	f.receive("m", 100)
	f.must(f.acknowledge("m", share.Accept, 1, 99))
	wantIDs := func(want int64) {
		t.Helper()
		if f.partition().expireIDs(); f.manager.ledgers.ids.Held(bounds.Queue("t")) != want {
			t.Errorf("%d ids are remembered, want %d", f.manager.ledgers.ids.Held(bounds.Queue("t")), want)
		}
	}
	wantIDs(1)
	f.wantOffset("the one that stays", f.sendOnce(nil, records[0]), 0)
	f.must(f.acknowledge("m", share.Accept, 0, 0))
	wantIDs(0)
	f.reclaim(NothingNeeded)
	f.wantLogStart(100)
}
