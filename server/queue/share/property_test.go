package share

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestRandomOperations runs random operations on a Leader and on the model, and compares them.
// The broker's index chooses the records (Chooser).
// Requests, policies, clocks and failures are random. The log has gaps, markers, keys and delays.
// The name of a failed test contains its seed.
func TestRandomOperations(t *testing.T) {
	seeds := 600
	if testing.Short() {
		seeds = 20
	}
	var total tally
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			w := newWorld(t, rand.New(rand.NewPCG(uint64(seed), 1)))
			w.run(1000)
			total.add(w.tally)
		})
	}
	t.Logf("%+v", total)
	// Each of these events must have happened, or the test proves nothing about it.
	for name, n := range map[string]int{
		"deliveries": total.deliveries, "redeliveries": total.redeliveries, "acknowledged": total.acknowledged,
		"refused": total.refused, "failovers": total.failovers, "lost changes": total.lost, "given up": total.archiving,
		"isolated": total.isolated, "held back": total.blocked, "delayed": total.delayed, "gaps": total.gaps,
		"superseded": total.superseded, "together": total.together, "old receipts": total.old, "late": total.late,
	} {
		if n < seeds/2 {
			t.Errorf("%s: only %d in %d runs", name, n, seeds)
		}
	}
}

func FuzzOperations(f *testing.F) {
	f.Add(uint64(1), uint16(50))
	f.Add(uint64(14268), uint16(80)) // after a failover, the index knows a part of a batch
	f.Fuzz(func(t *testing.T, seed uint64, steps uint16) {
		newWorld(t, rand.New(rand.NewPCG(seed, 2))).run(min(int(steps), 3000))
	})
}

// tally counts events.
type tally struct {
	deliveries, redeliveries, acknowledged, refused, failovers, lost, archiving, isolated, blocked, delayed, gaps, superseded int

	together  int // records that were delivered with the one before of their key
	old, late int // uses of receipts
}

func (t *tally) add(o tally) {
	t.deliveries += o.deliveries
	t.redeliveries += o.redeliveries
	t.acknowledged += o.acknowledged
	t.refused += o.refused
	t.failovers += o.failovers
	t.lost += o.lost
	t.archiving += o.archiving
	t.isolated += o.isolated
	t.blocked += o.blocked
	t.delayed += o.delayed
	t.gaps += o.gaps
	t.superseded += o.superseded
	t.together += o.together
	t.old += o.old
	t.late += o.late
}

func (w *world) run(steps int) {
	for step := range steps {
		op, n := operations[0], w.IntN(operationWeights)
		for _, op = range operations {
			if n -= op.weight; n < 0 {
				break
			}
		}
		w.doing = fmt.Sprintf("step %d, %s", step, op.name)
		op.do(w)
		w.check()
	}
}

var operations = []struct {
	name   string
	weight int
	do     func(*world)
}{
	{"produce", 14, (*world).produce},
	{"acquire", 26, (*world).acquire},
	{"acknowledge", 20, (*world).acknowledge},
	{"receipt", 6, (*world).useReceipt},
	{"commit", 18, (*world).commit},
	{"clock", 12, (*world).clock},
	{"tick", 6, (*world).tick},
	{"release member", 2, (*world).releaseMember},
	{"dead letters", 6, (*world).deadLetters},
	{"compact", 3, (*world).compact},
	{"expire", 1, (*world).expire},
	{"log start", 2, (*world).moveLogStart},
	{"reset", 1, (*world).reset},
	{"failover", 2, (*world).failover},
	{"snapshot", 2, (*world).takeSnapshot},
	{"restart", 1, (*world).restart},
	{"policy", 2, (*world).changePolicy},
	{"whole", 1, (*world).proposeWhole},
}

const operationWeights = 125

