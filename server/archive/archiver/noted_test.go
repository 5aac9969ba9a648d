package archiver

import (
	"testing"

	"balsa/server/archive/lease"
)

func TestPointIsReportedWhenTheStoreProvesIt(t *testing.T) {
	node := func(noted int64, written ...int64) lease.State {
		return lease.State{Noted: lease.Span{To: noted}, Written: written}
	}
	afterGap := func(from, to int64, written ...int64) lease.State {
		return lease.State{Noted: lease.Span{From: from, To: to}, Written: written}
	}
	var p proof
	for _, step := range []struct {
		name            string
		confirmed, want int64
		first, second   lease.State
	}{
		{"all nodes wrote the round", 3, 3, node(0, 3, 6), node(0, 3)},
		{"one was idle", 6, 3, node(3, 3, 6, 9), node(0, 3)},
		{"the leases lag by a round", 9, 6, node(6, 3, 6, 9), node(0, 3)},
		{"they have caught up", 9, 9, node(6, 3, 6, 9), node(9, 3)},
		{"nobody writes", 30, 30, node(9, 3, 6, 9), node(9, 3)},
		{"one has not answered", 33, 30, node(9, 33), node(0)},
		{"one is many rounds ahead", 36, 30, node(9, 39, 42, 45, 48), node(9, 3)},
		{"all wrote, but a group was behind", 51, 33, node(33, 51), lease.State{Written: []int64{51}, Behind: 51}},
		{"the lease has skipped that point", 57, 33, afterGap(54, 54, 51, 54, 57), node(0, 3)},
		{"it has the next one", 60, 57, afterGap(54, 57, 51, 54, 57, 60), node(0, 3)},
	} {
		if p.advance(step.confirmed, leases{1: step.first, 2: step.second}); p.reported != step.want {
			t.Errorf("%s: reports %d, want %d", step.name, p.reported, step.want)
		}
	}
}
