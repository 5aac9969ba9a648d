package nodes

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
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

func TestNodeWithAWrongClockIsUnfitToLead(t *testing.T) {
	withThree(t, func(w *world) {
		expect := func(want Fitness) {
			t.Helper()
			time.Sleep(restInterval + 2*doubtInterval)
			for id, n := range w.nodes[1:4] {
				if got := n.Fitness(3, time.Now()); got != want || n.Fitness(1, time.Now()) != Fit {
					t.Errorf("node %d finds the fitness %d, want %d", id+1, got, want)
				}
			}
		}
		for _, skew := range []time.Duration{month, -month} {
			w.nodes[3].skew.Store(int64(skew))
			expect(WrongClock)
			w.nodes[3].skew.Store(0)
			expect(Fit)
		}
	})
}

func TestGapInTheClockPausesDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem()
		// run starts a node for some time, and returns whether it believes its clock at the start and at the end.
		run := func(skew, d time.Duration) string {
			now := func() time.Time { return time.Now().Add(skew) }
			g := NewClockGap(disk, "/", now, slog.New(slog.DiscardHandler))
			first := g.Believes(now())
			ctx, stop := context.WithTimeout(t.Context(), d)
			defer stop()
			if g.Run(ctx); g.Believes(now().Add(month)) {
				t.Error("a leap of a running clock is believed")
			}
			return fmt.Sprint(first, g.Believes(now()))
		}
		for i, c := range []struct {
			skew, d time.Duration
			want    string
		}{
			{0, 3 * longestGap, "true true"},
			{month, gapPause - gapTick, "false false"},
			{month, gapPause - gapTick, "false false"}, // a restart ends no pause
			{0, gapTick, "true true"},
			{longestGap - 3*gapPause, gapTick, "true true"},
			{month, gapPause + gapTick, "false true"},
			{month, gapTick, "true true"},
		} {
			if got := run(c.skew, c.d); got != c.want {
				t.Errorf("start %d: %s, want %s", i, got, c.want)
			}
		}
	})
}