func (w *world) acknowledge() {
	args := AcknowledgeArgs{Member: w.members[w.IntN(len(w.members))], Now: w.now, Policy: w.policy}
	if w.one(3) {
		args.DelayMs = int64(w.IntN(100))
	}
	if w.one(4) {
		args.LockMs = int64(w.IntN(500))
	}
	next := w.model.start - 2
	for range 1 + w.IntN(3) {
		ack, ok := w.held(args.Member, next)
		if !ok && !w.one(20) {
			break
		}
		if !ok || w.one(50) { // any range, even one without records
			first := next + Offset(w.IntN(len(w.model.recs)+3))
			ack = Ack{First: first, Last: first + Offset(w.IntN(5)-1)}
		}
		ack.Types = w.types(ack)
		if w.one(3) && w.model.tracked(ack.First) {
			ack.Delivery = w.model.at(ack.First).count
		}
		args.Acks = append(args.Acks, ack)
		next = ack.Last + 1
	}
	if w.one(50) {
		w.Shuffle(len(args.Acks), func(i, j int) { args.Acks[i], args.Acks[j] = args.Acks[j], args.Acks[i] })
	}
	acquired := w.model.counts().Acquired
	wantErr := w.model.acknowledge(args, w.leader.p.past)
	c, err := w.leader.Acknowledge(args)
	if (err == nil) != (wantErr == nil) || !errors.Is(err, wantErr) {
		w.failf("error %v, want %v for %+v", err, wantErr, args)
	}
	if err != nil {
		w.refused++
		if !c.Empty() {
			w.failf("an error and a change: %+v", c)
		}
	}
	w.acknowledged += int(acquired - w.model.counts().Acquired)
	w.propose(c)
}

// held returns a range that a member holds, at or after an offset.
func (w *world) held(member string, from Offset) (Ack, bool) {
	for o := max(from, w.model.start); o < w.model.end(); o++ {
		if r := w.model.at(o); r.state != Acquired || r.member != member || r.until <= w.now && !w.one(30) || w.one(8) {
			continue
		}
		last := o
		for last+1 < w.model.end() && w.model.at(last+1).state == Acquired && w.model.at(last+1).member == member && !w.one(10) {
			last++
		}
		return Ack{First: o, Last: last}, true
	}
	return Ack{}, false
}

func (w *world) types(ack Ack) []AckType {
	pick := func() AckType {
		if w.one(300) {
			return Return + 1
		}
		return []AckType{Gap, Accept, Accept, Accept, Release, Release, Return, Reject, Renew}[w.IntN(9)]
	}
	types := []AckType{pick()}
	if w.one(2) {
		for o := ack.First; o < ack.Last; o++ {
			if types = append(types, types[len(types)-1]); w.one(2) {
				types[len(types)-1] = pick()
			}
		}
	}
	if w.one(100) {
		types = append(types, Accept)
	}
	return types
}

// useReceipt accepts, releases or renews a record with a receipt of any of its deliveries. Only the
// latest receipt may change the record's state.
func (w *world) useReceipt() {
	w.receipts = slices.DeleteFunc(w.receipts, func(r receipt) bool { return !w.model.tracked(r.offset) && !w.one(10) })
	if len(w.receipts) == 0 {
		return
	}
	i := w.IntN(len(w.receipts))
	used := w.receipts[i]
	if used.of.number > w.durable || used.of.returned {
		return // the member has not got it
	}
	if w.one(2) {
		w.receipts = slices.Delete(w.receipts, i, i+1)
	}
	kind := []AckType{Accept, Accept, Accept, Release, Renew}[w.IntN(5)]
	args := AcknowledgeArgs{
		Member: used.member, Now: w.now, Policy: w.policy,
		Acks: []Ack{{First: used.offset, Last: used.offset, Types: []AckType{kind}, Delivery: used.count}},
	}
	before := rec{state: Acknowledged}
	if w.model.tracked(used.offset) {
		before = *w.model.at(used.offset)
	}
	wantErr := w.model.acknowledge(args, w.leader.p.past)
	c, err := w.leader.Acknowledge(args)
	if !errors.Is(err, wantErr) {
		w.failf("error %v, want %v for %+v", err, wantErr, args)
	}
	latest := before.undecided() && before.last == used.of
	switch {
	case !latest && !c.Empty():
		w.failf("the receipt %+v of an earlier delivery has changed %+v: %+v", used, before, c)
	case before.state == Available && before.spent:
		if !c.Empty() {
			w.failf("the spent receipt %+v has changed %+v: %+v", used, before, c)
		}
	case latest && kind == Accept && !w.policy.Ordered && used.offset >= w.leader.p.past.repeatedBelow && err != nil:
		w.failf("the receipt %+v of the latest delivery cannot accept %+v: %v", used, before, err)
	}
	if before.undecided() && !latest {
		w.old++
	} else if latest && before.state == Available && err == nil {
		w.late++
	}
	w.propose(c)
}

