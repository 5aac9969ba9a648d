package nodes

import (
	"testing"
	"time"

	"balsa/raft"
)

const month = 30 * 24 * time.Hour

// expectClocks compares the verdicts of the started nodes after some time: y is agreed, and n is not.
func (w *world) expectClocks(after time.Duration, want string) {
	w.t.Helper()
	time.Sleep(after)
	got := ""
	for _, n := range w.nodes {
		if n != nil {
			got += map[bool]string{true: "y", false: "n"}[n.ClockAgreed(n.now())]
		}
	}
	if got != want {
		w.t.Errorf("the verdicts are %s, want %s", got, want)
	}
}

func TestClocksAtTheStart(t *testing.T) {
	for _, c := range []struct {
		voters raft.NodeID
		skews  []time.Duration
		want   string
	}{
		{1, []time.Duration{month}, "y"},
		{2, []time.Duration{0, month}, "nn"},
		{3, []time.Duration{0, 0, month}, "yyn"},
		{3, []time.Duration{-month, 0, 0}, "nyy"},
		{3, []time.Duration{0, month, 2 * month}, "nnn"},
		{3, []time.Duration{0, 0, clockTolerance - time.Second}, "yyy"},
		{3, []time.Duration{0, 0, clockTolerance + time.Second}, "yyn"},
		{3, []time.Duration{month}, "n"},
		{3, []time.Duration{0, 0}, "yy"},
		{3, []time.Duration{0, 0, 0, month, month}, "yyynn"},
		{5, []time.Duration{month, month}, "nn"},
	} {
		inWorld(t, max(c.voters, raft.NodeID(len(c.skews))), c.voters, func(w *world) {
			for i, skew := range c.skews {
				w.start(raft.NodeID(i+1), skew)
			}
			w.expectClocks(2*doubtInterval, c.want)
		})
	}
}

func TestClockIsSetAndSetBack(t *testing.T) {
	inWorld(t, 3, 3, func(w *world) {
		for id := range raft.NodeID(3) {
			w.start(id+1, 0)
		}
		w.expectClocks(2*doubtInterval, "yyy")
		w.nodes[3].skew.Store(int64(month))
		w.expectClocks(0, "yyn")
		w.expectClocks(time.Hour, "yyn")
		right, wrong := w.nodes[1], w.nodes[3]
		if ahead := wrong.ClockAhead(wrong.now()); ahead != month || right.ClockAhead(right.now()) != 0 {
			w.t.Errorf("node 3 is %v ahead, and node 1 %v", ahead, right.ClockAhead(right.now()))
		}
		if got := wrong.CorrectTime(wrong.now()); !got.Equal(right.now()) {
			w.t.Errorf("the corrected time is %v, want %v", got, right.now())
		}
		w.nodes[3].skew.Store(0)
		w.expectClocks(0, "yyy")
		for _, n := range w.nodes[1:4] { // as after a suspension of all machines
			n.skew.Store(int64(month))
		}
		w.expectClocks(2*doubtInterval, "yyy")
	})
}

func TestOldReadingsProveNothing(t *testing.T) {
	inWorld(t, 2, 2, func(w *world) {
		w.start(1, 0)
		w.start(2, 0)
		w.expectClocks(2*doubtInterval, "yy")
		w.Cut(1, 2)
		w.expectClocks(clockAge, "nn")
		w.Cut(1)
		w.expectClocks(2*doubtInterval, "yy")
	})
}
