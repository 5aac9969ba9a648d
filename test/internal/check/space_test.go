package check

import (
	"testing"
	"time"

	"balsa/test/internal/history"
)

func TestFreedRecords(t *testing.T) {
	findsAll(t, Queue{Groups: map[string][]string{"g": nil, "h": {"red"}}, MaxDeliveries: 3}.Check, `
1 s send id=a at=0@0 label=red
1 s send id=b at=0@1 label=blue
1 c set group=consumers at=0@0
2 v receive id=a at=0@0 group=g count=1
2 v receive id=b at=0@1 group=g count=1
3 v accept id=a group=g count=1
3 v accept id=b group=g count=1
4 c set group=consumers at=0@2
5 node freed at=0@1
6 w receive id=a at=0@0 group=h count=1
7 w accept id=a group=h count=1
9 node freed at=0@0`,
		plant("a record goes before the second group has it", FreedEarly, "9 node", "5 node"),
		plant("a record goes while it is in flight", FreedEarly, "9 node", "6.5 node"),
		plant("a record goes before the consumer group has passed it", FreedEarly, "4 c set", "8 c set"),
		plant("the answer to an acknowledgement is lost", "", "accept id=a group=h", "accept id=a outcome=unknown group=h"),
		plant("a repeated message leaves a gap", "", "9 node freed at=0@0", "2 node freed at=0@2"),
	)
}

func TestSpace(t *testing.T) {
	// The replica has both records of 10 kB at 20 s. Records that were garbage at 10 s must be gone.
	check := func(events []*history.Event, r *Report) {
		isGarbage := Queue{Groups: map[string][]string{"g": nil, "h": nil}}.Garbage(events, 10*time.Second, 5*time.Second)
		found := Space{Size: 20_000, Segment: 1000}
		for _, record := range of(events, history.Send) {
			if !isGarbage(record) {
				found.Needed, found.Records = found.Needed+10_000, found.Records+1
			}
		}
		found.Check(events[0], r)
	}
	const last = "12 w accept id=b group=h"
	findsAll(t, check, `
1 s send id=a at=0@0
2 s send id=b at=0@1
6 v accept id=a group=g
6 v accept id=b group=g
7 w accept id=a group=h
`+last,
		plant("finished records stay", NotFreed, last, "8 w accept id=b group=h"),
		plant("one may be unfinished", "", last, "8 w accept id=b group=h outcome=unknown"),
		plant("a consumer group needs one", "", last, "8 w accept id=b group=h\n9 c set at=0@1"),
		plant("the window has one", "", last, "8 w accept id=b group=h", "2 s send", "5 s send"),
	)
}

func TestSpaceForLeaderEpochs(t *testing.T) {
	for epochs, violations := range map[int]int{3: 1, 264: 0} {
		var r Report
		Space{Size: 20_000, Needed: 2000, Records: 4, Segment: 4096, Epochs: epochs}.Check(&history.Event{}, &r)
		if len(r) != violations {
			t.Errorf("%d epochs: got %v, want %d violations", epochs, r, violations)
		}
	}
}
