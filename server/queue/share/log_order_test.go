package share

import (
	"slices"
	"testing"
)

// The deprecated chooser keeps the order of a key, also after a failover.
func TestAcquireInLogOrder(t *testing.T) {
	policy := Policy{LockMs: 10, MaxLocks: 9, MaxWindow: 9, Ordered: true}
	records := []Record{{Offset: 0, Key: 1}, {Offset: 1, Key: 1}, {Offset: 2, Key: 1}, {Offset: 3, DeliverAt: 50}}
	args := AcquireArgs{Member: "m", Policy: policy, MaxRecords: 9, Batches: []Batch{{Last: 4, Records: records}}}
	l := NewLeader(New(0))
	if got, _ := l.Acquire(args); !slices.Equal(got, []Acquisition{{DeliveryCount: 1}}) {
		t.Errorf("acquired %v", got)
	}
	l = NewLeader(l.Partition())
	from, to, needed := l.NeedsKeys(policy)
	if _, ok := l.NextFetch(policy); ok || !needed {
		t.Fatal("a new Leader delivers before it knows the keys")
	}
	l.LearnKeys(from, to, records)
	if _, err := l.Acknowledge(AcknowledgeArgs{Member: "m", Acks: []Ack{{Types: []AckType{Accept}}}}); err != nil {
		t.Fatal(err)
	}
	from, _ = l.NextFetch(policy)
	args.KeyRecords = 2
	if got, _ := l.Acquire(args); from != 1 || !slices.Equal(got, []Acquisition{{First: 1, Last: 2, DeliveryCount: 1}}) {
		t.Errorf("acquired %v from %d", got, from)
	}
}

func TestEnter(t *testing.T) {
	wide := Policy{MaxWindow: 10, MaxLocks: 10}
	read := []Batch{
		{First: 0, Last: 2, Skip: true},
		{First: 4, Last: 9, Records: []Record{{Offset: 5}, {Offset: 6, DeliverAt: 500}, {Offset: 8, DeliverAt: 50}}},
		{First: 10, Last: 11},
	}
	for _, test := range []struct {
		what   string
		policy Policy
		limit  int
		want   []Run
	}{
		{"none may enter", wide, 0, []Run{{First: 0, Last: 4, State: Archived}}},
		{"one may enter", wide, 1, []Run{{First: 0, Last: 4, State: Archived}, {First: 5, Last: 5}}},
		{"all", wide, 99, []Run{
			{First: 0, Last: 4, State: Archived},
			{First: 5, Last: 5},
			{First: 6, Last: 6, Until: 500},
			{First: 7, Last: 7, State: Archived},
			{First: 8, Last: 8},
			{First: 9, Last: 9, State: Archived},
			{First: 10, Last: 11},
		}},
		{"the window is small", Policy{MaxWindow: 2}, 99, []Run{
			{First: 0, Last: 4, State: Archived}, {First: 5, Last: 5}, {First: 6, Last: 6, Until: 500}, {First: 7, Last: 7, State: Archived},
		}},
		{"few runs", Policy{MaxWindow: 9, MaxRuns: 2}, 99, []Run{{First: 0, Last: 4, State: Archived}, {First: 5, Last: 5}}},
	} {
		l := NewLeader(New(0))
		change := l.Enter(EnterArgs{Now: 100, Policy: test.policy, Limit: test.limit, Batches: read})
		if !slices.Equal(change.Runs, test.want) {
			t.Errorf("%s: %v, want %v", test.what, change.Runs, test.want)
		}
		if l.Start() != min(5, l.End()) {
			t.Errorf("%s: the window starts at %d", test.what, l.Start())
		}
	}
	if c := NewLeader(New(0)).Enter(EnterArgs{Policy: wide, Limit: 9, Batches: read[1:]}); !c.Empty() {
		t.Errorf("it takes records although those before them were not read: %v", c)
	}
}
