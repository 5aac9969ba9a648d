package journal

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"balsa/log/vfs"
)

// source is a file that grows, like a log's last segment.
type source struct {
	name string
	f    vfs.File
	w    *Writer

	mu      sync.Mutex
	data    []byte
	durable int // bytes that must survive a power cut
	handed  int // bytes that were handed to the journal or fsynced
}

// sync fsyncs the file.
func (s *source) sync() error {
	s.w.Begin()
	s.mu.Lock()
	size := len(s.data)
	s.mu.Unlock()
	if err := s.f.Sync(); err != nil {
		return err
	}
	s.w.Settled()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.durable, s.handed = max(s.durable, size), max(s.handed, size)
	return nil
}

// crashRun writes to many files by a small journal, and cuts the power before each change of the
// disk.
type crashRun struct {
	t       *testing.T
	rnd     *rand.Rand
	mem     *vfs.Mem
	j       *Journal
	sources []*source

	mu       sync.Mutex
	seed     uint64
	cuts     []powerCut
	refused  int
	accepted int
}

// powerCut is a disk after a power cut, with the bytes that each file must still have.
type powerCut struct {
	mem  *vfs.Mem
	seed uint64
	want [][]byte
}

func small(fs vfs.FS) Config {
	return Config{FS: fs, Root: "data", FileBytes: 8 << 10, Files: 4, LeastLogs: 1}
}

