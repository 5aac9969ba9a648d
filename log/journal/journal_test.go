package journal

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
)

var errDisk = errors.New("disk error")

// node is a journal with one log, whose directory is data/a.
type node struct {
	t      testing.TB
	mem    *vfs.Mem
	fs     *vfs.Fault
	j      *Journal
	w      *Writer
	f      vfs.File
	data   []byte
	broken atomic.Bool // the log's fsyncs fail
}

func newNode(t testing.TB) *node {
	n := &node{t: t, mem: vfs.NewMem()}
	n.fs = vfs.NewFault(n.mem, nil)
	must(t, n.mem.MkdirAll("data/a"))
	var err error
	n.f, err = n.mem.OpenFile("data/a/1.log", true)
	must(t, err)
	for _, dir := range []string{"/", "data", "data/a"} {
		must(t, n.mem.SyncDir(dir))
	}
	n.open(n.fs)
	return n
}

func (n *node) open(fs vfs.FS) {
	n.t.Helper()
	var err error
	n.j, err = Open(small(fs))
	must(n.t, err)
	n.w, err = n.j.Writer("data/a", n.flush)
	must(n.t, err)
}

func (n *node) flush() error {
	if n.broken.Load() {
		return errDisk
	}
	n.w.Begin()
	must(n.t, n.f.Sync())
	n.w.Settled()
	return nil
}

// write appends to the file and waits for the journal. taken is false if that refuses.
func (n *node) write(s string) (taken bool, err error) {
	at := int64(len(n.data))
	_, err = n.f.WriteAt([]byte(s), at)
	must(n.t, err)
	n.data = append(n.data, s...)
	done := make(chan error, 1)
	if !n.w.Write("1.log", at, []byte(s), func(err error) { done <- err }) {
		return false, nil
	}
	return true, <-done
}

func (n *node) mustWrite(s string) {
	n.t.Helper()
	if taken, err := n.write(s); !taken || err != nil {
		n.t.Fatalf("write: taken %v, %v", taken, err)
	}
}

// journalFiles returns the names of the journal's files.
func (n *node) journalFiles() []string {
	names, _ := n.mem.ReadDir("data/journal")
	return names
}

// lost returns the disk after a power cut from which no unsynced byte of the log was saved.
func (n *node) lost() *vfs.Mem {
	n.t.Helper()
	for seed := range uint64(1000) {
		m := n.mem.Crash(seed)
		if b, err := m.ReadFile("data/a/1.log"); err == nil && len(b) == 0 {
			return m
		}
	}
	n.t.Fatal("no power cut loses everything")
	return nil
}

func (n *node) sameAs(m *vfs.Mem) {
	n.t.Helper()
	got, err := m.ReadFile("data/a/1.log")
	must(n.t, err)
	if !bytes.Equal(got, n.data) {
		n.t.Errorf("the file has %q, want %q", got, n.data)
	}
}

func TestNothingIsLeftAfterACleanStop(t *testing.T) {
	n := newNode(t)
	if len(n.journalFiles()) != 0 {
		t.Error("an unused journal has files")
	}
	n.mustWrite("one")
	if len(n.journalFiles()) != 1 {
		t.Errorf("files %v", n.journalFiles())
	}
	must(t, n.flush())
	n.w.Close(false)
	must(t, n.j.Close())
	if names, _ := n.mem.ReadDir("data"); strings.Join(names, " ") != "a" {
		t.Errorf("the data directory has %v", names)
	}
}

// A log that failed keeps its bytes in the journal. They are written to its file when it is opened
// again, or by the next start.
func TestFailedLogIsRestored(t *testing.T) {
	for _, restart := range []bool{false, true} {
		n := newNode(t)
		n.mustWrite("one")
		n.mustWrite("two")
		n.broken.Store(true)
		n.w.Close(false)
		must(t, n.f.Truncate(0)) // the kernel may drop pages that it could not write
		if restart {
			must(t, n.j.Close())
		}
		if restart {
			n.open(n.fs)
		} else {
			var err error
			n.w, err = n.j.Writer("data/a", n.flush)
			must(t, err)
		}
		n.sameAs(n.mem)
		n.sameAs(n.mem.Crash(1))
		n.broken.Store(false)
		must(t, n.j.Close())
	}
}

