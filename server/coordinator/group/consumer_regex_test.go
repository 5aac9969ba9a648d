package group

import (
	"testing"
	"time"
)

// slowRegexes knows the topics of expressions only while it is not busy.
type slowRegexes struct {
	directRegexes
	busy bool
}

func (s *slowRegexes) Matches(expression string, topics Topics) ([]string, bool) {
	if s.busy {
		return nil, false
	}
	return s.directRegexes.Matches(expression, topics)
}

func newSlowHarness(t *testing.T) (*harness, *slowRegexes) {
	h, slow := newHarness(t), &slowRegexes{busy: true}
	h.regexes = slow
	h.failover()
	return h, slow
}

// The group's topics stay the same when the expression is resolved, but the assignment must change.
func TestSlowRegexGetsItsTopicsLater(t *testing.T) {
	h, slow := newSlowHarness(t)
	a, b := h.consumer("a", "t"), h.consumer("b")
	b.regex = text("t")
	converge(a, b)
	h.expect("while the expression is matched", a.has()+"|"+b.has(), "t0 t1 t2|")
	h.failover()
	slow.busy = false
	converge(a, b)
	if b.has() == "" {
		t.Error("the member gets nothing after its expression was matched")
	}
}

func TestSlowRegexRevokesNothing(t *testing.T) {
	h, slow := newSlowHarness(t)
	slow.busy = false
	a := h.consumer("a")
	a.regex = text("t.*")
	converge(a)
	epoch := a.epoch
	slow.busy = true
	h.topics.create("t2", 1)
	h.failover()
	converge(a)
	if a.epoch != epoch {
		t.Errorf("the epoch went from %d to %d after a failover", epoch, a.epoch)
	}
	if floors := h.leader.Floors(h.now, [][16]byte{h.topics.ids["t2"]}); len(floors) != 1 {
		t.Errorf("a queue that the expression may match has the floors %v", floors)
	}
	b := h.consumer("b", "u")
	converge(b, a)
	h.expect("after another member has joined", a.has(), "t0 t1 t2")
	slow.busy = false
	h.advance(time.Second)
	converge(a, b)
	h.expect("when the expression is matched", a.has(), "t0 t1 t2 t20")
}
