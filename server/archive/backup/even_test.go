package backup

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"balsa/raft"
	"balsa/server/archive/archivetest"
	"balsa/server/archive/lease"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// pair is a cluster of two nodes. Node 1 is the fixture's writer, and the test plays node 2.
type pair struct {
	*fixture
	even int64 // a confirmed round that both nodes have written
}

func newPair(t *testing.T) *pair {
	f := &pair{fixture: newFixture(t)}
	f.now = time.Now().Add(-4 * time.Minute) // a point in the future does not count
	image := *f.Image
	image.Brokers = map[raft.NodeID]metadata.Broker{1: {ID: 1}, 2: {ID: 2}}
	f.Image = &image
	f.round()
	f.Fill(1)
	f.even = f.round()
	f.roundOfAnotherNode(f.even)
	f.confirm(f.even)
	f.setOtherLease(false, func(*lease.Progress) {})
	return f
}

func (f *pair) confirm(point int64) {
	f.lease.Publish(true, func(p *lease.Progress) { p.Confirm(point, time.Now()) })
}

// setOtherLease writes the lease of node 2, which has confirmed only the first round.
func (f *pair) setOtherLease(released bool, change func(*lease.Progress)) {
	p := lease.Progress{Last: f.even}
	p.Confirm(f.even, time.Now())
	change(&p)
	f.setLease(lease.Lease{Claim: f.claim, Node: 2, Released: released, Backup: &p})
}

// transact commits a transaction, and returns the round that has it.
func (f *pair) transact() int64 {
	f.Produce(7, 1, "transfer")
	f.End(7, true)
	return f.round()
}

// roundOf returns the path of a node's round.
func (f *pair) roundOf(node int, at int64) string {
	for _, path := range f.objects(kindEntries) {
		if strings.Contains(path, fmt.Sprint(at, "-", node, "-")) {
			return path
		}
	}
	f.T.Fatalf("node %d has no round at %d", node, at)
	return ""
}

// busyRoundOfOther gives node 2 a round with the entries that node 1 has stored at that time.
func (f *pair) busyRoundOfOther(at int64) name {
	data, err := store.ReadAll(f.T.Context(), f.Store, f.roundOf(1, at), 1<<24)
	f.Must(err)
	n := newName(at, 2, 0, kindEntries)
	f.Store.Set(f.writer.Timeline.path(n), data)
	return n
}

func (f *pair) endsAt(at, want int64) {
	f.T.Helper()
	plan, err := (&Request{Source: f.opened, At: at}).Plan(f.T.Context())
	if f.Must(err); plan.Point != want {
		f.T.Errorf("the restore ends %d ms after the wanted point", plan.Point-want)
	}
}

// refuses checks that a restore gives a reason, and offers the last even point.
func (f *pair) refuses(at int64, reason string, offer int64) {
	f.T.Helper()
	_, err := (&Request{Source: f.opened, At: at}).Plan(f.T.Context())
	if !errors.Is(err, ErrIncomplete) || !strings.Contains(err.Error(), reason) ||
		!strings.Contains(err.Error(), "--at "+FormatTime(offer)) {
		f.T.Errorf("got %v, want a refusal with %q and the point %s", err, reason, FormatTime(offer))
	}
}

// Node 2 is idle, so only the lease of node 1 proves the reported point.
func TestALostLeaseDoesNotShortenARestore(t *testing.T) {
	f := newPair(t)
	reported := f.transact()
	f.round()
	f.confirm(reported)
	f.endsAt(Latest, reported)
	f.lose(lease.Name(1))
	f.refuses(Latest, lease.Name(1), f.even)
	f.refuses(reported, lease.Name(1), f.even)
	f.endsAt(f.even, f.even)
}

func TestALaterConfirmationDoesNotExcuseASkippedRound(t *testing.T) {
	f := newPair(t)
	skipped := f.transact() // the upload of node 2 fails
	f.Fill(1)
	next := f.round()
	f.busyRoundOfOther(next)
	f.round()
	f.confirm(next)
	f.endsAt(skipped, f.even)
	f.endsAt(next, next)
}

// A node that stops writes its last entries between two rounds of the others.
func TestARoundBetweenTwoConfirmedOnes(t *testing.T) {
	for _, othersGoOn := range []bool{true, false} {
		f := newPair(t)
		f.now = f.now.Add(-Period / 2)
		between := f.transact()
		if f.now = f.now.Add(-Period / 2); othersGoOn {
			f.Fill(1)
			f.round()
		} else {
			f.now = f.now.Add(Period) // nobody writes, so the confirmed point has the same entries
		}
		f.confirm(f.now.UnixMilli())
		f.round()
		f.endsAt(between, map[bool]int64{true: f.even, false: between}[othersGoOn])
	}
}

// A copy of a running cluster's archive has objects that are newer than its leases.
func TestOldLeasesStillTellWhichRoundsAreEven(t *testing.T) {
	f := newPair(t)
	uneven := f.transact()
	f.round()
	copied := f.lease.progress
	f.now = f.now.Add(2 * time.Minute)
	f.Fill(1)
	f.round()
	f.round()
	f.lease.Publish(true, func(p *lease.Progress) { *p = copied })
	f.endsAt(uneven, f.even)
}