func (w *world) clock() {
	switch w.IntN(12) {
	case 0:
		w.now -= int64(w.IntN(1000))
	case 1:
		w.now += int64(w.IntN(5000))
	default:
		w.now += int64(w.IntN(60))
	}
	w.latest = max(w.latest, w.now)
}

func (w *world) tick() {
	w.model.tick(w.now, w.policy)
	w.propose(w.leader.Tick(w.now, w.policy))
	if next := w.leader.NextDeadline(); next != 0 && next <= w.now {
		w.failf("a deadline of %d after a tick at %d", next, w.now)
	}
}

func (w *world) releaseMember() {
	member := w.members[w.IntN(len(w.members))]
	w.model.releaseMember(member, w.policy)
	w.propose(w.leader.ReleaseMember(member, w.policy))
}

func (w *world) deadLetters() {
	runs := w.leader.Archiving(1 + w.IntN(20))
	for _, r := range runs {
		w.archiving += int(r.Len())
	}
	if w.one(5) { // too late, and for records that were not asked for
		first := w.model.start + Offset(w.IntN(len(w.model.recs)+1)) - 1
		runs = append(runs, Run{First: first, Last: first + Offset(w.IntN(5))})
	}
	w.model.deadLettersWritten(runs)
	w.propose(w.leader.DeadLettersWritten(runs))
}

func (w *world) expire() {
	to := w.model.start + Offset(w.IntN(int(w.logEnd-w.model.start)+1))
	var exempt []Record
	for _, b := range w.batches {
		for _, r := range b.Records {
			if r.DeliverAt > 0 && r.Offset >= w.model.start && w.one(2) {
				exempt = append(exempt, r)
			}
		}
	}
	w.model.expireBelow(to, w.policy, exempt...)
	w.propose(w.leader.ExpireBelow(to, w.policy, exempt...))
}

// moveLogStart moves the log start offset. Replicas learn it from a separate entry or from the
// Leader's Change.
func (w *world) moveLogStart() {
	to := w.logStart + Offset(w.IntN(int(w.logEnd-w.logStart)+1))
	w.logStart = to
	w.batches = slices.DeleteFunc(w.batches, func(b Batch) bool { return b.Last < to })
	c := w.leader.AdvanceStart(to)
	w.model.advanceStart(to)
	if w.one(2) {
		w.propose(c)
		return
	}
	w.chooser.Follow(c, w.now)
	w.appliedLogStart = to
	w.replicated.AdvanceStart(to)
	w.committed.advanceStart(to)
	for _, p := range w.pending {
		p.after.advanceStart(to)
	}
	w.since = append(w.since, committedEntry{logStart: to})
}

func (w *world) reset() {
	if !w.one(5) {
		return
	}
	to := w.logStart + Offset(w.IntN(int(w.logEnd-w.logStart)+1))
	w.model.setStart(to)
	w.receipts = nil // the counts begin anew
	w.replicate(setStart(w.leader, to))
	w.newChooser()
}

// check compares the Leader and the replica with the model.
func (w *world) check() {
	if d := w.model.difference(w.leader.p); d != "" {
		w.failf("the leader: %s", d)
	}
	if d := w.committed.difference(w.replicated); d != "" {
		w.failf("replicated: %s", d)
	}
	for _, p := range []*Partition{w.leader.p, w.replicated} {
		if err := p.verify(); err != nil {
			w.failf("%v", err)
		}
	}
	if len(w.pending) == 0 && !bytes.Equal(w.leader.p.AppendTo(nil), w.replicated.AppendTo(nil)) {
		w.failf("replicas have not converged")
	}
	c := w.leader.Counts()
	if undecided := c.Available + c.Delayed + c.Acquired + c.Archiving + c.Decided; undecided != int64(
		w.leader.End()-w.leader.Start(),
	) {
		w.failf("the counts %+v are not those of a window of %d", c, w.leader.End()-w.leader.Start())
	}
	w.delayed += int(min(c.Delayed, 1))
	if got, want := w.leader.NextDeadline(), w.model.nextDeadline(); got != want {
		w.failf("NextDeadline is %d, want %d", got, want)
	}
	var archiving []Offset
	for _, r := range w.leader.Archiving(7) {
		for o := r.First; o <= r.Last; o++ {
			archiving = append(archiving, o)
		}
	}
	if want := w.model.archiving(7); !slices.Equal(archiving, want) {
		w.failf("Archiving is %v, want %v", archiving, want)
	}
}
