package journal

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
)

// The sizes are a 64th of the real ones.
const (
	fleetFileBytes = defaultFileBytes / 64
	fleetLogBytes  = 128 << 10 / 64 // so that the window has room for 1,000 logs
	fleetMostFiles = 64
	fleetRecord    = 500
)

// fleet is a journal with many logs, in a synctest bubble. The logs have no files.
type fleet struct {
	t       *testing.T
	mem     *vfs.Mem
	j       *Journal
	writers []*Writer
	limit   atomic.Int64 // the result of Growth.MostFiles
	fsyncs  atomic.Int64 // of the logs

	next    int
	refused int           // writes that the journal did not make durable
	longest time.Duration // the longest wait of a write
}

// newFleet returns a fleet whose logs call fsync with their number to fsync their files.
func newFleet(t *testing.T, logs, limit int, fsync func(number int) error) *fleet {
	f := &fleet{t: t, mem: vfs.NewMem()}
	must(t, f.mem.MkdirAll("data"))
	f.limit.Store(int64(limit))
	var err error
	f.j, err = Open(Config{
		FS: f.mem, Root: "data", FileBytes: fleetFileBytes, LogBytes: fleetLogBytes, LeastLogs: 1,
		Growth: &Growth{MostFiles: func() int { return int(f.limit.Load()) }},
	})
	must(t, err)
	f.writers = make([]*Writer, logs)
	for i := range logs {
		f.writers[i], err = f.j.Writer(fmt.Sprint("data/", i), func() error {
			f.writers[i].Begin()
			if err := fsync(i); err != nil {
				return err
			}
			f.fsyncs.Add(1)
			f.writers[i].Settled()
			return nil
		})
		must(t, err)
	}
	t.Cleanup(func() { must(t, f.j.Close()) })
	return f
}

func takes(d time.Duration) func(int) error {
	return func(int) error {
		time.Sleep(d)
		return nil
	}
}

// round writes a record to each of the next 16 logs, waits for them, and rests for a millisecond.
func (f *fleet) round() {
	const records = 16
	began, done, data := time.Now(), make(chan error, records), make([]byte, fleetRecord)
	for range records {
		if !f.writers[f.next%len(f.writers)].Write("1.log", 0, data, func(err error) { done <- err }) {
			done <- errFull
		}
		f.next++
	}
	for range records {
		if <-done != nil {
			f.refused++
		}
	}
	f.longest = max(f.longest, time.Since(began))
	time.Sleep(time.Millisecond)
}

// write writes as many bytes of records as a number of files hold.
func (f *fleet) write(files int) {
	for end := f.next + files*fleetFileBytes/fleetRecord; f.next < end; {
		f.round()
	}
}

func (f *fleet) files() int {
	names, _ := f.mem.ReadDir("data/" + Dir)
	return len(names)
}

func (f *fleet) wantNoneRefused() {
	f.t.Helper()
	if f.refused > 0 {
		f.t.Errorf("%d of %d writes were refused", f.refused, f.next)
	}
}

// A log is fsynced once for about Config.LogBytes, while the window has room for that. The journal is
// never full, although 1,000 slow fsyncs in a row take much longer than it lasts.
func TestFsyncsDoNotGrowWithTheNumberOfLogs(t *testing.T) {
	for _, c := range []struct {
		logs  int
		fsync time.Duration
	}{{125, time.Microsecond}, {1000, time.Microsecond}, {1000, 20 * time.Millisecond}} {
		t.Run(fmt.Sprint(c.logs, " logs, ", c.fsync), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, c.logs, fleetMostFiles, takes(c.fsync))
				const files = 100
				f.write(files)
				f.wantNoneRefused()
				got, want := f.fsyncs.Load(), int64(files*fleetFileBytes/fleetLogBytes)
				if got == 0 || got > want*5/4 || f.files() > fleetMostFiles {
					t.Errorf("%d fsyncs, want about %d; %d files", got, want, f.files())
				}
			})
		})
	}
}

