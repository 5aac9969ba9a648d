package backup

import (
	"errors"
	"testing"
	"time"
)

// Node 1 goes on while node 2 cannot write to the store. Node 2 was idle, so only the confirmed
// point shows that it has failed.
func TestARestoreEndsWhereTransactionsAreWhole(t *testing.T) {
	for name, c := range map[string]struct {
		transactions, partial, bothWrite, lost bool
		pause                                  time.Duration
		goesBack                               bool
		err                                    error
	}{
		"transactions":           {transactions: true, goesBack: true},
		"none":                   {},
		"asked for more":         {transactions: true, partial: true},
		"all nodes write":        {transactions: true, bothWrite: true},
		"an object is lost":      {transactions: true, bothWrite: true, lost: true}, // the replay names it
		"it would lose too much": {transactions: true, pause: staleAge, err: ErrIncomplete},
	} {
		t.Run(name, func(t *testing.T) {
			f := newPair(t)
			f.now = f.now.Add(c.pause)
			var last int64
			for range 2 {
				if f.Fill(1); c.transactions {
					f.Produce(7, 1, "transfer")
					f.End(7, true)
				}
				if last = f.round(); c.bothWrite {
					f.roundOfAnotherNode(last)
				}
			}
			f.round()
			if c.lost {
				f.lose(f.roundOf(1, last))
			}
			want := last
			if c.goesBack {
				want = f.even
			}
			for _, at := range []int64{Latest, last} {
				plan, err := (&Request{Source: f.opened, At: at, Partial: c.partial}).Plan(t.Context())
				if !errors.Is(err, c.err) || err == nil && plan.Point != want {
					t.Errorf("at %d: plan %+v, %v; want the point %d", at, plan, err, want)
				}
			}
		})
	}
}
