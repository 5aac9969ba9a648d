package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"balsa/internal/archive/lease"
	"balsa/raft"
	"balsa/server/cluster"
)

// Node 1 goes on while node 2 cannot write to the store. Node 2 was idle, so only the confirmed
// point shows that it has failed.
func TestARestoreEndsWhereTransactionsAreWhole(t *testing.T) {
	for name, c := range map[string]struct {
		transactions, partial, bothWrite, lost bool
		pause                                  time.Duration
		goesBack                               bool
		err                                    error
	}{
		"transactions":           {transactions: true, goesBack: true},
		"none":                   {},
		"asked for more":         {transactions: true, partial: true},
		"all nodes write":        {transactions: true, bothWrite: true},
		"an object is lost":      {transactions: true, bothWrite: true, lost: true}, // the replay names it
		"it would lose too much": {transactions: true, pause: staleAge, err: ErrIncomplete},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.now = time.Now().Add(-time.Hour) // a point in the future does not count
			image := *f.Image
			image.Brokers = map[raft.NodeID]cluster.Broker{1: {ID: 1}, 2: {ID: 2}}
			maps.Copy(image.Brokers, f.Image.Brokers)
			f.Image = &image
			f.round()
			f.Fill(1)
			confirmed := f.round()
			f.lease.Publish(false, func(p *lease.Progress) { p.Confirm(confirmed) })
			f.now = f.now.Add(c.pause)
			var last int64
			for range 2 {
				if f.Fill(1); c.transactions {
					f.Produce(7, 1, "transfer")
					f.End(7, true)
				}
				if last = f.round(); c.bothWrite {
					f.roundOfAnotherNode(last)
				}
			}
			f.round()
			for _, object := range f.objects(kindEntries) {
				if c.lost && strings.Contains(object, fmt.Sprint(last, "-1-")) {
					f.lose(object)
				}
			}
			want := last
			if c.goesBack {
				want = confirmed
			}
			for _, at := range []int64{Latest, last} {
				plan, err := (&Request{Source: f.opened, At: at, Partial: c.partial}).Plan(t.Context())
				if !errors.Is(err, c.err) || err == nil && plan.Point != want {
					t.Errorf("at %d: plan %+v, %v; want the point %d", at, plan, err, want)
				}
			}
		})
	}
}

// Node 2 is idle, so only the lease of node 1 proves that the last point is whole. If the store loses
// that lease, the restore must not leave out records that the cluster has reported as safe.
func TestALostLeaseDoesNotShortenARestore(t *testing.T) {
	f := newFixture(t)
	f.now = time.Now().Add(-time.Hour) // a point in the future does not count
	image := *f.Image
	image.Brokers = map[raft.NodeID]cluster.Broker{1: {ID: 1}, 2: {ID: 2}}
	f.Image = &image
	f.round()
	f.Fill(1)
	earlier := f.round()
	idle := lease.Progress{Last: earlier}
	idle.Confirm(earlier)
	idleLease, err := json.Marshal(lease.Lease{Claim: f.claim, Node: 2, Process: "q", Backup: &idle})
	f.Must(err)
	f.Store.Set(lease.Name(2), idleLease)
	f.Store.Set(lease.LeasesFolder+"/node-1.after-x", nil)

	f.Produce(7, 1, "transfer")
	f.End(7, true)
	reported := f.round()
	f.round()
	f.lease.Publish(true, func(p *lease.Progress) { p.Confirm(reported) })
	endsAt := func(q Request, want int64) {
		t.Helper()
		q.Source = f.opened
		if plan, err := q.Plan(t.Context()); err != nil || plan.Point != want {
			t.Errorf("at %d: plan %+v, %v; want the point %d", q.At, plan, err, want)
		}
	}
	endsAt(Request{At: reported}, reported)

	f.lose(lease.Name(1))
	for _, at := range []int64{Latest, reported} {
		_, err := (&Request{Source: f.opened, At: at}).Plan(t.Context())
		if !errors.Is(err, ErrIncomplete) || !strings.Contains(err.Error(), lease.Name(1)) ||
			!strings.Contains(err.Error(), "--at "+FormatTime(earlier)) {
			t.Errorf("at %d: %v; want an error that names the lease and the last whole point", at, err)
		}
	}
	endsAt(Request{At: earlier}, earlier)
	endsAt(Request{At: reported, Partial: true}, reported)
}