// After a failed fsync the journal confirms nothing until all files were fsynced and it has new
// files.
func TestFailedFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.mustWrite("one")
		n.fs.Inject(vfs.Fail(vfs.OpSync).Under(Dir).With(errDisk))
		n.broken.Store(true) // the log's own fsync hangs or fails
		if taken, err := n.write("two"); !taken || !errors.Is(err, errDisk) {
			t.Fatalf("taken %v, %v", taken, err)
		}
		n.fs.Inject()
		time.Sleep(3 * idleInterval)
		synctest.Wait()
		if taken, _ := n.write("three"); taken {
			t.Error("the journal takes bytes although earlier ones are not durable")
		}
		n.broken.Store(false)
		time.Sleep(3 * idleInterval)
		synctest.Wait()
		n.mustWrite("four")
		n.sameAs(n.mem)
		after := n.mem.Crash(3)
		j, err := Open(small(after))
		must(t, err)
		must(t, j.Close())
		n.sameAs(after)
		must(t, n.j.Close())
	})
}

// If segments are not fsynced in time, the journal is full. It takes bytes again when they are.
func TestFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.broken.Store(true)
		long := strings.Repeat("x", 1000)
		full := false
		for range 100 {
			if taken, err := n.write(long); !taken || err != nil {
				full = true
				break
			}
		}
		if !full || len(n.journalFiles()) != small(nil).Files {
			t.Errorf("full %v, files %v", full, n.journalFiles())
		}
		n.broken.Store(false)
		time.Sleep(3 * idleInterval)
		synctest.Wait()
		n.mustWrite("again")
		must(t, n.j.Close())
	})
}

func TestIdleJournalIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.mustWrite("one")
		time.Sleep(3 * idleInterval)
		synctest.Wait()
		if names := n.journalFiles(); len(names) != 0 {
			t.Errorf("files %v", names)
		}
		n.mustWrite("two")
		must(t, n.j.Close())
		n.sameAs(n.mem.Crash(1))
	})
}

func TestMissingBlock(t *testing.T) {
	n := newNode(t)
	for range 3 {
		n.mustWrite("value")
	}
	after := n.lost()
	name := "data/journal/" + n.journalFiles()[0]
	f, err := after.OpenFile(name, false)
	must(t, err)
	_, err = f.WriteAt([]byte{1}, sectorSize+headerSize)
	must(t, err)
	if _, err := Open(small(after)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a journal with a damaged block opens: %v", err)
	}
}

// Data that was written without the journal after a crash must stay. Damage in
// old bytes must not keep later ones from being restored.
func TestOtherDataStays(t *testing.T) {
	n := newNode(t)
	n.mustWrite("old")
	n.mustWrite("next")
	after := n.lost()
	f, err := after.OpenFile("data/a/1.log", false)
	must(t, err)
	_, err = f.WriteAt([]byte("new"), 0)
	must(t, err)
	j, err := Open(small(after))
	must(t, err)
	must(t, j.Close())
	n.data = []byte("newnext")
	n.sameAs(after)
}

func TestForgetOnlyIfNeeded(t *testing.T) {
	n := newNode(t)
	n.fs.Reset(func(op vfs.Op) bool { return strings.Contains(op.Path, Dir) })
	must(t, n.w.Forget())
	if c := n.fs.Count(vfs.OpSync); c.Ops != 0 {
		t.Errorf("%d fsyncs", c.Ops)
	}
	n.mustWrite("one")
	must(t, n.flush())
	must(t, n.w.Forget())
	if c := n.fs.Count(vfs.OpSync); c.Ops != 2 {
		t.Errorf("%d fsyncs", c.Ops)
	}
}

// A few logs are faster without the journal.
func TestFewLogsFsyncThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const least = 3
		var a activity
		writers := make([]Writer, least)
		all := func() (shares bool) {
			for i := range writers {
				shares = a.shares(&writers[i], time.Now(), least)
			}
			return shares
		}
		for range 10 {
			if a.shares(&writers[0], time.Now(), least) || a.shares(&writers[1], time.Now(), least) {
				t.Fatal("two logs count as three")
			}
		}
		if !all() {
			t.Error("three logs do not count")
		}
		time.Sleep(recently)
		if !a.shares(&writers[0], time.Now(), least) {
			t.Error("the last period does not count")
		}
		time.Sleep(2 * recently)
		if a.shares(&writers[0], time.Now(), least) {
			t.Error("logs that were active long ago count")
		}
		if !all() {
			t.Error("three logs do not count again")
		}
	})
}
