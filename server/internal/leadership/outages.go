package leadership

import (
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/peer"
)

// outagesInterval is how often a broker checks its own replicas.
const outagesInterval = 500 * time.Millisecond

// Outages has the replicas that are out of service although their brokers are alive. They were set
// aside when they were opened, or stopped after their log failed. Otherwise they would count as in
// sync. The same reports name the groups that a broker has ceased to lead (unled.go).
type Outages struct {
	node   raft.NodeID
	own    func() []raft.GroupID
	notLed func() map[raft.GroupID]log.Epoch // Table.notLed

	version atomic.Uint64 // incremented with each change

	mu    sync.RWMutex
	known map[raft.NodeID]outageReport

	telling sync.Mutex // held during an update; guards told and heard
	told    time.Time  // when the last report went to all brokers
	// heard has the number of the last report that each broker received, plus one. A broker that
	// has received none has no entry.
	heard map[raft.NodeID]uint64
}

// outageReport lists the replicas of a broker that are out of service. Reports arrive both as
// requests and as responses, so a later one may arrive first. The numbers show which is later.
type outageReport struct {
	incarnation uint64 // random, one for each process
	number      uint64 // of the report in this incarnation
	// out has outOfService for such a replica. Any other value is an epoch, and says that the broker does
	// not serve as the group's leader. Release 0.5 reads only the keys.
	out map[raft.GroupID]log.Epoch
}

const outOfService log.Epoch = 0

// sameOutages reports whether two reports name the same replicas as out of service.
func sameOutages(a, b map[raft.GroupID]log.Epoch) bool {
	within := func(some, all map[raft.GroupID]log.Epoch) bool {
		for id, epoch := range some {
			if other, ok := all[id]; epoch == outOfService && (!ok || other != outOfService) {
				return false
			}
		}
		return true
	}
	return within(a, b) && within(b, a)
}

func newOutages(node raft.NodeID, own func() []raft.GroupID) *Outages {
	o := &Outages{node: node, own: own, known: map[raft.NodeID]outageReport{}, heard: map[raft.NodeID]uint64{}}
	o.notLed = func() map[raft.GroupID]log.Epoch { return map[raft.GroupID]log.Epoch{} }
	o.known[node] = outageReport{incarnation: rand.Uint64()}
	return o
}

// Has reports whether node's replica of a group is known to be out of service.
func (o *Outages) Has(node raft.NodeID, id raft.GroupID) bool {
	o.mu.RLock()
	defer o.mu.RUnlock()
	epoch, out := o.known[node].out[id]
	return out && epoch == outOfService
}

// Version returns a number that grows with each change.
func (o *Outages) Version() uint64 { return o.version.Load() }

// record stores a report of another broker, unless a later one is known.
func (o *Outages) record(node raft.NodeID, r outageReport) {
	o.mu.Lock()
	defer o.mu.Unlock()
	was := o.known[node]
	if was.incarnation == r.incarnation && was.number >= r.number {
		return
	}
	o.known[node] = r
	if !sameOutages(was.out, r.out) {
		o.version.Add(1)
	}
}

// report returns this broker's current report. If out has changed, it makes a new one, and news is
// true.
func (o *Outages) report(out map[raft.GroupID]log.Epoch) (r outageReport, news bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r = o.known[o.node]
	if news = !maps.Equal(r.out, out); news {
		if !sameOutages(r.out, out) {
			o.version.Add(1)
		}
		r.number, r.out = r.number+1, out
		o.known[o.node] = r
	}
	return r, news
}

// run keeps the other brokers informed until ctx ends. It sends a report at the start, because
// brokers may still have one from an earlier process, and after each change. While replicas are out
// of service it repeats the report regularly. Brokers that did not answer get it again, because
// they would take these replicas to be in sync.
func (o *Outages) run(ctx context.Context, brokers func() []raft.NodeID, peers *peer.Peers) {
	o.update(ctx, brokers, peers)
	timers.Every(ctx, outagesInterval, func() { o.update(ctx, brokers, peers) })
}

// update checks this broker's replicas, and sends a report to the brokers that need one.
func (o *Outages) update(ctx context.Context, brokers func() []raft.NodeID, peers *peer.Peers) {
	o.telling.Lock()
	defer o.telling.Unlock()
	mine := o.notLed()
	for _, id := range o.own() {
		mine[id] = outOfService
	}
	r, news := o.report(mine)
	all := news || len(mine) > 0 && time.Since(o.told) >= announceAll
	if all {
		o.told = time.Now()
	}
	var to []raft.NodeID
	for _, n := range brokers() {
		if n != o.node && (all || o.heard[n] != r.number+1) {
			to = append(to, n)
		}
	}
	for _, n := range o.send(ctx, to, peers, r) {
		o.heard[n] = r.number + 1
	}
}

// send sends this broker's report to others, records theirs from the responses, and returns the
// brokers that answered.
func (o *Outages) send(ctx context.Context, brokers []raft.NodeID, peers *peer.Peers, own outageReport) (answered []raft.NodeID) {
	peer.CallEach(ctx, peers, brokers, outagesService, own, func(node raft.NodeID, theirs outageReport, err error) {
		if err == nil {
			o.record(node, theirs)
			answered = append(answered, node)
		}
	})
	return answered
}

// serve records another broker's report and answers with this broker's.
func (o *Outages) serve(_ context.Context, from raft.NodeID, theirs outageReport) (outageReport, error) {
	o.record(from, theirs)
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.known[o.node], nil
}

const outagesService peer.Service[outageReport, outageReport] = peer.Outages

// Fields implements peer.Message.
func (r *outageReport) Fields(f *peer.Fields) {
	peer.Fixed64(f, &r.incarnation)
	peer.Fixed64(f, &r.number)
	groupFields(f, &r.out)
}
