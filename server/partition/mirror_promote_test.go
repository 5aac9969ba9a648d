package partition

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/raft"
)

// mirrorWithOpenTransactions has offsets 0 to 2: an idempotent batch of producer 1, and two open transactions.
func mirrorWithOpenTransactions(t *testing.T) *fixture {
	t.Helper()
	f := newMirror(t, nil)
	f.mustCopy(mirroring.Write{}, storedAt(0, records(t, 1, 0, 0, "copied")),
		sourceTransaction(t, 1, 2, "open"), sourceTransaction(t, 2, 3, "open"))
	return f
}

// wantPromoted checks the outcome for mirrorWithOpenTransactions. New producers have the copied ids.
func (f *fixture) wantPromoted() {
	f.t.Helper()
	for producer := range int64(3) {
		got, err := f.produce(records(f.t, producer+1, 0, 0, "new"))
		if err != nil || int64(got.BaseOffset) != 5+producer {
			f.t.Fatalf("producer %d: %+v, %v", producer+1, got, err)
		}
	}
	for range 2 {
		f.wantCommitted(0, "[0 1 2 3 4 5 6 7] stable 8, aborted 1-3, aborted 2-4")
		if s := f.mirrorState(); s.Phase != mirroring.Promoted || s.End != 3 || s.Open != 2 || s.Last.Next != 3 {
			f.t.Errorf("state %+v", s)
		}
		if err := f.copy(mirroring.Write{End: 8}); !errors.Is(err, kerr.PolicyViolation) {
			f.t.Errorf("a copy after the promotion: %v", err)
		}
		f.stop()
		f.start()
	}
}

func TestPromotionBegins(t *testing.T) {
	for name, trigger := range map[string]func(*fixture){
		"with a write": func(*fixture) {},
		"with a sweep": func(f *fixture) { _ = f.partition().sweep(f.clock(), 1) },
		"with a query": func(f *fixture) { f.mirrorState() },
	} {
		t.Run(name, func(t *testing.T) {
			f := mirrorWithOpenTransactions(t)
			f.promoteMirror()
			if err := f.copy(mirroring.Write{End: 3}); !errors.Is(err, kerr.PolicyViolation) {
				t.Errorf("a copy: %v", err)
			}
			trigger(f)
			p := f.partition()
			if _, err := p.mirrorAppend.Wait(t.Context()); err != nil || p.IsMirror() != (name == "with a write") {
				t.Errorf("%v, mirror: %t", err, p.IsMirror())
			}
			f.wantPromoted()
		})
	}
}

func TestNewLeaderCompletesAPromotion(t *testing.T) {
	for markers := range 3 {
		t.Run(fmt.Sprint(markers, " markers"), func(t *testing.T) {
			f := mirrorWithOpenTransactions(t)
			p, s := f.partition(), f.mirrorState()
			a := &MirrorAppend{partition: p, group: p.group.Load(), epoch: p.Leadership().Epoch, next: 3}
			a.proposeStep(mirroring.Entry{Step: mirroring.StepPromote, Open: s.Open, Last: s.Last})
			for _, abort := range p.machine.abortsOfOpen()[:markers] {
				a.propose(batch.KindData, abort.Build(1), 1)
			}
			if _, err := a.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
			f.stop()
			f.start() // with metadata that lacks the promotion
			f.wantPromoted()
		})
	}
}

func TestPromotionFollowsTheCopyInFlight(t *testing.T) {
	f := newMirror(t, nil)
	f.mustCopy(mirroring.Write{}, storedAt(0, records(t, 1, 0, 0, "copied")), sourceTransaction(t, 1, 2, "open"))
	if _, err := f.partition().WriteMirror(mirroring.Write{End: 2}, sourceTransaction(t, 2, 3, "open")); err != nil {
		t.Fatal(err)
	}
	f.promoteMirror()
	f.wantPromoted()
}

func TestLogOfAMirrorInAnOrdinaryTopic(t *testing.T) {
	f := mirrorWithOpenTransactions(t)
	f.stop()
	f.changeConfigs(func(c map[string]string) { clear(c) })
	f.start()
	f.wantPromoted()
}

func TestUnusedPartitionIsPromotedForGood(t *testing.T) {
	f := newMirror(t, nil)
	stale := f.image
	f.promoteMirror()
	if _, err := f.produce(records(t, -1, -1, -1, "new")); err != nil {
		t.Fatal(err)
	}
	f.stop()
	f.image = stale
	f.latest.Store(stale)
	f.start()
	if err := f.copy(mirroring.Write{End: 1}); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a leader with old metadata: %v", err)
	}
}

func TestOnlyMirrorsHaveSourceProducers(t *testing.T) {
	f := newMirror(t, nil)
	m := f.partition().machine
	if HasSourceProducers(m.Snapshot()) {
		t.Error("an unused partition has them")
	}
	f.mustCopy(mirroring.Write{})
	if !HasSourceProducers(m.Snapshot()) {
		t.Error("a mirror has none")
	}
}

func TestNothingIsProposedBesideAWriteInFlight(t *testing.T) {
	f := mirrorWithOpenTransactions(t)
	p := f.partition()
	inFlight := &MirrorAppend{last: new(raft.Proposal)} // it never settles
	p.mirrorAppend = inFlight
	if err := f.copy(mirroring.Write{End: 3}, sourceMarker(3, 2, true)); !errors.Is(err, kerr.OffsetOutOfRange) {
		t.Errorf("a second write: %v", err)
	}
	if f.promoteMirror(); p.promote() != inFlight {
		t.Error("the promotion does not wait")
	}
}
