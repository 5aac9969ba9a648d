package delivery

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/queue/share"
)

// states returns a line for each record that States lists, from all of its responses.
func (f *fixture) states(only queueing.State) (lines []string) {
	f.t.Helper()
	for q := (queueing.StateQuery{Group: group, Only: only}); q.From < int64(f.log.HighWatermark()); {
		got, err := f.engine.States(q)
		if err != nil || got.Next <= q.From || len(got.Runs) > maxListedRuns {
			f.t.Fatalf("from %d: next %d, %d runs, %v", q.From, got.Next, len(got.Runs), err)
		}
		for _, r := range got.Runs {
			due := ""
			if r.Until > 0 {
				due = time.UnixMilli(r.Until).Sub(f.clock()).String()
			}
			for o := r.First; o <= r.Last; o++ {
				line := fmt.Sprintf("%d/%d %s %s %s %s", o, r.Deliveries, r.State, due, r.Holder, r.Error)
				lines = append(lines, strings.Join(strings.Fields(line), " "))
			}
		}
		q.From = got.Next
	}
	return lines
}

// fail acknowledges records of member m with an error.
func (f *fixture) fail(typ share.AckType, first, last log.Offset, text string) {
	f.t.Helper()
	acks := []share.Ack{{First: first, Last: last, Types: []share.AckType{typ}}}
	_, err := f.engine.Acknowledge(AcknowledgeArgs{Group: group, Member: "m", Acks: acks, Error: text})
	f.must(err)
}

// lastErrors returns the worker's error of each dead letter.
func (f *fixture) lastErrors() (all []string) {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, letter := range f.letters {
		all = append(all, "none")
		for _, h := range letter.Headers {
			if string(h.Key) == queueing.WorkerErrorHeader {
				all[len(all)-1] = string(h.Value)
			}
		}
	}
	return all
}

func TestStates(t *testing.T) {
	f := newFixture(t)
	later := withHeader(message("", "b"), DelayHeader, "60000")
	f.write(nil, message("", "a"), later, message("", "c"), message("", "d"))
	f.want("unread", f.states(""), "0/0 waiting", "1/0 delayed 1m0s", "2/0 waiting", "3/0 waiting")
	f.want("received", f.acquire("m", 9), "0/1", "2/1", "3/1")
	f.fail(share.Accept, 2, 2, "")
	f.fail(share.Release, 3, 3, "no disk")
	f.want("in work", f.states(""), "0/1 in-flight 30s m", "1/0 delayed 1m0s", "3/1 waiting no disk")
	f.want("only in flight", f.states(queueing.InFlight), "0/1 in-flight 30s m")
	f.log.elect()
	f.want("a new leader", f.states(""), "0/1 in-flight 30s m", "1/0 delayed 1m0s", "3/1 waiting")
	f.advance(time.Minute)
	f.want("later", f.states(queueing.Waiting), "0/1 waiting", "1/0 waiting", "3/1 waiting")
}

func TestStatesLeaveOutUnwantedRecords(t *testing.T) {
	f := newFixture(t)
	f.reconfigure(func(c *GroupConfig) { c.Filter = `{"kind": ["mail"]}` })
	wanted := withHeader(message("", "x"), "kind", "mail")
	f.write(nil, message("", "a"), wanted, message("", "b"), wanted, message("", "c"))
	f.want("unread", f.states(""), "1/0 waiting", "3/0 waiting")
	f.want("received", f.acquire("m", 1), "1/1")
	f.want("indexed", f.states(""), "1/1 in-flight 30s m", "3/0 waiting")
}

// Answers join without a gap, whether the log or the window has the delays.
func TestStatesOfManyRuns(t *testing.T) {
	f := newFixture(t)
	large := message("", strings.Repeat("x", 4000))
	var want []string
	for first := 0; first < 3*maxListedRuns; first += 100 {
		var records []batch.Record
		for i := first; i < first+100; i++ {
			records = append(records, withHeader(large, DelayHeader, strconv.Itoa(i+1)))
			want = append(want, fmt.Sprintf("%d/0 delayed %v", i, time.Duration(i+1)*time.Millisecond))
		}
		f.write(nil, records...)
	}
	f.want("unread", f.states(""), want...)
	f.want("none is due", f.acquire("m", 1))
	f.want("indexed", f.states(queueing.Delayed), want...)
	f.want("waiting", f.states(queueing.Waiting))
}

func TestDeadLetterHasLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.reconfigure(func(c *GroupConfig) { c.DeadLetterTopic, c.Policy.DeliveryLimit = "dead", 2 })
		f.produce("rejected", "fails twice", "fails, then hangs", "silent", "succeeds")
		f.acquire("m", 9)
		f.fail(share.Reject, 0, 0, "malformed")
		f.fail(share.Release, 1, 2, "first")
		f.fail(share.Release, 3, 3, "")
		f.fail(share.Release, 4, 4, "first")
		f.acquire("m", 9)
		f.fail(share.Release, 1, 1, "second")
		f.fail(share.Accept, 4, 4, "ignored")
		f.advance(time.Minute)
		f.engine.Tick()
		f.want("errors", f.lastErrors(), "malformed", "second", "delivery 1: first", "none")
		if left := f.partition().errors.byOffset.Len(); left != 0 {
			t.Errorf("%d errors are kept of records that are done", left)
		}
	})
}

func TestRetriesLeaveRoomForErrorsOfDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.engine.WorkerErrors.SetLimit(workerError{text: "why"}.size())
		f.reconfigure(func(c *GroupConfig) { c.DeadLetterTopic = "dead" })
		f.produce("retried", "at the limit", "beyond it", "later")
		f.acquire("m", 9)
		f.fail(share.Release, 0, 0, "why")
		f.fail(share.Reject, 1, 2, "why")
		f.want("at the limit", f.lastErrors(), "why", "none")
		f.fail(share.Reject, 3, 3, "why")
		f.want("after they were written", f.lastErrors(), "why", "none", "why")
	})
}
