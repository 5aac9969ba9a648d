package clocks

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft"
	"balsa/server/internal/messagetest"
	"balsa/server/peer/peertest"
)

const month = 30 * 24 * time.Hour

// world has nodes whose clocks the test sets. The arrays are indexed by node id.
type world struct {
	t       *testing.T
	network peertest.Network
	voters  []raft.NodeID
	watches [6]*Watch
	skew    [6]atomic.Int64
	down    [6]atomic.Bool
}

// inWorld runs a test with a number of voters, which it has to start.
func inWorld(t *testing.T, voters raft.NodeID, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		for id := range voters {
			w.voters = append(w.voters, id+1)
		}
		w.network.Fault = func(_ context.Context, _, to raft.NodeID, _ uint8) error {
			if w.down[to].Load() {
				return raft.ErrUnreachable
			}
			return nil
		}
		test(w)
	})
}

func (w *world) now(id raft.NodeID) time.Time {
	return time.Now().Round(0).Add(time.Duration(w.skew[id].Load()))
}

func (w *world) start(id raft.NodeID, skew time.Duration) {
	w.skew[id].Store(int64(skew))
	w.watches[id] = New(Config{
		Peers: w.network.Node(id), Voters: func() []raft.NodeID { return w.voters },
		Now: func() time.Time { return w.now(id) }, Logger: slog.New(slog.DiscardHandler),
	})
	go w.watches[id].Run(w.t.Context())
}

// expect compares the verdicts of the started nodes after some time: y is agreed, and n is not.
func (w *world) expect(after time.Duration, want string) {
	w.t.Helper()
	time.Sleep(after)
	got := ""
	for id, watch := range w.watches {
		if watch != nil {
			got += map[bool]string{true: "y", false: "n"}[watch.Agreed(w.now(raft.NodeID(id)))]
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
		{3, []time.Duration{0, 0, tolerance - time.Second}, "yyy"},
		{3, []time.Duration{0, 0, tolerance + time.Second}, "yyn"},
		{3, []time.Duration{month}, "n"},
		{3, []time.Duration{0, 0}, "yy"},
		{3, []time.Duration{0, 0, 0, month, month}, "yyynn"},
		{5, []time.Duration{month, month}, "nn"},
	} {
		inWorld(t, c.voters, func(w *world) {
			for i, skew := range c.skews {
				w.start(raft.NodeID(i+1), skew)
			}
			w.expect(2*checkInterval, c.want)
		})
	}
}

func TestClockIsSetAndSetBack(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for _, id := range w.voters {
			w.start(id, 0)
		}
		w.expect(2*checkInterval, "yyy")
		w.skew[3].Store(int64(month))
		w.expect(0, "yyn")
		w.expect(time.Hour, "yyn")
		if ahead := w.watches[3].Ahead(); ahead != month || w.watches[1].Ahead() != 0 {
			w.t.Errorf("node 3 is %v ahead, and node 1 %v", ahead, w.watches[1].Ahead())
		}
		if got := w.watches[3].Corrected(w.now(3)); !got.Equal(w.now(1)) {
			w.t.Errorf("the corrected time is %v, want %v", got, w.now(1))
		}
		w.skew[3].Store(0)
		w.expect(0, "yyy")
		for _, id := range w.voters { // as after a suspension of all machines
			w.skew[id].Store(int64(month))
		}
		w.expect(2*checkInterval, "yyy")
	})
}

func TestOldReadingsProveNothing(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.start(1, 0)
		w.start(2, 0)
		w.expect(2*checkInterval, "yy")
		w.down[2].Store(true)
		w.expect(maxAge, "ny")
		w.down[2].Store(false)
		w.expect(2*checkInterval, "yy")
	})
}

func TestOlderReleaseIsNotCounted(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.network.Node(2)
		w.network.Node(3)
		w.start(1, month)
		w.expect(startTime/2, "n") // the others may be starting
		w.expect(time.Hour, "y")
		w.start(2, 0)
		w.expect(renewAfter+2*checkInterval, "nn")
		w.start(3, 0)
		w.expect(renewAfter+2*checkInterval, "nyy")
	})
}

func messages() []messagetest.Example {
	return []messagetest.Example{{Name: "time", Hex: "01d00f", Message: new(wallTime(1000))}}
}

func TestMessages(t *testing.T) { messagetest.Golden(t, messages()) }

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
