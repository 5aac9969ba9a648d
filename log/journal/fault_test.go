package journal

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
)

// If an idle journal could only be renamed, nothing may be written to it any more: a recovery does
// not read it.
func TestFailedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.mustWrite("one")
		n.fs.Inject(vfs.Fail(vfs.OpSyncDir).On("data").With(errDisk)) // such as EMFILE
		time.Sleep(3 * idleInterval)
		synctest.Wait()
		n.fs.Inject()
		if taken, err := n.write("two"); taken && err == nil { // otherwise the log fsyncs its file
			for seed := range uint64(50) {
				after := n.mem.Crash(seed)
				j, err := Open(small(after))
				must(t, err)
				must(t, j.Close())
				if got, _ := after.ReadFile("data/a/1.log"); !bytes.Equal(got, n.data) {
					t.Errorf("after a power cut the file has %q, but %q was durable", got, n.data)
					break
				}
			}
		}
		must(t, n.j.Close())
	})
}

// A log whose file cannot be written must not keep others from removing entries, nor the journal
// from being used.
func TestOneBrokenFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		must(t, n.mem.MkdirAll("data/b"))
		f, err := n.mem.OpenFile("data/b/1.log", true)
		must(t, err)
		_, err = f.WriteAt([]byte("b"), 0)
		must(t, err)
		w, err := n.j.Writer("data/b", func() error { return errDisk })
		must(t, err)
		done := make(chan error, 1)
		w.Write("1.log", 0, []byte("b"), func(err error) { done <- err })
		must(t, <-done)
		n.fs.Inject(vfs.Fail().Under("data/b").With(errDisk))
		w.Close(false) // it failed and was set aside
		long := strings.Repeat("x", 1000)
		refused := 0
		for range 200 {
			if taken, err := n.write(long); !taken || err != nil {
				refused++
				must(t, n.flush())
				time.Sleep(idleInterval)
				synctest.Wait()
			}
		}
		if refused > 20 {
			t.Errorf("%d of 200 writes of another log were refused", refused)
		}
		must(t, n.flush())
		if err := n.w.Forget(); err != nil {
			t.Errorf("another log cannot be truncated: %v", err)
		}
		n.fs.SetRule(nil)
		must(t, n.j.Close())
	})
}

// One file that cannot be written must not keep the node from starting.
func TestStartWithOneBrokenFile(t *testing.T) {
	n := newNode(t)
	n.mustWrite("one")
	after := n.lost()
	j, err := Open(small(vfs.Injected(after, vfs.Fail(vfs.OpRead).Under("data/a").With(errDisk))))
	if err != nil {
		t.Fatalf("the node does not start: %v", err)
	}
	must(t, j.Close())
}

// A log is only asked to fsync its files if it has handed over bytes. Before that it is still being
// opened.
func TestFlushWhileALogIsOpened(t *testing.T) {
	for range 30 { // flush takes the logs in any order
		n := newNode(t)
		n.mustWrite("one")
		must(t, n.mem.MkdirAll("data/b"))
		f, err := n.mem.OpenFile("data/b/1.log", true)
		must(t, err)
		_, err = f.WriteAt([]byte("b"), 0)
		must(t, err)
		flushing, release := make(chan bool), make(chan bool)
		var w *Writer
		w, err = n.j.Writer("data/b", func() error {
			flushing <- true
			<-release
			w.Begin()
			w.Settled()
			return nil
		})
		must(t, err)
		done := make(chan error, 1)
		w.Write("1.log", 0, []byte("b"), func(err error) { done <- err })
		must(t, <-done)
		n.w.Close(false) // the first log failed
		go func() {
			n.j.flush(true)
			close(flushing)
		}()
		<-flushing
		opening := true
		_, err = n.j.Writer("data/a", func() error { // it is opened again
			if opening {
				t.Error("a log is fsynced that is not open yet")
			}
			return nil
		})
		must(t, err)
		close(release)
		<-flushing
		must(t, n.j.Close())
		if t.Failed() {
			return
		}
	}
}

// A failed log may be restored in the background while it is opened again. Bytes that it hands over
// after that must stay in the journal until they are durable in their own file.
func TestOpenLogIsNotRestored(t *testing.T) {
	n := newNode(t)
	n.mustWrite("one")
	n.w.Close(false)
	var err error
	n.w, err = n.j.Writer("data/a", n.flush)
	must(t, err)
	n.mustWrite("two")
	must(t, n.j.restore())
	if n.w.oldest == 0 {
		t.Error("the journal forgets bytes that are not durable in their own file")
	}
	must(t, n.j.Close())
}

// Bytes that were set aside are written to their file when the file works again.
func TestSetAside(t *testing.T) {
	n := newNode(t)
	n.mustWrite("one")
	after := n.lost()
	fault := vfs.Injected(after, vfs.Fail(vfs.OpWrite).Under("data/a").With(errDisk))
	for range 2 { // it stays aside over restarts
		j, err := Open(small(fault))
		must(t, err)
		if _, err := j.Writer("data/a", nil); !errors.Is(err, errDisk) {
			t.Errorf("a log that lacks data can be opened: %v", err)
		}
		must(t, j.Close())
		after = after.Crash(1)
		fault = vfs.NewFault(after, nil)
		fault.Inject(vfs.Fail(vfs.OpWrite).Under("data/a").With(errDisk))
	}
	fault.SetRule(nil)
	j, err := Open(small(fault))
	must(t, err)
	must(t, j.Close())
	n.sameAs(after.Crash(1))
	if names, _ := after.ReadDir("data/" + asideDir); len(names) != 0 {
		t.Errorf("%v are left", names)
	}
}

