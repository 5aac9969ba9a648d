package delivery

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"balsa/log"
	"balsa/protocol/kafkaerr"
	"balsa/server/queue/share"
)

func newMarkingFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.reconfigure(func(c *GroupConfig) { c.DeadLetterTopic, c.DeadLetterCopies = "dead", true })
	return f
}

// restart leaves only what a snapshot has.
func (f *fixture) restart() {
	f.engine.Restore(f.snapshot())
	f.log.elect()
}

// decide sends an acknowledgement of member m for one delivery of a record.
func (f *fixture) decide(a AcknowledgeArgs, typ share.AckType, o log.Offset, delivery int16) error {
	a.Group, a.Member = cmp.Or(a.Group, group), "m"
	a.Acks = []share.Ack{{First: o, Last: o, Types: []share.AckType{typ}, Delivery: delivery}}
	d, err := f.engine.Acknowledge(a)
	if err != nil {
		return err
	}
	return d.Wait(f.t.Context())
}

func (f *fixture) addGroup(name string) {
	f.must(f.engine.Initialize(f.t.Context(), name, share.Epoch{}, 0))
}

func (f *fixture) acquireFor(name string) []string {
	a := args("m", 100)
	a.Group = name
	d, err := f.engine.Acquire(a)
	f.must(err)
	return f.offsets(d)
}

func TestReleaseSpendsItsReceipt(t *testing.T) {
	for name, then := range map[string]func(*fixture){
		"at once":         func(*fixture) {},
		"after a restart": (*fixture).restart,
		"after a delivery that nobody saw": func(f *fixture) {
			f.want("again", f.acquire("m", 1), "0/2")
			f.must(f.decide(AcknowledgeArgs{}, share.Return, 0, 2))
		},
	} {
		for _, delay := range []time.Duration{0, time.Second} {
			f := newMarkingFixture(t)
			f.produce("job")
			f.acquire("m", 1)
			f.must(f.decide(AcknowledgeArgs{Delay: delay}, share.Release, 0, 1))
			f.advance(delay)
			then(f)
			if err := f.decide(AcknowledgeArgs{}, share.Accept, 0, 1); !errors.Is(err, kafkaerr.ReceiptSpent) {
				t.Errorf("%s, delay %v: %v", name, delay, err)
			}
			f.want(name, f.acquire("m", 1), "0/2")
			f.advance(time.Minute)
			f.must(f.decide(AcknowledgeArgs{}, share.Accept, 0, 2)) // a timeout spends nothing
		}
	}
}

func TestUnlockKeepsItsReceipt(t *testing.T) {
	f := newMarkingFixture(t)
	f.produce("job")
	f.acquire("m", 1)
	f.must(f.decide(AcknowledgeArgs{KeepReceipt: true}, share.Release, 0, 1))
	f.must(f.decide(AcknowledgeArgs{}, share.Accept, 0, 1))
	f.want("afterwards", f.acquire("m", 1))
}

func TestCancelledRecordGoesToNoLaterGroup(t *testing.T) {
	f := newMarkingFixture(t)
	f.produce("cancelled", "kept", "cancelled in flight")
	f.must(f.decide(AcknowledgeArgs{Cancel: true}, share.Accept, 0, 0))
	f.want("the first group", f.acquire("m", 9), "1/1", "2/1")
	f.must(f.decide(AcknowledgeArgs{Cancel: true, Running: true}, share.Accept, 2, 0))
	f.restart()
	f.addGroup("later")
	f.want("a later group", f.acquireFor("later"), "1/1")
	f.must(f.engine.Delete(t.Context(), group, share.Epoch{}))
	f.must(f.engine.Reset(t.Context(), "later", share.Epoch{}, 0))
	f.want("after a reset", f.acquireFor("later"), "1/1")
}

func TestCancelForOneGroupTakesNothingFromAnother(t *testing.T) {
	f := newMarkingFixture(t)
	f.addGroup("other")
	f.produce("job")
	f.must(f.decide(AcknowledgeArgs{Cancel: true}, share.Accept, 0, 0))
	f.must(f.engine.Reset(t.Context(), "other", share.Epoch{}, 0))
	f.want("the other group", f.acquireFor("other"), "0/1")
}

