package log

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"balsa/log/batch"
	"balsa/log/journal"
	"balsa/log/vfs"
)

var crashTracesFlag = flag.Int("crash.traces", 4, "how many random traces the crash tests run, without -short")

func crashTraces() int {
	if testing.Short() {
		return 1
	}
	return *crashTracesFlag
}

// TestCrash runs random operations, cuts the power before each change of the disk, and opens the
// log as the crash left it. All durable entries must be there, byte for byte, and no others than
// were written, and the log must work. Every other time the power is cut again during the recovery.
func TestCrash(t *testing.T) {
	points := 0
	for seed := range uint64(crashTraces()) {
		for _, journaled := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d,journal=%v", seed, journaled), func(t *testing.T) {
				r := newCrashRun(t, seed, journaled)
				for range 50 {
					r.step()
					r.examine()
				}
				points += r.points
			})
		}
	}
	if points < 200*crashTraces() {
		t.Errorf("only %d crashes: the test proves nothing", points)
	}
	t.Logf("%d crashes", points)
}

// TestKillThenCrash kills the process, which leaves unsynced data in the page cache, opens the log
// again, and then cuts the power. Raft relies on the entries that the log shows after it was
// opened, so they must be durable by then.
func TestKillThenCrash(t *testing.T) {
	for seed := range uint64(60) {
		rnd := rand.New(rand.NewPCG(seed, 3))
		fs, m := newMem(t), newModel()
		l, _ := open(t, fs, Config{SegmentBytes: 5000})
		for range 1 + rnd.IntN(8) {
			batches := randomBatches(rnd, 5, 600)
			for _, b := range batches {
				m.append(b, 1)
			}
			if err := l.Append(batches, sameEpoch(batches, 1), flushOf(rnd)); err != nil {
				t.Fatal(err)
			}
		}
		second, _ := open(t, fs, Config{SegmentBytes: 5000})
		checkState(t, second, m)
		third, _ := open(t, fs.Crash(seed), Config{SegmentBytes: 5000})
		checkState(t, third, m)
		checkEntries(t, third, m)
	}
}

// TestKillAnywhere kills the process before any operation, which leaves changes in the caches that
// are not durable. The next Open must make durable what it shows: a power cut right after it
// changes nothing.
func TestKillAnywhere(t *testing.T) {
	seeds := uint64(400)
	if testing.Short() {
		seeds = 100
	}
	var kills uint64
	for seed := range seeds {
		r := newCrashRun(t, seed, seed%4 > 1)
		r.left = int(seed*7) % 97 // varied, so that runs of each kind are killed at different places
		for range 40 {
			if r.step(); r.killed != nil {
				break
			}
		}
		r.close()
		if r.killed == nil {
			continue
		}
		kills++
		l, saved, done, err := r.open(r.killed.mem)
		if err != nil {
			t.Fatalf("seed %d, after the kill: %v", seed, err)
		}
		found, err := matching(r.killed.possible, l, saved)
		if err != nil {
			t.Fatalf("seed %d, after the kill: %v", seed, err)
		}
		for cut := range uint64(6) {
			l, again, done, err := r.open(r.killed.mem.Crash(seed<<8 + cut))
			if err != nil {
				t.Fatalf("seed %d, after the power cut: %v", seed, err)
			}
			if again.Index != saved.Index {
				t.Fatalf("seed %d: checkpoint %d became %d", seed, saved.Index, again.Index)
			}
			checkState(t, l, found)
			checkEntries(t, l, found)
			done()
		}
		done()
	}
	if kills < seeds/2 {
		t.Errorf("only %d kills", kills)
	}
}

// crashRun is a modelRun that cuts the power, or kills the process, before changes of the disk, and
// examines what that leaves.
type crashRun struct {
	modelRun
	mem       *vfs.Mem
	journaled bool // the log uses a journal
	close     func()

	mu     sync.Mutex // the journal changes the disk too
	seed   uint64
	points int
	cuts   []powerCut // that were not examined yet
	// left is the number of operations until the process is killed; 0 for power cuts before each of
	// them. killed is the disk then.
	left   int
	killed *powerCut

	// The states that a crash may leave now. Any prefix of one of them with all entries up to its
	// floor is right.
	possible []outcome
}