// A log hands over bytes while the journal is being deleted, and then the deletion fails. The bytes
// must not be called durable, because they are written to a file that no recovery reads.
func TestWriteDuringFailedDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.mustWrite("one")
		done := make(chan error, 1)
		taken := false
		n.fs.SetRule(func(op vfs.Op) vfs.Verdict {
			if taken || op.Kind != vfs.OpSyncDir || op.Path != "data" {
				return vfs.Verdict{}
			}
			_, err := n.f.WriteAt([]byte("two"), 3)
			must(t, err)
			taken = n.w.Write("1.log", 3, []byte("two"), func(err error) { done <- err })
			return vfs.Verdict{Err: errDisk}
		})
		time.Sleep(2*idleInterval + time.Second)
		synctest.Wait()
		if !taken {
			t.Fatal("the test proves nothing")
		}
		if <-done == nil {
			for seed := range uint64(50) {
				after := n.mem.Crash(seed)
				j, err := Open(small(after))
				must(t, err)
				must(t, j.Close())
				if got, _ := after.ReadFile("data/a/1.log"); string(got) != "onetwo" {
					t.Errorf("after a power cut the file has %q, but %q was durable", got, "onetwo")
					break
				}
			}
		}
		must(t, n.j.Close())
	})
}

// The power is cut while bytes are set aside again, which are nowhere else.
func TestPowerCutWhileSetAsideAgain(t *testing.T) {
	n := newNode(t)
	n.mustWrite(strings.Repeat("1", 1000))
	f, err := n.mem.OpenFile("data/a/2.log", true) // the log has rolled
	must(t, err)
	must(t, n.mem.SyncDir("data/a"))
	second := bytes.Repeat([]byte("2"), 700)
	_, err = f.WriteAt(second, 0)
	must(t, err)
	done := make(chan error, 1)
	n.w.Write("2.log", 0, second, func(err error) { done <- err })
	must(t, <-done)

	for seed := range uint64(300) {
		disk := n.mem.Crash(seed)
		cuts := []*vfs.Mem{}
		for range 2 {
			fault := vfs.Injected(disk, vfs.Fail().Under("data/a").With(errDisk),
				vfs.Call(func() { cuts = append(cuts, disk.Crash(seed)) }, vfs.OpSync).Under(asideDir))
			j, err := Open(small(fault))
			must(t, err)
			must(t, j.Close())
		}
		for i, disk := range cuts {
			j, err := Open(small(disk)) // the file works again
			must(t, err)
			must(t, j.Close())
			one, _ := disk.ReadFile("data/a/1.log")
			two, _ := disk.ReadFile("data/a/2.log")
			if !bytes.Equal(one, n.data) || !bytes.Equal(two, second) {
				t.Fatalf("seed %d, cut %d: the files have %d and %d bytes, %d and %d were durable", seed, i, len(one), len(two), len(n.data), len(second))
			}
		}
	}
}

// If the bytes that were set aside for a log are damaged, the log does not open. It opens again
// after its directory was deleted.
func TestDamagedAside(t *testing.T) {
	n := newNode(t)
	must(t, n.mem.MkdirAll("data/"+asideDir))
	f, err := n.mem.OpenFile(n.j.asidePath("a"), true)
	must(t, err)
	_, err = f.WriteAt(make([]byte, 100), 0)
	must(t, err)
	j, err := Open(small(n.mem))
	must(t, err)
	if _, err := j.Writer("data/a", nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("the log opens: %v", err)
	}
	must(t, n.mem.RemoveAll("data/a"))
	_, err = j.Writer("data/a", nil)
	must(t, err)
	if exists, _ := n.mem.Exists(n.j.asidePath("a")); exists {
		t.Error("data of a deleted log is kept")
	}
	must(t, j.Close())
}

// The journal must know every open writer, or it deletes bytes that only it has.
func TestWriterIsKnown(t *testing.T) {
	n := newNode(t)
	var stop atomic.Bool
	var ended sync.WaitGroup
	for range 4 {
		ended.Go(func() {
			for !stop.Load() {
				n.j.flush(false)
			}
		})
	}
	for i := range 20_000 {
		name := fmt.Sprint("data/", i%50)
		w, err := n.j.Writer(name, func() error { return nil })
		must(t, err)
		n.j.mu.Lock()
		known := n.j.writers[w.dir] == w
		n.j.mu.Unlock()
		w.Close(false)
		if !known {
			t.Errorf("after %d writers the journal does not know the next", i)
			break
		}
	}
	stop.Store(true)
	ended.Wait()
	must(t, n.j.Close())
}

// A log whose bytes were set aside can be opened in the end, also if the first attempt fails after
// they were written to its files.
func TestOpenedAtTheSecondAttempt(t *testing.T) {
	n := newNode(t)
	n.mustWrite("one")
	n.w.Close(false)
	n.fs.Inject(vfs.Fail().Under("data/a").With(errDisk))
	n.j.flush(true)
	if !n.j.writers["a"].aside {
		t.Fatal("nothing was set aside")
	}
	n.fs.Inject(vfs.Fail(vfs.OpSync).Under("data/journal").With(errDisk)) // its files work again, the journal does not
	if _, err := n.j.Writer("data/a", n.flush); !errors.Is(err, errDisk) {
		t.Fatalf("the first attempt: %v", err)
	}
	n.fs.SetRule(nil)
	if _, err := n.j.Writer("data/a", n.flush); err != nil {
		t.Errorf("the second attempt: %v", err)
	}
	must(t, n.j.Close())
}
