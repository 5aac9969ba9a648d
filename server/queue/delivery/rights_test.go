package delivery

import (
	"strings"
	"testing"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata/owner"
	"balsa/server/queue/share"
)

// setRights changes the rights of the fixture's group, as a change of the ACLs does.
func (f *fixture) setRights(v owner.Verdict) {
	f.reconfigure(func(c *GroupConfig) { c.DeadLetterTopic, c.DeadLetterCopies, c.Verdict = "dead", true, v })
	f.engine.Tick()
	f.engine.background.Wait()
}

// written returns the values of the dead letters.
func (f *fixture) written() (values []string) {
	f.engine.background.Wait()
	for _, l := range f.letters {
		values = append(values, string(l.Value))
	}
	return values
}

func TestBlockedDeadLettersWait(t *testing.T) {
	f := newFixture(t)
	f.setRights(owner.Verdict{Blocked: "no right to write"})
	f.produce("rejected", "expired")
	f.acquire("m", 1)
	f.acknowledge("m", share.Reject, 0, 0, false)
	if to := f.engine.Expire(ExpireArgs{Excess: 2}); to != 0 {
		t.Errorf("the records below %d may be deleted", to)
	}
	f.want("while they are blocked", f.written())
	f.setRights(owner.Verdict{})
	f.want("afterwards", f.written(), "rejected", "expired")
}

func TestExpiryDoesNotWaitForStrangers(t *testing.T) {
	for _, v := range []owner.Verdict{{Dormant: true, Expires: true}, {Blocked: "no right to read", Expires: true}} {
		f := newFixture(t)
		f.setRights(v)
		f.produce("a", "b")
		if to := f.engine.Expire(ExpireArgs{Excess: 2}); to != 2 {
			t.Errorf("%+v: the records below %d may be deleted", v, to)
		}
		f.want("dead letters", f.written())
	}
}

func TestDormantGroup(t *testing.T) {
	f := newFilterFixture(t)
	f.produce("b", "b", "a")
	f.setRights(owner.Verdict{Dormant: true})
	f.engine.PassUnwanted()
	if starts := f.engine.Starts(); len(starts) > 0 {
		t.Errorf("the queue keeps records from %v on", starts)
	}
	f.wantProgress("its count tells nothing about the records", 3, "")
}

func TestOnlyTheBrokerWritesHeadersOfADeadLetter(t *testing.T) {
	w := letterCollector{engine: newFixture(t).engine, group: "g", config: GroupConfig{
		DeadLetterCopies: true, Verdict: owner.Verdict{Redirected: true, Queue: "home"},
	}}
	letter := w.letter(&batch.Record{Headers: []batch.RecordHeader{
		{Key: []byte(queueing.TopicHeader), Value: []byte("forged")}, {Key: []byte("own"), Value: []byte("kept")},
	}}, &share.Run{})
	var got []string
	for _, h := range letter.Headers {
		got = append(got, strings.TrimPrefix(string(h.Key), queueing.DeadLetterHeaderPrefix)+"="+string(h.Value))
	}
	const want = "topic=t partition=0 offset=0 group=g delivery.count=0 message=%s queue=home origin=00000000000000000000000000000000/0@0:0 timestamp=1700000000000 __dlq.earlier.topic=forged own=kept"
	if all := strings.Join(got, " "); all != strings.Replace(want, "%s", new(share.Run).Reason.String(), 1) {
		t.Errorf("the headers are %s", all)
	}
}