// The disk writes whole pages. Each page of large blocks is written once.
func TestLargeBlocksShareNoPage(t *testing.T) {
	for _, size := range []int{11_000, 23_000} {
		var pages []int64 // of each write of a block
		disk := vfs.NewFault(vfs.NewMem(), func(op vfs.Op) vfs.Verdict {
			if op.Kind == vfs.OpWrite && op.Bytes > size && op.Bytes != aheadPiece {
				pages = append(pages, roundUp(op.Off+int64(op.Bytes), pageSize)/pageSize-op.Off/pageSize)
			}
			return vfs.Verdict{}
		})
		must(t, disk.MkdirAll("data"))
		j, err := Open(Config{FS: disk, Root: "data", LeastLogs: 1})
		must(t, err)
		w, err := j.Writer("data/1", func() error { return nil })
		must(t, err)
		for done := make(chan error, 1); len(pages) < 20; {
			if !w.Write("1.log", 0, make([]byte, size), func(err error) { done <- err }) {
				t.Fatal("the journal refuses a write")
			}
			must(t, <-done)
		}
		if most, want := slices.Max(pages), roundUp(int64(size), pageSize)/pageSize; most != want {
			t.Errorf("a block of %d bytes makes up to %d pages dirty, want %d", size, most, want)
		}
		w.Close(true)
		must(t, j.Close())
	}
}

func TestJournalStaysSmall(t *testing.T) {
	for name, c := range map[string]struct{ logs, limit int }{
		"few logs": {12, fleetMostFiles},
		"no room":  {1000, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, c.logs, c.limit, takes(time.Millisecond))
				f.write(3 * defaultFiles)
				f.wantNoneRefused()
				if f.files() > defaultFiles {
					t.Errorf("%d files", f.files())
				}
			})
		})
	}
}

// When the disk fills up, the journal releases its space without refusing a write. It does so too
// if it gets so few bytes that it begins no new file.
func TestJournalShrinks(t *testing.T) {
	for name, goOn := range map[string]func(*fleet){
		"busy": func(f *fleet) { f.write(3 * defaultFiles) },
		"quiet": func(f *fleet) {
			for range 4 {
				done := make(chan error, 1)
				f.writers[0].Write("1.log", 0, []byte("x"), func(err error) { done <- err })
				must(f.t, <-done)
				time.Sleep(idleInterval - time.Second)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, 1000, fleetMostFiles, takes(time.Millisecond))
				f.write(20)
				if f.files() < 20 {
					t.Fatalf("the journal has grown to only %d files", f.files())
				}
				f.limit.Store(0)
				goOn(f)
				f.wantNoneRefused()
				if n := f.files(); n == 0 || n > defaultFiles {
					t.Errorf("%d files", n)
				}
			})
		})
	}
}

func TestWritesWaitWhileNearlyFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const fsync = fullTimeout / 4
		f := newFleet(t, 4, 0, takes(fsync))
		f.write(3 * defaultFiles)
		f.wantNoneRefused()
		if f.longest < fsync/2 || f.longest >= fullTimeout {
			t.Errorf("the longest wait was %v, with fsyncs of %v", f.longest, fsync)
		}
	})
}

// A segment that hangs delays the other logs once. Then the journal is full, and they fsync their
// own files.
func TestHungSegmentDelaysOthersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := make(chan struct{})
		f := newFleet(t, 4, 0, func(number int) error {
			if number == 0 {
				<-hangs
			}
			return nil
		})
		began := time.Now()
		f.write(2 * defaultFiles)
		if took := time.Since(began); f.refused == 0 || f.longest != fullTimeout || took >= 2*fullTimeout {
			t.Errorf("%d writes refused, the longest wait was %v, all took %v", f.refused, f.longest, took)
		}
		close(hangs)
		synctest.Wait()
		f.refused = 0
		f.write(1)
		f.wantNoneRefused()
	})
}

func TestNoWaitForABrokenSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 4, 0, func(number int) error {
			if number == 0 {
				return errDisk
			}
			return nil
		})
		f.write(2 * defaultFiles)
		if f.refused == 0 || f.longest > 0 {
			t.Errorf("%d writes refused, the longest wait was %v", f.refused, f.longest)
		}
	})
}