// TestCrash checks that every byte that the journal called durable survives a power cut at any
// moment, also while its files are used again, and during the recovery.
func TestCrash(t *testing.T) {
	seeds := uint64(3)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := newCrashRun(t, seed, small)
			for range 100 {
				r.step()
				r.examine()
			}
			if r.j.current < 10 || r.accepted < 4*r.refused {
				t.Errorf("%d uses of files, %d writes, %d refused: the test proves little", r.j.current, r.accepted, r.refused)
			}
			if err := r.j.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestCrashWhileResizing is TestCrash for a journal that grows, and then deletes files again.
func TestCrashWhileResizing(t *testing.T) {
	var limit atomic.Int64
	r := newCrashRun(t, 7, func(fs vfs.FS) Config {
		c := small(fs)
		c.LogBytes, c.Growth = c.FileBytes, &Growth{MostFiles: func() int { return int(limit.Load()) }}
		return c
	})
	files := func() int {
		names, _ := r.mem.ReadDir("data/" + Dir)
		return len(names)
	}
	until := func(what string, reached func() bool) {
		for steps := 0; !reached(); steps++ {
			if steps == 500 {
				t.Fatalf("the journal does not %s: it has %d files", what, files())
			}
			r.step()
			r.examine()
		}
	}
	usual := small(nil).Files
	limit.Store(12)
	until("grow", func() bool { return files() > usual+1 })
	limit.Store(0)
	until("shrink", func() bool { return files() <= usual })
	limit.Store(12)
	until("grow again", func() bool { return files() > usual })
	must(t, r.j.Close())
}

func newCrashRun(t *testing.T, seed uint64, config func(vfs.FS) Config) *crashRun {
	r := &crashRun{t: t, rnd: rand.New(rand.NewPCG(seed, 4)), mem: vfs.NewMem(), seed: seed << 32}
	fs := vfs.Injected(r.mem, vfs.Call(r.crash, vfs.Changes()...))
	must(t, r.mem.MkdirAll("data"))
	must(t, r.mem.SyncDir("/"))
	var err error
	r.j, err = Open(config(fs))
	must(t, err)
	for i := range 6 {
		s := &source{name: fmt.Sprintf("data/%d/segment", i)}
		must(t, r.mem.MkdirAll(fmt.Sprintf("data/%d", i)))
		s.f, err = fs.OpenFile(s.name, true)
		must(t, err)
		must(t, r.mem.SyncDir(fmt.Sprintf("data/%d", i)))
		s.w, err = r.j.Writer(fmt.Sprintf("data/%d", i), s.sync)
		must(t, err)
		r.sources = append(r.sources, s)
	}
	must(t, r.mem.SyncDir("data"))
	return r
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// step appends to some files at once, or cuts one off.
func (r *crashRun) step() {
	if r.rnd.IntN(15) == 0 {
		r.truncate(r.sources[r.rnd.IntN(len(r.sources))])
		return
	}
	var waiting sync.WaitGroup
	for _, s := range r.sources[r.rnd.IntN(len(r.sources)):] {
		b := make([]byte, 1+r.rnd.IntN(700))
		for i := range b {
			b[i] = byte(1 + r.rnd.IntN(255))
		}
		at := len(s.data) // only this goroutine changes it
		_, err := s.f.WriteAt(b, int64(at))
		must(r.t, err)
		s.mu.Lock()
		s.data = append(s.data, b...)
		handed := s.handed
		s.mu.Unlock()
		waiting.Add(1)
		if s.w.Write("segment", int64(handed), s.data[handed:], func(err error) {
			if err == nil {
				s.mu.Lock()
				s.durable = max(s.durable, at+len(b))
				s.mu.Unlock()
			}
			waiting.Done()
		}) {
			r.accepted++
			s.mu.Lock()
			s.handed = at + len(b)
			s.mu.Unlock()
			continue
		}
		r.refused++
		must(r.t, s.sync())
		waiting.Done()
	}
	waiting.Wait()
}

// truncate cuts a file as the log does: nothing that it loses may come back.
func (r *crashRun) truncate(s *source) {
	must(r.t, s.sync())
	must(r.t, s.w.Forget())
	s.mu.Lock()
	size := r.rnd.IntN(len(s.data) + 1)
	s.data, s.durable, s.handed = s.data[:size:size], size, size
	s.mu.Unlock()
	must(r.t, s.f.Truncate(int64(size)))
	must(r.t, s.sync())
}

func (r *crashRun) crash() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for range 2 {
		c := powerCut{seed: r.seed}
		for _, s := range r.sources {
			s.mu.Lock()
			c.want = append(c.want, s.data[:s.durable])
			s.mu.Unlock()
		}
		r.seed++
		c.mem = r.mem.Crash(c.seed)
		r.cuts = append(r.cuts, c)
	}
}

// examine checks the disks after the power cuts. In every other case the power is cut again during
// the recovery.
func (r *crashRun) examine() {
	r.mu.Lock()
	cuts := r.cuts
	r.cuts = nil
	r.mu.Unlock()
	for _, c := range cuts {
		if c.seed%2 == 0 {
			c.mem = r.crashAgain(c)
		}
		j, err := Open(small(c.mem))
		if err != nil {
			r.t.Fatalf("crash %d: %v", c.seed, err)
		}
		must(r.t, j.Close())
		after := c.mem.Crash(c.seed) // recovered bytes must survive the next power cut
		for i, want := range c.want {
			got, err := after.ReadFile(r.sources[i].name)
			must(r.t, err)
			if !bytes.HasPrefix(got, want) {
				r.t.Fatalf("crash %d: file %d lacks durable bytes: it has %d, %d were durable", c.seed, i, len(got), len(want))
			}
		}
	}
}

func (r *crashRun) crashAgain(c powerCut) *vfs.Mem {
	var mu sync.Mutex
	left := int(c.seed/2) % 13
	second := c.mem
	j, err := Open(small(vfs.NewFault(c.mem, func(op vfs.Op) vfs.Verdict {
		mu.Lock()
		defer mu.Unlock()
		switch op.Kind {
		case vfs.OpWrite, vfs.OpSync, vfs.OpRename, vfs.OpRemove, vfs.OpSyncDir:
			if left--; left == 0 {
				second = c.mem.Crash(c.seed)
			}
		}
		return vfs.Verdict{}
	})))
	if err != nil {
		r.t.Fatalf("crash %d: %v", c.seed, err)
	}
	must(r.t, j.Close())
	return second
}
