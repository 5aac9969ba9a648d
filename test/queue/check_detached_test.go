package queue

import (
	"slices"
	"testing"
)

// ordered returns a correct history of two messages of an ordered producer. Worker 0 gets the first
// one, and is paused for longer than its lock lasts. Then worker 1 gets it.
func ordered() (entries []told, first, next Message) {
	first, next = Message{Producer: 1, Seq: 0, ID: "a"}, Message{Producer: 1, Seq: 1, ID: "b"}
	return []told{
		got(0, first, 1, 0),
		got(1, first, 2, 10*second), did(1, Accept, first, 15*second), did(1, OK, first, 16*second),
		got(0, next, 1, 15*second), did(0, Accept, next, 18*second), did(0, OK, next, 19*second),
	}, first, next
}

func checkOrdered(entries []told, nodeKilled int64, written ...Message) *Report {
	c := NewChecker(3, true)
	c.Detached, c.Ordered = true, map[int32]bool{1: true}
	c.Given(1, 2)
	for _, e := range entries {
		c.Entry(e.worker, e.Entry)
	}
	for _, m := range written {
		c.Written(place(m.Seq), m)
	}
	c.NodeKilled(nodeKilled)
	c.Died(0, nodeKilled)
	return c.Finish()
}

func TestAnAnswerThatIsReadAfterItsLock(t *testing.T) {
	good, first, next := ordered()
	paused := good[0]
	paused.At = 17 * second // while worker 2 has the next message
	then := []told{got(2, next, 1, 15*second), did(2, Accept, next, 18*second), did(2, OK, next, 19*second)}
	if err := checkOrdered(slices.Concat([]told{paused}, good[1:4], then), 30*second, first, next).Err(); err != nil {
		t.Error(err)
	}
}

func TestDetachedLocks(t *testing.T) {
	good, first, next := ordered()
	if err := checkOrdered(good, 30*second, first, next).Err(); err != nil {
		t.Fatal(err)
	}
	together := []told{
		got(0, first, 1, 0), got(0, next, 1, 0),
		did(0, Release, first, 2*second), did(0, OK, first, 2*second),
		did(0, Accept, next, 5*second), did(0, OK, next, 5*second),
	}
	last := []told{got(1, first, 2, 5*second), did(1, Accept, first, 7*second), did(1, OK, first, 7*second)}
	if err := checkOrdered(slices.Concat(together, last), 30*second, first, next).Err(); err != nil {
		t.Errorf("two messages in one answer: %v", err)
	}
	late := []told{did(0, Accept, first, 12*second), did(0, OK, first, 13*second)}
	for _, c := range []struct {
		name       string
		want       Violation
		entries    []told
		nodeKilled int64
		written    []Message
	}{
		{"a lock ends with its node", Shared, []told{good[0], got(1, first, 2, 3*second), good[2], good[3]}, 2 * second, nil},
		{"a late acknowledgement succeeds", Usurped, slices.Concat(good[:4], late, good[4:]), 30 * second, nil},
		{"a message overtakes another", Disordered, slices.Concat(good[:4], []told{got(0, next, 1, 13*second)}), 30 * second, nil},
		{"a message comes again after the next", Disordered, slices.Concat(good, []told{got(0, first, 3, 17*second)}), 30 * second, nil},
		{"two workers have messages of a group", Shared, slices.Concat(together, []told{got(1, first, 2, 3*second)}), 30 * second, nil},
		{"a repeated message is stored again", Moved, good, 30 * second, []Message{{Producer: 1, Seq: 0, ID: "c"}}},
	} {
		if r := checkOrdered(c.entries, c.nodeKilled, c.written...); r.Count[c.want] == 0 {
			t.Errorf("%s: violations %v, want %s", c.name, r.Count, c.want)
		}
	}
}
