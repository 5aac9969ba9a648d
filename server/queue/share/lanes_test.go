package share_test

import (
	"cmp"
	"slices"
	"testing"

	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

func TestMain(m *testing.M) {
	share.NewChooser = func(l *share.Leader, ordered bool) share.Chooser {
		const wide = 1 << 30
		bounds := lanes.Bounds{Lanes: wide, Bytes: wide, Runs: wide, Charges: wide, Late: wide}
		return chooser{lanes.New(l, lanes.Rules{Ordered: ordered}, bounds)}
	}
	m.Run()
}

// chooser drives an index as package delivery does: it alternates between Feed and Select.
type chooser struct{ *lanes.Index }

func (x chooser) Fetch(args share.AcquireArgs, plog []share.Batch) (_ []share.Acquisition, changes []share.Change) {
	if len(plog) == 0 {
		return nil, nil
	}
	decided := func(c share.Change) {
		if !c.Empty() {
			x.Follow(c, args.Now)
			changes = append(changes, c)
		}
	}
	feed := func() bool {
		need := x.Need(plog[len(plog)-1].Last+1, args.Now)
		if need.Kind != lanes.Nothing {
			decided(x.Feed(need, source(plog).from(need.From, 3), args.Now))
		}
		return need.Kind != lanes.Nothing
	}
	for feed() {
	}
	f := lanes.Fetch{Max: args.MaxRecords, Whole: !args.RecordLimit, KeyRecords: args.KeyRecords}
	for {
		selected := x.Select(&f, args, source(plog))
		if decided(selected.Change); selected.Outcome != lanes.Drained || !feed() {
			return f.Acquired(), changes
		}
	}
}

// source is a log that was read whole.
type source []share.Batch

func (s source) Batches(o share.Offset) []share.Batch { return s.from(o, 1) }

func (source) Admit(int) bool { return true }

// from returns up to n batches. The first one has an offset.
func (s source) from(o share.Offset, n int) []share.Batch {
	i, _ := slices.BinarySearchFunc(s, o, func(b share.Batch, o share.Offset) int { return cmp.Compare(b.Last, o) })
	return s[i:min(i+n, len(s))]
}