func TestAJoinedSpanDoesNotShortenARestore(t *testing.T) {
	f := newPair(t)
	f.Fill(1)
	crash := f.round() // the last round of node 2
	f.busyRoundOfOther(crash)
	reported := f.transact()
	f.round()
	joined := lease.Span{From: f.even, To: f.now.UnixMilli() + 1}
	f.lease.Publish(true, func(p *lease.Progress) { p.Confirmed = []lease.Span{joined} })
	f.Fill(1)
	f.now = f.now.Add(-Period + time.Millisecond)
	f.round()
	f.round()
	f.refuses(reported, "which rounds were confirmed", crash)
}

func TestARoundWithoutItsLastPartIsNotEven(t *testing.T) {
	for _, fails := range []bool{true, false} {
		f := newPair(t)
		for range object.MaxBytes/1_000_000 + 1 {
			f.Produce(archivetest.NoProducer, 1, strings.Repeat("x", 1_000_000))
		}
		f.Store.Intercept(func(op storetest.Op, path string) (fault storetest.Fault) {
			if fails && op == storetest.Put && strings.Contains(path, "-1-0001-") {
				fault.Before = errStore
			}
			return fault
		})
		large := f.transact()
		f.roundOfAnotherNode(large)
		f.roundOfAnotherNode(large + Period.Milliseconds())
		r, err := Open(t.Context(), f.opened, Latest)
		f.Must(err)
		if even, err := r.isEven(t.Context(), large, large, f.Image); even == fails || err != nil {
			t.Errorf("the second part fails: %t; even: %t, %v", fails, even, err)
		}
	}
}

func TestACleanStopIsEven(t *testing.T) {
	f := newPair(t)
	f.Produce(7, 1, "transfer")
	f.End(7, true)
	f.Must(f.writer.Finish(t.Context()))
	stop := f.writer.last - 1

	f.setOtherLease(true, func(*lease.Progress) {}) // its last round has failed
	f.endsAt(Latest, f.even)
	f.setOtherLease(true, func(p *lease.Progress) { p.Stop(f.even) })
	f.endsAt(Latest, stop)

	// The cluster starts again, and node 2 cannot reach the store.
	f.now = time.UnixMilli(stop).Add(Period)
	f.lease.Publish(true, func(p *lease.Progress) { p.Stops[0].To = f.now.UnixMilli() })
	f.restart()
	f.transact()
	f.round()
	f.endsAt(stop+Period.Milliseconds(), stop+1)
	f.endsAt(Latest, stop+1)
}

// Stored leases may lack stops and exact spans, and only be released.
func TestACleanStopThatNoLeaseNotes(t *testing.T) {
	for _, behind := range []bool{false, true} {
		f := newPair(t)
		last := f.transact()
		f.round()
		if behind {
			table := entriesTable{sections: []section{{id: f.Leader().ID}}}
			path := f.writer.Timeline.path(newName(last, 2, 0, kindEntries))
			f.Must(object.Put(t.Context(), f.Store, path, withTable(&table, nil)))
		}
		for node := range int32(2) {
			p := lease.Progress{Last: last, Confirmed: []lease.Span{{From: f.even, To: f.even}}}
			f.setLease(lease.Lease{Claim: f.claim, Node: node + 1, Released: true, Backup: &p})
		}
		f.endsAt(Latest, map[bool]int64{false: last, true: f.even}[behind])
	}
}

func TestANodeThatNeverHadALeaseHasLostNoProof(t *testing.T) {
	f := newPair(t)
	image := *f.Image
	image.Brokers = map[raft.NodeID]metadata.Broker{1: {ID: 1}, 2: {ID: 2}, 3: {ID: 3}}
	image.Version++
	f.Image = &image
	f.transact()
	f.round()
	f.endsAt(Latest, f.even)
}

// A snapshot has the new entries of a round, so that round has no other object.
func TestARestoreGoesBackNoFurtherThanConfirmedSnapshots(t *testing.T) {
	f := newPair(t)
	f.confirm(f.round())
	f.writer.Suspect(f.now.UnixMilli())
	snapshots := f.transact()
	f.confirm(snapshots)
	uneven := f.transact()
	f.round()
	f.endsAt(uneven, snapshots)
}

// Node 2 crashes after a busy round, and node 1 takes over.
func TestTheLatestPointStaysIfItIsConfirmed(t *testing.T) {
	f := newPair(t)
	f.Fill(1)
	crash := f.round()
	f.busyRoundOfOther(crash)
	f.Fill(1)
	last := f.round()
	f.round()
	f.endsAt(Latest, crash)
	f.confirm(last)
	f.endsAt(Latest, last)
}

// If the store loses a node's round, the round looks uneven. A restore that went back would hide the loss.
func TestGoingBackHidesNoLoss(t *testing.T) {
	f := newPair(t)
	f.Fill(1)
	busy := f.busyRoundOfOther(f.round())
	last := f.transact()
	lost := f.busyRoundOfOther(last)
	f.setOtherLease(false, func(p *lease.Progress) { p.Last, p.Objects = last, []string{busy.base(), lost.base()} })
	f.round()
	f.lose(f.roundOf(2, last))
	f.endsAt(Latest, last)

	r, err := Open(t.Context(), f.opened, last) // as the restore of a topic does
	f.Must(err)
	point, err := r.WholeTransactions(t.Context(), last, func(*metadata.Topic) bool { return true })
	if point != last || err != nil {
		t.Errorf("a topic goes back by %d ms: %v", last-point, err)
	}
}
