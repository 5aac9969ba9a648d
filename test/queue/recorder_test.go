package queue

import (
	"testing"
	"time"

	"balsa/test/internal/check"
)

// Worker 0 has a message from second 1 to 10. Each case adds to its journal. Then worker 1 gets the
// message and accepts it.
func TestHistoryOfJournals(t *testing.T) {
	const member, sqs = true, false
	m, began := Message{Producer: 1}, time.Now().Add(time.Hour)
	at := func(second int) int64 { return began.Add(time.Duration(second) * time.Second).UnixNano() }
	did := func(e Event, second int) Entry { return Entry{Event: e, At: at(second), Until: at(second + 9)} }
	got := func(count int32, second int) Entry {
		return Entry{Event: Got, Message: &m, Count: count, Sent: at(second), At: at(second), Until: at(second + 9)}
	}
	for _, test := range []struct {
		name     string
		byMember bool
		journal  []Entry
		killed   int // when a node is killed
		next     int // when worker 1 gets the message
		want     check.Kind
	}{
		{"the lock has ended", member, nil, 0, 11, ""},
		{"the lock lasts", member, nil, 0, 5, check.TwoHolders},
		{"the lock is renewed", member, []Entry{did(Renewed, 8)}, 0, 11, check.TwoHolders},
		{"a lock ends with its connection", member, []Entry{did(Lost, 2)}, 0, 5, ""},
		{"a lock ends with a node", member, nil, 2, 5, ""},
		{"a lock of SQS outlives both", sqs, []Entry{did(Lost, 2)}, 2, 5, check.TwoHolders},
		{"an accept has no answer", member, []Entry{did(Accept, 2)}, 0, 5, ""},
		{"an accept succeeds", member, []Entry{did(Accept, 2), did(OK, 3)}, 0, 11, check.AfterAccept},
		{"a late release ends the next lock", member, []Entry{did(Release, 12), did(OK, 13), got(2, 11)}, 0, 14, ""},
		{"a receipt is reused", sqs, []Entry{did(Release, 2), did(OK, 3), did(Reused, 4)}, 0, 5, check.OldReceipt},
		{"a value is damaged", member, []Entry{did(Got, 11)}, 0, 30, check.Changed},
	} {
		r := NewRecorder(test.byMember, func(Message) (string, string) { return "q", "" })
		r.Sending(m)
		r.Written(Place{}, m)
		r.Disconnected(AllWorkers, at(test.killed))
		for worker, journal := range [][]Entry{
			append([]Entry{got(1, 1)}, test.journal...),
			{got(3, test.next), did(Accept, test.next+1), did(OK, test.next+2)},
		} {
			for _, e := range journal {
				if err := r.Entry(worker, e); err != nil {
					t.Fatal(err)
				}
			}
		}
		var found check.Report
		r.Promise("q", 3).Check(r.Finish()["q"], &found)
		if found.Count(test.want) == 0 && (test.want != "" || len(found) > 0) {
			t.Errorf("%s: want %q, got %+v", test.name, test.want, found)
		}
	}
}

func TestHistoryWithoutDeadLetters(t *testing.T) {
	r := NewRecorder(true, func(Message) (string, string) { return "q", "" })
	lost, poison, atLimit := Message{Seq: 0}, Message{Seq: 1, Kind: Deadly}, Message{Seq: 2}
	for _, m := range []Message{lost, poison, atLimit} {
		r.Sending(m)
		r.Written(m.Place(), m)
	}
	got := Entry{Event: Got, At: time.Now().UnixNano(), Place: atLimit.Place(), Message: &atLimit, Count: 3}
	if r.Entry(0, got) != nil || r.Entry(1, Entry{Event: Accept, Place: got.Place}) == nil {
		t.Error("want an error only for the decision without a delivery")
	}
	r.AssumeDeadLetters(3)
	var found check.Report
	if r.Promise("q", 3).Check(r.Finish()["q"], &found); len(found) != 1 || found[0].ID != lost.String() {
		t.Errorf("want only %v lost, got %+v", lost, found)
	}
}
