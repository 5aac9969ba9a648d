package share

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// world has a partition's log, a replica and the leader's host.
type world struct {
	testing.TB
	*rand.Rand
	tally
	now     int64
	latest  int64 // the highest value that now has had
	policy  Policy
	members []string
	doing   string

	batches          []Batch // the whole log; Records is nil only with Skip
	logStart, logEnd Offset
	keys             map[Offset]uint64

	leader     *Leader
	chooser    Chooser
	model      *model // of leader
	replicated *Partition
	committed  *model
	pending    []pending

	receipts []receipt // of deliveries, also of older ones
	durable  int       // the last handover that is committed

	appliedLogStart Offset // the log start offset that replicas know

	snapshot []byte
	since    []committedEntry // entries after the snapshot
}

// pending is an entry that is not committed yet: a Change, or the leader's whole Partition.
type pending struct {
	encoded   []byte
	whole     bool
	after     *model
	handovers int // up to the entry
}

// receipt is what a member keeps of a record that it received.
type receipt struct {
	member string
	offset Offset
	count  int16
	of     *handover
}

// committedEntry is a Change, a whole Partition, or a move of the log start offset. Replicas know
// logStart before they apply the entry.
type committedEntry struct {
	encoded  []byte
	whole    bool
	logStart Offset
}

func (entry committedEntry) apply(p *Partition) {
	if entry.encoded == nil {
		p.AdvanceStart(entry.logStart)
		return
	}
	if entry.whole {
		whole, rest, err := Decode(entry.encoded)
		if err != nil || len(rest) > 0 {
			panic(fmt.Sprint(err, rest))
		}
		*p = *whole
		p.AdvanceStart(entry.logStart)
		return
	}
	c, err := DecodeChange(entry.encoded)
	if err != nil {
		panic(err)
	}
	p.Apply(c)
	if c.Reset {
		p.AdvanceStart(entry.logStart)
	}
}

func newWorld(t testing.TB, random *rand.Rand) *world {
	start := Offset(random.IntN(3) * 100)
	w := &world{
		TB: t, Rand: random, now: 1_000_000, latest: 1_000_000, members: []string{"a", "b", "detached-c"}, keys: map[Offset]uint64{},
		logStart: start, logEnd: start, replicated: New(start), committed: &model{start: start, handovers: new(int)},
	}
	w.model = w.committed.clone()
	w.leader, w.snapshot = NewLeader(w.replicated), w.replicated.AppendTo(nil)
	w.changePolicy()
	w.policy.Ordered = w.IntN(2) == 0
	w.newChooser()
	return w
}

func (w *world) newChooser() { w.chooser = NewChooser(w.leader, w.policy.Ordered) }

func (w *world) one(in int) bool { return w.IntN(in) == 0 }

func (w *world) failf(format string, args ...any) {
	w.Helper()
	w.Fatalf("%s: %s\nmodel %+v\nruns %+v", w.doing, fmt.Sprintf(format, args...), w.model, slices.Collect(w.leader.p.Runs(0)))
}

func (w *world) changePolicy() {
	pick := func(values ...int) int { return values[w.IntN(len(values))] }
	toggle := w.one(8)
	ordered := w.policy.Ordered != toggle
	w.policy = Policy{
		LockMs: int64(pick(1, 50, 1000)), DeliveryLimit: int16(pick(0, 1, 2, 3, 5, 6, 10)),
		MaxLocks: pick(3, 20, 100), DeadLetters: w.one(2), Renew: !w.one(4), Ordered: ordered,
	}
	if toggle {
		w.newChooser()
	}
}

// produce appends batches to the log, with gaps like those that compaction and transactions leave.
func (w *world) produce() {
	if w.logEnd-w.model.end() > 60 {
		return
	}
	for range 1 + w.IntN(3) {
		if w.one(10) {
			w.logEnd += Offset(1 + w.IntN(3))
		}
		b := Batch{First: w.logEnd, Last: w.logEnd + Offset(w.IntN(12)), Skip: w.one(8), Records: []Record{}}
		for o := b.First; o <= b.Last && !b.Skip; o++ {
			if w.one(10) {
				continue
			}
			r := Record{Offset: o}
			if !w.one(3) {
				r.Key = uint64(1 + w.IntN(5))
			}
			if w.one(12) {
				r.DeliverAt = w.now + int64(w.IntN(200)) - 50
			}
			w.keys[o] = r.Key
			b.Records = append(b.Records, r)
		}
		w.batches = append(w.batches, b)
		w.logEnd = b.Last + 1
	}
}

