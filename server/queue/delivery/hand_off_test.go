package delivery

import (
	"strings"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/share"
)

// A batch may be written before it is handed over. Its append then wakes no other fetch, but the
// next one does.
func TestHandOffAfterAppend(t *testing.T) {
	f := newFixture(t)
	w := f.wait("m")
	f.produce("a")
	f.want("handed over", f.handed(w), "0/1")
	s := f.partition()
	s.acquiring.Lock() // as if another fetch were reading, so that the next record is not handed over
	t.Cleanup(s.acquiring.Unlock)
	w = f.wait("n")
	f.produce("b")
	if woken(w) != 1 {
		t.Error("the fetch was not woken for the next record")
	}
}

// While another partition hands over records to a fetch, producers to this one do not wait for it.
func TestHandOffElsewhere(t *testing.T) {
	f := newFixture(t)
	w := f.wait("m")
	w.offer.mu.Lock()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.produce("a")
	}()
	select {
	case <-done:
	case <-time.After(10 * time.Second):
		t.Error("the producer waits for the other partition")
	}
	w.offer.mu.Unlock()
	<-done
	f.want("nothing was handed over", f.handed(w))
	f.want("it is there", f.acquire("m", 9), "0/1")
}

// If the log does not end behind the batch when the delivery is written, the hand-off has no
// effect. The record is delivered later.
func TestHandOffAtAnotherOffset(t *testing.T) {
	f := newFixture(t)
	w := f.wait("m")
	f.produceWith(func() {
		b, err := batch.BuildRecords([]batch.Record{{Value: []byte("unexpected")}}, batch.BuildOptions{})
		f.must(err)
		f.must(f.log.plog.Append([]batch.Batch{b}, []log.Epoch{1}, log.FlushNow))
	}, "a")
	f.want("nothing was handed over", f.handed(w))
	f.want("both are there", f.acquire("m", 9), "0/1", "1/1")
}

// An append between BeginProduce and EndProduce wakes nobody until it is known whether its batch was
// handed over.
func TestPostponedWakes(t *testing.T) {
	for name, test := range map[string]struct {
		appended     log.Offset
		handed       bool
		early, later int
	}{
		"handed over":       {appended: 8, handed: true},
		"not handed over":   {appended: 8, later: 1},
		"an earlier record": {appended: 7, early: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var w waitingFetches
			fetches := []*WaitingFetch{NewWaitingFetch(make(chan struct{}, 1), 1), NewWaitingFetch(make(chan struct{}, 1), 1)}
			for _, f := range fetches {
				w.add(group, false, f)
			}
			w.postpone(raft.Leadership{Epoch: 1}, 7)
			w.onAppend(test.appended, 100)
			if n := woken(fetches...); n != test.early {
				t.Errorf("%d were woken before it was known, want %d", n, test.early)
			}
			if test.handed {
				w.addHandOff(handOff{end: 8, bytes: 100, groups: []string{group}})
			}
			w.resume()
			if n := woken(fetches...); n != test.later {
				t.Errorf("%d were woken when it was known, want %d", n, test.later)
			}
			w.onAppend(9, 100)
			if n := woken(fetches...); n != 1 {
				t.Errorf("%d were woken for the next record, want 1", n)
			}
		})
	}
}

// A batch that was handed over and never written does not suppress wake-ups in the next term.
func TestHandOffsEndWithTheTerm(t *testing.T) {
	f := newFixture(t)
	w := &f.engine.waiting
	w.postpone(f.log.term, 0)
	w.addHandOff(handOff{end: 1, bytes: 1000, groups: []string{group}})
	w.resume()
	s := f.partition()
	s.acquiring.Lock() // so that the next batch is not handed over
	t.Cleanup(s.acquiring.Unlock)
	f.log.elect()
	fetch := f.wait("m")
	f.produce("a")
	if woken(fetch) != 1 {
		t.Error("the fetch was not woken")
	}
}

// The dead-letter topic may be a queue, too. A dead letter does not inherit the delay of its
// record.
func TestDeadLettersAreNotDelayed(t *testing.T) {
	f := newFixture(t)
	var headers []batch.RecordHeader
	for _, key := range []string{DeliverAtHeader, "kept", DelayHeader} {
		headers = append(headers, batch.RecordHeader{Key: []byte(key), Value: []byte("1")})
	}
	w := letterCollector{engine: f.engine, group: group, config: GroupConfig{DeadLetterCopies: true}}
	letter := w.letter(&batch.Record{Headers: headers}, &share.Run{})
	var own []string
	for _, h := range letter.Headers {
		if !strings.HasPrefix(string(h.Key), "__dlq.") {
			own = append(own, string(h.Key))
		}
	}
	f.want("headers of the record", own, "kept")
}
