package log

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/log/vfs"
)

// fileSizes returns the sizes of the segment files, that of the active one last.
func fileSizes(t *testing.T, fs vfs.FS) []int64 {
	t.Helper()
	var sizes []int64
	for _, name := range files(t, fs, dataSuffix) {
		b, err := fs.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		sizes = append(sizes, int64(len(b)))
	}
	return sizes
}

// inFile returns the size of the active segment's file.
func (r *faultRun) inFile() int64 {
	r.t.Helper()
	sizes := fileSizes(r.t, r.mem)
	return sizes[len(sizes)-1]
}

// TestSmallAppendsOverwriteZeros counts the writes of appends of one record: one each, which seldom
// makes the file longer. The zeros stay in proportion to the data, and no method of the log counts
// them.
func TestSmallAppendsOverwriteZeros(t *testing.T) {
	r := newFaultRun(t, Config{FlushEveryAppend: true})
	r.mustAppend("a fresh topic", "with", "three records")
	if r.inFile() != blockSize {
		t.Errorf("three records take %d bytes", r.inFile())
	}
	const appends = 1000
	grown, size, before := 0, r.inFile(), r.l.Size()
	r.fs.Reset(isData)
	for range appends {
		r.mustAppend(strings.Repeat("x", 1000))
		if now := r.inFile(); now != size {
			grown, size = grown+1, now
		}
	}
	data, got := r.l.Size()-before, r.fs.Count(vfs.OpWrite)
	if got.Ops != appends || got.Bytes > 3*data+blockSize {
		t.Errorf("%d writes of %d bytes for %d appends of %d", got.Ops, got.Bytes, appends, data)
	}
	if grown > 12 {
		t.Errorf("%d appends of %d made the file longer", grown, appends)
	}
	if spare := r.inFile() - r.l.Size(); spare <= 0 || spare > maxPreallocated {
		t.Errorf("%d bytes behind the data", spare)
	}
	check(t, r.l, r.m)
}

// Large appends preallocate nothing, even if small ones come in between.
func TestLargeAppendsPreallocateNothing(t *testing.T) {
	r := newFaultRun(t, Config{})
	r.fs.Reset(isData)
	small := int64(0)
	for range 100 {
		r.mustAppend(strings.Repeat("x", 100_000))
		before := r.l.Size()
		r.mustAppend("small")
		small += r.l.Size() - before
	}
	if got := r.fs.Count(vfs.OpWrite).Bytes - r.l.Size(); got > 2*small+100*blockSize {
		t.Errorf("%d bytes of zeros for %d bytes of small appends", got, small)
	}
}

// TestSealedSegmentEndsWithItsData rolls logs in every state of preallocation, and cuts the power.
func TestSealedSegmentEndsWithItsData(t *testing.T) {
	for name, prepare := range map[string]func(*faultRun){
		"with zeros": func(*faultRun) {},
		"after a rest": func(r *faultRun) {
			rest(r)
		},
		"closed and opened": func(r *faultRun) {
			r.must(r.l.Close())
			r.reopen()
		},
		"killed and opened": (*faultRun).reopen,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(30) {
				r := newFaultRun(t, Config{FlushEveryAppend: true})
				for range 9 {
					r.mustAppend(strings.Repeat("x", 1000))
				}
				prepare(r)
				size := r.l.Size()
				if rolled, err := r.l.RollDrained(r.l.NextOffset(), 1); !rolled || err != nil {
					t.Fatal(rolled, err)
				}
				after := r.mem.Crash(seed)
				if sizes := fileSizes(t, after); !slices.Equal(sizes, []int64{size, 0}) {
					t.Fatalf("files of %v bytes, want %d in the first", sizes, size)
				}
				l, _ := open(t, after, Config{})
				check(t, l, r.m)
			}
		})
	}
}