// powerCut is a disk after a power cut, or a kill.
type powerCut struct {
	mem      *vfs.Mem
	seed     uint64
	possible []outcome
}

func newCrashRun(t *testing.T, seed uint64, journaled bool) *crashRun {
	t.Helper()
	rnd := rand.New(rand.NewPCG(seed, 2))
	r := &crashRun{mem: newMem(t), seed: seed << 32, journaled: journaled}
	r.modelRun = modelRun{t: t, rnd: rnd, m: newModel()}
	r.config = Config{
		SegmentBytes: int64(2000 + rnd.IntN(20_000)), IndexIntervalBytes: 100 + rnd.IntN(2000),
		FlushEveryAppend: seed%2 == 0,
	}
	r.fs = vfs.Injected(r.mem, vfs.Call(r.crash, vfs.Changes()...))
	r.possible = []outcome{{m: r.m, saved: []Checkpoint{{}}}}
	var err error
	r.l, _, r.close, err = r.open(r.fs)
	r.must(err)
	t.Cleanup(func() { r.close() })
	return r
}

// open opens the log after its journal. done closes the journal.
func (r *crashRun) open(fs vfs.FS) (l *Log, saved Checkpoint, done func(), err error) {
	options := Options{FS: fs, Config: r.config}
	done = func() {}
	if r.journaled {
		// The files are small, so that they are used several times.
		options.Journal, err = journal.Open(journal.Config{FS: fs, Root: "data", FileBytes: 16 << 10, Files: 3, LeastLogs: 1})
		if err != nil {
			return nil, Checkpoint{}, done, err
		}
		done = func() { _ = options.Journal.Close() }
	}
	l, saved, err = Open(testDir, options)
	return l, saved, done, err
}

// now sets the states that a crash during the next operation may leave.
func (r *crashRun) now(outcomes ...outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.possible = outcomes
}

func (r *crashRun) current() outcome {
	return outcome{m: r.m.clone(), floor: r.l.DurableIndex(), saved: []Checkpoint{r.saved}}
}

func (r *crashRun) step() {
	r.t.Helper()
	o := r.current()
	switch n := r.rnd.IntN(100); {
	case n < 55:
		r.appendWide(o)
	case n < 65:
		r.truncateAt(o)
	case n < 75:
		low, high := max(r.saved.Index, r.m.first-1), r.l.DurableIndex()
		if low > high {
			return
		}
		c := Checkpoint{Index: low + Index(r.rnd.IntN(int(high-low)+1)), State: randomBytes(r.rnd, 1+r.rnd.IntN(50))}
		o.saved = append(o.saved, c)
		r.now(o)
		r.must(r.l.SaveCheckpoint(c))
		r.saved = c
	case n < 82:
		r.now(o)
		r.trim()
	case n < 85:
		i, off := Index(1+r.rnd.IntN(1000)), Offset(r.rnd.IntN(1000))
		fresh := &model{first: i, base: off, next: off, prev: r.m.epoch() + 1}
		c := Checkpoint{Index: i - 1, State: []byte("reset")}
		r.now(o, outcome{m: fresh, floor: i - 1, saved: []Checkpoint{c}})
		r.must(r.l.Reset(i, off, fresh.prev, c.State))
		r.m, r.saved = fresh.clone(), c
	case n < 89:
		r.now(o)
		r.must(r.l.Sync())
	case n < 92:
		r.now(o)
		r.rest()
	default:
		r.now(o)
		r.must(r.l.Close())
		r.now(r.durable(o))
		r.close()
		l, _, done, err := r.open(r.fs)
		r.must(err)
		r.mu.Lock()
		r.l, r.close = l, done
		r.mu.Unlock()
	}
	r.now(r.current())
}

// durable returns o with all its entries durable.
func (r *crashRun) durable(o outcome) outcome {
	o.floor = o.m.nextIndex() - 1
	return o
}

