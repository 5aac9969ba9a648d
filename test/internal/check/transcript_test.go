package check

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"balsa/protocol/rules/priority"
	"balsa/test/internal/history"
)

// parse reads events such as "1.5 alice send id=a at=0@3 outcome=unknown". The first word is the
// begin in seconds. An event takes 0.1 s, unless it has end=. A + in a text is a space.
func parse(t *testing.T, transcript string) (events []*history.Event) {
	t.Helper()
	seconds := func(text string) time.Duration {
		d, err := time.ParseDuration(text + "s")
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	for line := range strings.Lines(strings.TrimSpace(transcript)) {
		words := strings.Fields(line)
		e := &history.Event{Begin: seconds(words[0]), Client: words[1], Op: history.Op(words[2]), Outcome: history.OK, Offset: -1}
		e.End = e.Begin + 100*time.Millisecond
		texts := map[string]*string{"id": &e.ID, "key": &e.Key, "label": &e.Label, "txn": &e.Txn, "receipt": &e.Receipt, "group": &e.Group, "err": &e.Err, "outcome": (*string)(&e.Outcome)}
		for _, word := range words[3:] {
			switch name, value, _ := strings.Cut(word, "="); name {
			case "at":
				fmt.Sscanf(value, "%d@%d", &e.Partition, &e.Offset)
			case "count":
				e.Count, _ = strconv.Atoi(value)
			case "priority":
				e.Priority = priority.Of([]byte(value))
			case "end":
				e.End = seconds(value)
			case "span":
				e.Span = seconds(value)
			case "expiry":
				e.Expiry = seconds(value)
			case "until":
				e.Until = seconds(value)
			case "channel":
				e.Channel = value
			case "message":
				e.MessageID = value
			default:
				*texts[name] = strings.ReplaceAll(value, "+", " ")
			}
		}
		events = append(events, e)
	}
	return events
}

// planted is a fault in a history: pairs of old and new text. An empty kind means that the change
// is allowed.
type planted struct {
	name    string
	kind    Kind
	changes []string
}

func plant(name string, kind Kind, changes ...string) planted { return planted{name, kind, changes} }

// findsAll checks that a sound history passes, and that each planted fault is reported as its kind.
func findsAll(t *testing.T, check func([]*history.Event, *Report), sound string, faults ...planted) {
	t.Helper()
	for _, f := range append(faults, plant("no fault", "")) {
		t.Run(f.name, func(t *testing.T) {
			transcript := sound
			for change := range slices.Chunk(f.changes, 2) {
				if !strings.Contains(transcript, change[0]) {
					t.Fatalf("the history lacks %q", change[0])
				}
				transcript = strings.ReplaceAll(transcript, change[0], change[1])
			}
			var r Report
			check(parse(t, transcript), &r)
			if r.Count(f.kind) == 0 && (f.kind != "" || len(r) > 0) {
				t.Errorf("want %q, got %+v", f.kind, r)
			}
		})
	}
}