func (r *faultRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// rest makes the log idle.
func rest(r *faultRun) {
	r.t.Helper()
	r.must(r.l.Tick(at(0)))
	r.must(r.l.Tick(at(idleAfter.Milliseconds())))
}

func TestCloseCutsPreallocated(t *testing.T) {
	for seed := range uint64(30) {
		r := newFaultRun(t, Config{FlushEveryAppend: true})
		r.mustAppend("one")
		r.must(r.l.Close())
		if r.inFile() != r.l.Size() {
			t.Fatalf("the file has %d bytes, the log %d", r.inFile(), r.l.Size())
		}
		l, _ := open(t, r.mem.Crash(seed), Config{}) // closing need not make the truncation durable
		check(t, l, r.m)
		if l.Recovery().CutBytes != 0 {
			t.Errorf("%+v", l.Recovery())
		}
	}
}

// Preallocated zeros that a killed process left are no torn append. Opening the log takes no fsync,
// and reads nothing but them.
func TestPreallocatedAfterKill(t *testing.T) {
	r := newFaultRun(t, Config{FlushEveryAppend: true})
	for range 600 {
		r.mustAppend(strings.Repeat("x", 1000))
	}
	spare := r.inFile() - r.l.Size()
	r.fs.Reset(isData)
	l, _ := open(t, r.fs, Config{})
	if l.Recovery() != (Recovery{}) {
		t.Errorf("%+v", l.Recovery())
	}
	if got := r.fs.Count(vfs.OpRead); got.Bytes > spare+cursorBuffer || spare < maxPreallocated/4 { // and the header of the batch that began the epoch
		t.Errorf("%d bytes read, there are %d zeros", got.Bytes, spare)
	}
	if got := r.fs.Count(vfs.OpSync); got.Ops != 0 {
		t.Errorf("%d fsyncs", got.Ops)
	}
	check(t, l, r.m)
}

// TestIdleLogCutsPreallocated makes a log idle during a long fsync, and appends to it again.
func TestIdleLogCutsPreallocated(t *testing.T) {
	r := newFaultRun(t, Config{})
	for range 20 {
		r.mustAppend(strings.Repeat("x", 1000))
	}
	began, goOn, synced := make(chan struct{}), make(chan struct{}), make(chan error)
	r.fs.Inject(vfs.Call(func() { close(began); <-goOn }, vfs.OpSync).On("*" + dataSuffix))
	go func() { synced <- r.l.Sync() }()
	<-began
	r.must(r.l.Tick(at(0)))
	r.must(r.l.Tick(at(idleAfter.Milliseconds() - 1)))
	if r.inFile() < r.l.Size()+blockSize {
		t.Fatalf("%d bytes in the file, %d in the log: it has not rested yet", r.inFile(), r.l.Size())
	}
	r.must(r.l.Tick(at(idleAfter.Milliseconds())))
	if r.inFile() != r.l.Size() {
		t.Errorf("%d bytes in the file, %d in the log", r.inFile(), r.l.Size())
	}
	close(goOn)
	r.must(<-synced)
	r.fs.SetRule(nil)
	r.mustAppend("after the rest")
	if r.inFile() > r.l.Size()+blockSize {
		t.Errorf("%d bytes are preallocated for one record after a rest", r.inFile()-r.l.Size())
	}
	check(t, r.l, r.m)
}

// TestRestWaitsForAppend has a log found idle at the moment of an append.
func TestRestWaitsForAppend(t *testing.T) {
	r := newFaultRun(t, Config{})
	for range 20 {
		r.mustAppend(strings.Repeat("x", 1000))
	}
	r.must(r.l.Tick(at(0)))
	ticked := make(chan error, 1)
	r.fs.SetRule(func(op vfs.Op) vfs.Verdict {
		if op.Kind == vfs.OpWrite && isData(op) {
			go func() { ticked <- r.l.Tick(at(idleAfter.Milliseconds())) }()
			select {
			case err := <-ticked:
				t.Errorf("zeros were cut (%v) while an append wrote to it", err)
				ticked <- err
			case <-time.After(50 * time.Millisecond): // any time passes if the code is right
			}
		}
		return vfs.Verdict{}
	})
	r.mustAppend("over the zeros")
	r.must(<-ticked)
	check(t, r.l, r.m)
}

// TestFullDiskPreallocatesNothing fills a disk to the last byte that the data needs. Preallocation
// must not make an append fail, nor take space from other files. Some disks write a part of a write
// that does not fit.
func TestFullDiskPreallocatesNothing(t *testing.T) {
	for _, part := range []bool{false, true} {
		t.Run(fmt.Sprintf("part %v", part), func(t *testing.T) {
			r := newFaultRun(t, Config{FlushEveryAppend: true})
			r.mustAppend(strings.Repeat("x", 4000))
			clock := at(0)
			r.l.now = func() time.Time { return clock }
			r.l.preallocated.left = 0
			space := r.l.Size() + 1500
			r.fs.SetRule(func(op vfs.Op) (v vfs.Verdict) {
				if over := op.Off + int64(op.Bytes) - space; op.Kind == vfs.OpWrite && isData(op) && over > 0 {
					v.Err = vfs.ErrNoSpace
					if part {
						v.Written = max(0, op.Bytes-int(over))
					}
				}
				return v
			})
			r.fs.Reset(isData)
			for range 3 {
				r.mustAppend(strings.Repeat("y", 300))
				if r.inFile() != r.l.Size() {
					t.Errorf("the file has %d bytes, the log %d", r.inFile(), r.l.Size())
				}
			}
			if got := r.fs.Count(vfs.OpWrite); got.Ops != 4 {
				t.Errorf("%d writes for 3 appends: one should have tried to preallocate", got.Ops)
			}
			if err := r.append(strings.Repeat("z", 1000)); err == nil {
				t.Error("what has no space was appended")
			}
			check(t, r.l, r.m)
			r.fs.SetRule(nil)
			clock = clock.Add(idleAfter)
			r.mustAppend("there is space again")
			if r.inFile() == r.l.Size() {
				t.Error("nothing was preallocated")
			}
			r.reopen()
			check(t, r.l, r.m)
		})
	}
}

// A segment file must not be longer than the positions in it can express.
func TestPreallocatedStaysWithinSegment(t *testing.T) {
	l := &Log{now: time.Now, segments: []*segment{{}}, config: Config{SegmentBytes: maxSegmentBytes}.withDefaults()}
	l.preallocated.smallBytes = maxPreallocated
	if got := l.zerosBehind(maxSegmentBytes-3000, 1000); got != 2000 {
		t.Errorf("%d bytes are preallocated, 2000 are left", got)
	}
	l.preallocated.smallBytes = maxPreallocated
	if got := l.zerosBehind(maxSegmentBytes-500, 1000); got != 0 {
		t.Errorf("%d bytes are preallocated in a full segment", got)
	}
}

// TestTruncationCutsPreallocated removes entries, and with them the zeros behind.
func TestTruncationCutsPreallocated(t *testing.T) {
	r := newFaultRun(t, Config{})
	r.mustAppend("first")
	r.mustAppend("second")
	r.must(r.l.TruncateSuffix(2))
	r.m.truncate(2)
	if r.inFile() != r.l.Size() {
		t.Errorf("the file has %d bytes, the log %d", r.inFile(), r.l.Size())
	}
	batches := []batch.Batch{batch.Build([][]byte{[]byte("another second")}, 1)}
	r.m.append(batches[0], 2)
	r.must(r.l.Append(batches, sameEpoch(batches, 2), FlushNow))
	r.reopen()
	check(t, r.l, r.m)
}
