package check

import (
	"testing"
	"time"

	"balsa/test/internal/history"
)

// lossAt20 is a loss after 20 s, whose backup has the first 10 s. The restored cluster runs from 30
// s on.
func lossAt20() Loss {
	return Loss{At: 20 * time.Second, Safe: 10 * time.Second, Even: true, Restored: 30 * time.Second}
}

func TestRestoredStream(t *testing.T) {
	check := func(events []*history.Event, r *Report) {
		Stream{}.CheckRestored(events, lossAt20(), r)
		RestoredOffsets(events, lossAt20(), true, r)
	}
	findsAll(t, check, `
		1 p send id=a at=0@0
		2 m set group=g at=0@0
		3 m set group=g at=0@1
		11 p send id=b at=0@1
		12 p send id=c at=0@2
		13 t send id=d at=1@0 txn=x
		13 t send id=e at=2@0 txn=x
		14 t commit txn=x
		15 p send id=f at=0@3
		16 m set group=g at=0@4
		21 p send id=late at=0@4
		30 r end at=0@3
		31 r send id=new at=0@3
		32 r final id=a at=0@0
		32 r final id=b at=0@1
		32 r final id=c at=0@2
		32 r final id=new at=0@3
		32 r final id=d at=1@0
		32 r final id=e at=2@0
		33 r get group=g at=0@3`,
		plant("a safe record is missing", Lost, "15 p send id=f", "9 p send id=f"),
		plant("a hole", Lost, "32 r final id=b at=0@1", "32 r assign"),
		plant("another offset", Changed, "final id=c at=0@2", "final id=c at=0@7"),
		plant("a record from after the loss", Changed, "final id=new at=0@3", "final id=late at=0@4"),
		plant("half of a transaction", Torn, "32 r final id=e at=2@0", "32 r assign"),
		plant("none of a transaction", "", "32 r final id=e at=2@0", "32 r assign", "32 r final id=d at=1@0", "32 r assign"),
		plant("an aborted transaction", AbortedRead, "t commit", "t abort"),
		plant("a commit after the loss", AbortedRead, "14 t commit", "22 t commit"),
		plant("an offset beyond the end", Skipped, "get group=g at=0@3", "get group=g at=0@4"),
		plant("the last safe offset", "", "get group=g at=0@3", "get group=g at=0@1"),
		plant("an older offset", WentBack, "get group=g at=0@3", "get group=g at=0@0"),
		plant("no offset", WentBack, "get group=g at=0@3", "get group=g at=0@-1"),
	)
}

func TestRestoredCompactedStream(t *testing.T) {
	check := func(events []*history.Event, r *Report) { Stream{Compacted: true}.CheckRestored(events, lossAt20(), r) }
	findsAll(t, check, `
		1 p send id=a key=k at=0@0
		2 p send id=b key=k at=0@1
		3 p send id=c key=gone at=0@2
		4 p send id=d key=gone at=0@3 label=tombstone
		30 r final id=b key=k at=0@1`,
		plant("an older value", Returned, "final id=b key=k at=0@1", "final id=a key=k at=0@0"),
		plant("no value", Lost, "final id=b key=k at=0@1", "assign"),
		plant("a deleted key", Returned, "30 r final", "30 r final id=c key=gone at=0@2\n30 r final"),
	)
}

func TestRestoredQueue(t *testing.T) {
	check := func(events []*history.Event, r *Report) {
		Queue{Groups: map[string][]string{"g": nil}}.CheckRestored(events, lossAt20(), r)
	}
	findsAll(t, check, `
		1 s send id=a at=0@0
		2 s send id=b at=0@1
		3 w accept id=a group=g
		21 w accept id=b group=g
		30 r send id=new at=0@2
		31 r receive id=b group=g at=0@1
		31 r receive id=new group=g at=0@2`,
		plant("an accepted message", AfterAccept, "21 w accept", "4 w accept"),
		plant("a message that was accepted just before the loss", "", "21 w accept", "19 w accept"),
		plant("a missing message", Lost, "receive id=b group=g at=0@1", "assign"),
		plant("a missing new message", Lost, "receive id=new group=g at=0@2", "assign"),
	)
}