func TestCancelledRunningJobIsNotRetried(t *testing.T) {
	for name, end := range map[string]func(*fixture){
		"released":  func(f *fixture) { f.must(f.decide(AcknowledgeArgs{}, share.Release, 0, 1)) },
		"rejected":  func(f *fixture) { f.must(f.decide(AcknowledgeArgs{}, share.Reject, 0, 1)) },
		"accepted":  func(f *fixture) { f.must(f.decide(AcknowledgeArgs{}, share.Accept, 0, 1)) },
		"timed out": func(f *fixture) { f.advance(time.Minute) },
	} {
		f := newMarkingFixture(t)
		f.reconfigure(func(c *GroupConfig) { c.Policy.Ordered = true })
		f.write(func() {}, message("k", "first"), message("k", "second"))
		f.acquire("m", 1)
		f.must(f.decide(AcknowledgeArgs{Cancel: true, Running: true}, share.Accept, 0, 0))
		f.restart()
		f.want("while it runs", f.acquire("m", 9))
		end(f)
		f.want(name, f.acquire("m", 9), "1/1")
		f.want("dead letters", f.written())
	}
}

func TestPromotedRecordStaysDue(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		f := newMarkingFixture(t)
		later := withHeader(message("k", "job"), DelayHeader, "3600000")
		f.write(func() {}, later, later, later)
		f.must(f.decide(AcknowledgeArgs{Promote: true}, share.Accept, 1, 0))
		if restarts {
			f.restart()
		}
		f.want("promoted", f.acquire("m", 9), "1/1")
		f.must(f.decide(AcknowledgeArgs{Delay: time.Hour}, share.Release, 1, 1))
		f.must(f.decide(AcknowledgeArgs{Promote: true}, share.Accept, 1, 0))
		f.want("its retry", f.acquire("m", 9), "1/2")
	}
}

func TestPromotedRecordOutlivesAnEarlierExpiry(t *testing.T) {
	l, policy := share.NewLeader(share.New(0)), share.Policy{LockMs: 1, MaxLocks: 1}
	l.Promote(0)
	l.ExpireDueBelow(1, policy, nil)
	taking := l.Take(share.AcquireArgs{Member: "m", Policy: policy, MaxRecords: 1})
	taking.Lock(share.Batch{}, 0, 0)
	taking.Done()
	l.ExpireDueBelow(1, policy, nil)
	l.ReleaseMember("m", policy)
	if r := l.At(0); r.State != share.Available || r.DeliveryCount != 1 {
		t.Errorf("%+v", r)
	}
}

func TestAbandonedRecordsReturnAtTheNewLeader(t *testing.T) {
	f := newFixture(t)
	fetch := func(member string) []string {
		a := args(member, 9)
		a.Abandons = true
		d, err := f.engine.Acquire(a)
		f.must(err)
		return f.offsets(d)
	}
	f.produce("acknowledged", "kept", "abandoned")
	f.want("one member", f.acquire("m", 2), "0/1", "1/1")
	f.want("another", fetch("java"), "2/1")
	f.log.elect()
	f.want("while both work", fetch("idle"))
	f.must(f.decide(AcknowledgeArgs{}, share.Accept, 0, 0))
	f.want("a member that knows its locks", fetch("m"))
	f.want("one that does not", fetch("java"), "2/2")
	f.want("only once", fetch("java"))
}

// Kafka's clients hand out a response by offset, so a job behind the backlog would come last.
func TestNumericPriorityEndsTheResponse(t *testing.T) {
	f := newFixture(t)
	f.reconfigure(func(c *GroupConfig) { c.Queue.MaxPriority = 9 })
	for _, rank := range []string{"1", "1", "9"} {
		f.write(func() {}, withHeader(message("k", "job"), "balsa.priority", rank))
	}
	f.want("first", f.acquire("m", 500), "2/1")
	f.want("then", f.acquire("m", 500), "0/1", "1/1")
}

func cancelRecord(e *Engine, group string, o log.Offset) (*Decision, error) {
	return e.Acknowledge(AcknowledgeArgs{Group: group, Cancel: true, Acks: []share.Ack{{First: o, Last: o}}})
}
