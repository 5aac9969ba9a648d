package share

import (
	"errors"
	"testing"

	"balsa/protocol/rules/queueing"
)

// TestMaxChangeRuns: Changes whose size no request limits have at most MaxChangeRuns runs, and the
// next call continues with the rest.
func TestMaxChangeRuns(t *testing.T) {
	held := Run{State: Acquired, DeliveryCount: 1, Member: "m", Until: 10}
	for name, op := range map[string]func(*Leader) Change{
		"Tick":          func(l *Leader) Change { return l.Tick(10, Policy{}) },
		"ReleaseMember": func(l *Leader) Change { return l.ReleaseMember("m", Policy{}) },
		"ExpireBelow":   func(l *Leader) Change { return l.ExpireBelow(1<<20, Policy{}) },
	} {
		run := held
		if name == "ExpireBelow" {
			run = Run{DeliveryCount: 1}
		}
		l := NewLeader(scatter(2*MaxChangeRuns+2, run)) // one more than the bound
		first, second, third := op(l), op(l), op(l)
		if len(first.Runs) != MaxChangeRuns || len(second.Runs) == 0 || len(second.Runs) > 2 || !third.Empty() {
			t.Errorf("%s: %d, %d and %d runs", name, len(first.Runs), len(second.Runs), len(third.Runs))
		}
		if n := l.Counts(); n.Acquired != 0 || run != held && n.Available != 0 {
			t.Errorf("%s: %+v are left", name, n)
		}
	}
}

func TestLeaderIsIndependentOfWhatItWasMadeFrom(t *testing.T) {
	p := New(0)
	l := NewLeader(p)
	got, c := takeBatch(l, AcquireArgs{Member: "m", Policy: Policy{LockMs: 1, MaxLocks: 9}, MaxRecords: 9}, Batch{Last: 4})
	if len(got) != 1 || p.End() != 0 || l.End() != 5 {
		t.Fatalf("%+v, replica ends at %d", got, p.End())
	}
	p.Apply(c)
	c.Runs[0].Member = "changed" // the Change belongs to the host now
	if r, _ := l.p.At(0); r.Member != "m" || p.End() != 5 {
		t.Fatalf("%+v", r)
	}
}

func TestNothingToDoIsEmpty(t *testing.T) {
	l := NewLeader(New(7))
	policy := Policy{MaxLocks: 1, Ordered: true}
	_, acquired := l.Take(AcquireArgs{Policy: policy, MaxRecords: 1}).Done()
	acknowledged, err := l.Acknowledge(AcknowledgeArgs{Policy: policy, Acks: []Ack{{First: 1, Last: 2, Types: []AckType{Accept}}}})
	if err != nil {
		t.Error(err)
	}
	for i, c := range []Change{
		acquired, acknowledged, l.Tick(1, policy), l.ReleaseMember("m", policy), l.ExpireBelow(7, policy), l.AdvanceStart(7),
		l.DeadLettersWritten([]Run{{First: 1, Last: 9}}), l.Skip(nil), l.Delay(nil),
	} {
		if !c.Empty() {
			t.Errorf("%d: %+v", i, c)
		}
	}
	if l.NextDeadline() != 0 || len(l.Archiving(5)) != 0 || l.Start() != 7 || l.End() != 7 {
		t.Errorf("%+v", l)
	}
}

func TestDetached(t *testing.T) {
	if !Detached(queueing.DetachedPrefix+"x") || Detached("x") {
		t.Error(queueing.DetachedPrefix)
	}
}

// The counts of deliveries begin anew at a reset, so a late acknowledgement may have an earlier one.
func TestLateAcceptAfterAReset(t *testing.T) {
	l, policy := NewLeader(New(0)), Policy{LockMs: 10, MaxLocks: 9}
	deliver := func(member string) {
		takeBatch(l, AcquireArgs{Member: member, Policy: policy, MaxRecords: 1}, Batch{})
		l.Tick(10, policy)
	}
	deliver("before")
	setStart(l, 0)
	deliver("after")
	_, err := l.Acknowledge(AcknowledgeArgs{Member: "before", Now: 10, Policy: policy, Acks: []Ack{{Types: []AckType{Accept}, Delivery: 1}}})
	if !errors.Is(err, ErrInvalidRecordState) || l.Counts().Available != 1 {
		t.Errorf("%v, %+v", err, l.Counts())
	}
}

// A receipt from before a reset is out of date, not malformed.
func TestAcknowledgementBeyondTheEndAfterAReset(t *testing.T) {
	l, policy := NewLeader(New(0)), Policy{LockMs: 10, MaxLocks: 9}
	takeBatch(l, AcquireArgs{Member: "m", Policy: policy, MaxRecords: 1}, Batch{})
	setStart(l, 0)
	for delivery, want := range []error{ErrInvalidRequest, ErrInvalidRecordState} {
		_, err := l.Acknowledge(AcknowledgeArgs{Member: "m", Policy: policy, Acks: []Ack{{Types: []AckType{Accept}, Delivery: int16(delivery)}}})
		if !errors.Is(err, want) {
			t.Errorf("delivery %d: %v, want %v", delivery, err, want)
		}
	}
}

func TestPastIsBounded(t *testing.T) {
	p := New(0)
	for o := range Offset(maxGivenUp + 1) {
		p.Apply(Change{Runs: []Run{{First: o, Last: o, DeliveryCount: 1}, {First: o, Last: o, State: Archived}}})
	}
	for o, refused := range map[Offset]bool{0: false, 1: true, maxGivenUp: true} {
		_, err := NewLeader(p).Acknowledge(AcknowledgeArgs{Acks: []Ack{{First: o, Last: o, Types: []AckType{Accept}}}})
		if (err != nil) != refused {
			t.Errorf("offset %d: %v", o, err)
		}
	}
}