func (r *crashRun) appendWide(o outcome) {
	if r.rnd.IntN(8) == 0 {
		r.epoch += Epoch(1 + r.rnd.IntN(3))
	}
	r.epoch = max(r.epoch, r.m.epoch())
	most, size := 12, 1500
	if r.journaled && r.rnd.IntN(3) > 0 {
		most, size = 5, 300 // small enough for the journal
	}
	batches := withGaps(r.rnd, randomBatches(r.rnd, most, size))
	for _, b := range batches {
		r.m.append(b, r.epoch)
	}
	o.m = r.m.clone()
	r.now(o)
	r.must(r.l.Append(batches, sameEpoch(batches, r.epoch), FlushAsConfigured))
}

func (r *crashRun) truncateAt(o outcome) {
	low := max(r.saved.Index+1, r.m.first)
	i := r.m.boundary(low + Index(r.rnd.IntN(int(r.m.nextIndex()-low)+1)))
	o.floor, o.cut = min(o.floor, i-1), i
	r.now(o)
	r.must(r.l.TruncateSuffix(i))
	r.m.truncate(i)
}

// crash copies the disk as a power cut at this moment leaves it, or a kill.
func (r *crashRun) crash() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.killed != nil {
		return
	}
	if r.l != nil && len(r.possible) == 1 {
		// Entries that became durable during the operation must be there too. A truncation has two
		// possible states and only lowers the floor.
		o := &r.possible[0]
		durable := min(r.l.DurableIndex(), o.m.nextIndex()-1)
		if o.cut > 0 {
			durable = min(durable, o.cut-1)
		}
		o.floor = max(o.floor, durable)
	}
	if r.left > 0 {
		if r.left--; r.left == 0 {
			r.killed = &powerCut{r.mem.Kill(), r.seed, slices.Clone(r.possible)}
		}
		return
	}
	for range 3 {
		r.points++
		r.seed++
		r.cuts = append(r.cuts, powerCut{r.mem.Crash(r.seed), r.seed, slices.Clone(r.possible)})
	}
}

// examine checks what the power cuts left.
func (r *crashRun) examine() {
	r.mu.Lock()
	cuts := r.cuts
	r.cuts = nil
	r.mu.Unlock()
	for _, c := range cuts {
		if c.seed%2 == 0 {
			c.mem = r.crashAgain(c)
		}
		r.inspect(c)
	}
}

// crashAgain returns the disk after a second power cut, while the log is opened.
func (r *crashRun) crashAgain(c powerCut) *vfs.Mem {
	var second *vfs.Mem
	fault := vfs.Injected(c.mem, vfs.Call(func() { second = c.mem.Crash(c.seed) }, vfs.Changes()...).Nth(int(c.seed/2)%11+1))
	_, _, done, err := r.open(fault)
	if err != nil {
		r.t.Fatalf("crash %d: %v", c.seed, err)
	}
	done()
	if second == nil {
		return c.mem
	}
	return second
}

// inspect checks that the disk has one of the possible states, and that the log works.
func (r *crashRun) inspect(c powerCut) {
	r.t.Helper()
	l, saved, done, err := r.open(c.mem)
	if err != nil {
		r.t.Fatalf("crash %d: %v", c.seed, err)
	}
	defer done()
	found, err := matching(c.possible, l, saved)
	if err != nil {
		r.t.Fatalf("crash %d: %v", c.seed, err)
	}
	checkState(r.t, l, found)
	checkEntries(r.t, l, found)
	r.use(l, found, c)
}

// use checks that a recovered log works.
func (r *crashRun) use(l *Log, m *model, c powerCut) {
	r.t.Helper()
	epoch := m.epoch() + 1
	batches := []batch.Batch{batch.Build([][]byte{[]byte("after the crash")}, 5), batch.Internal(batch.KindNoop, nil)}
	for _, b := range batches {
		m.append(b, epoch)
	}
	r.must(l.Append(batches, sameEpoch(batches, epoch), FlushNow))
	again, _, done, err := r.open(c.mem.Crash(c.seed + 1))
	if err != nil {
		r.t.Fatalf("crash %d, second life: %v", c.seed, err)
	}
	defer done()
	checkState(r.t, again, m)
	checkEntries(r.t, again, m)
}