// read returns the log, as a host reads it.
func (w *world) read() []Batch {
	plog := withoutGaps(w.batches, w.logEnd)
	special := func(r Record) bool { return r.DeliverAt > 0 || w.policy.Ordered && r.Key != 0 }
	for i, b := range plog {
		if len(b.Records) == int(b.Last-b.First)+1 && !slices.ContainsFunc(b.Records, special) && w.one(2) {
			plog[i].Records = nil // as if the host had not decoded the batch
		}
	}
	return plog
}

// records returns the records that the log still has.
func (w *world) records() map[Offset]Record {
	records := map[Offset]Record{}
	for _, b := range w.batches {
		for _, r := range b.Records {
			records[r.Offset] = r
		}
	}
	return records
}

// propose tells the index of a Change, and adds it to the pending entries.
func (w *world) propose(c Change) {
	w.chooser.Follow(c, w.now)
	w.replicate(c)
}

func (w *world) replicate(c Change) {
	if c.Empty() {
		return
	}
	encoded := c.AppendTo(nil)
	decoded, err := DecodeChange(encoded)
	if err != nil || fmt.Sprint(decoded) != fmt.Sprint(c) {
		w.failf("%+v comes back as %+v, %v", c, decoded, err)
	}
	if n := len(w.pending); n > 0 && !w.pending[n-1].whole && w.one(3) { // combined with the previous Change
		before, err := DecodeChange(w.pending[n-1].encoded)
		both, ok := before.Then(c)
		if err != nil || ok != (!before.Reset && !c.Reset) {
			w.failf("%+v and then %+v: %v, %v", before, c, ok, err)
		}
		if ok {
			w.pending, encoded = w.pending[:n-1], both.AppendTo(nil)
		}
	}
	w.pending = append(w.pending, pending{encoded: encoded, after: w.model.clone(), handovers: *w.model.handovers})
}

// proposeWhole adds the leader's whole Partition to the pending entries.
func (w *world) proposeWhole() {
	p := w.leader.Partition()
	encoded := p.AppendTo(nil)
	if p.Size() > len(encoded) {
		w.failf("%d bytes are said to be at least %d", len(encoded), p.Size())
	}
	w.pending = append(w.pending, pending{encoded: encoded, whole: true, after: w.model.clone(), handovers: *w.model.handovers})
}

// commit applies some of the pending entries.
func (w *world) commit() {
	n := len(w.pending)
	if w.one(2) {
		n = w.IntN(n + 1)
	}
	for _, p := range w.pending[:n] {
		entry := committedEntry{encoded: p.encoded, whole: p.whole, logStart: w.appliedLogStart}
		before := w.replicated.AppendTo(nil)
		entry.apply(w.replicated)
		if p.whole && !bytes.Equal(w.replicated.AppendTo(nil), before) {
			w.failf("what the leader knew is not what the changes before it made")
		}
		w.committed, w.durable = p.after, p.handovers
		w.since = append(w.since, entry)
	}
	w.pending = w.pending[n:]
}

// compact removes a batch from the log, or some records of a batch.
func (w *world) compact() {
	if len(w.batches) == 0 {
		return
	}
	i := w.IntN(len(w.batches))
	if w.one(3) {
		w.batches = slices.Delete(w.batches, i, i+1)
		return
	}
	b := &w.batches[i]
	b.Records = slices.DeleteFunc(slices.Clone(b.Records), func(Record) bool { return w.one(3) })
}

// failover replaces the Leader. Pending entries are lost.
func (w *world) failover() {
	w.commit()
	w.failovers++
	w.lost += len(w.pending)
	w.pending = nil
	w.receipts = slices.DeleteFunc(w.receipts, func(r receipt) bool { return r.of.number > w.durable })
	w.model = w.committed.clone()
	w.model.forgetOverdue()
	w.leader = NewLeader(w.replicated)
	w.newChooser()
}

func (w *world) takeSnapshot() {
	w.snapshot, w.since = w.replicated.Clone().AppendTo([]byte("before")), nil
	w.snapshot = w.snapshot[len("before"):]
}

// restart restores a replica from its snapshot and the entries after it. A compacted log has the
// last whole Partition and the entries after it; earlier entries may be missing.
func (w *world) restart() {
	p, rest, err := Decode(append(slices.Clip(w.snapshot), "rest"...))
	if err != nil || string(rest) != "rest" {
		w.failf("restore: %v, %q", err, rest)
	}
	superseded := 0
	for i, entry := range w.since {
		if entry.whole {
			superseded = i
		}
	}
	for i, entry := range w.since {
		if i >= superseded || w.one(3) {
			entry.apply(p)
		}
	}
	w.superseded += min(superseded, 1)
	if !bytes.Equal(p.AppendTo(nil), w.replicated.AppendTo(nil)) {
		w.failf("restored %v, was %v", slices.Collect(p.Runs(0)), slices.Collect(w.replicated.Runs(0)))
	}
	w.replicated = p
}
