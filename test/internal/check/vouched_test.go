package check

import (
	"testing"
	"time"

	"balsa/test/internal/history"
)

func TestVouch(t *testing.T) {
	v := Vouch{Good: 30 * time.Second, Skew: time.Second, Abandoned: Span{10 * time.Second, 20 * time.Second}}
	check := func(events []*history.Event, r *Report) {
		p := Partition{IDs: map[string]bool{}}
		for _, e := range of(events, history.Final) {
			p.End, p.IDs[e.ID] = e.Offset+1, true
		}
		v.Check(events, map[int32]Partition{0: p}, true, r)
	}
	findsAll(t, check, `
		1 p send id=a at=0@0
		11 p send id=undone at=0@1
		21 p send id=b at=0@1
		29.5 p send id=c at=0@2
		40 r final id=a at=0@0
		40 r final id=b at=0@1`,
		plant("the end is missing", Unvouched, "29.5 p", "28 p"),
		plant("the start is missing", Unvouched, "final id=a at=0@0", "assign"),
		plant("a partition is missing", Unvouched, "send id=a at=0@0", "send id=a at=1@0"),
		plant("a record without an answer is missing", "", "29.5 p send", "28 p send outcome=unknown"),
		plant("a record of the abandoned history", Mixed,
			"40 r final id=a", "40 r final id=undone at=0@0\n40 r final id=a"),
	)
}

func TestOnlyAReportBeforeTheDetectionMayBeRefused(t *testing.T) {
	for asked, want := range map[time.Duration]bool{1: true, 70: true, 71: false} {
		if got := (Vouch{Asked: asked}).MayRefuse([]time.Duration{5, 10}, 60); got != want {
			t.Errorf("asked at %d: %t", asked, got)
		}
	}
	if (Vouch{}).MayRefuse(nil, 60) {
		t.Error("a restore may fail without a loss")
	}
}
