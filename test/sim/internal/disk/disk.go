// Package disk is the disk of a simulated machine. It keeps its files in a vfs.Mem, takes time for
// an fsync, and can be slow, failing or full. It also knows which records have become durable.
package disk

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/log/vfs"
)

// Config describes a disk.
type Config struct {
	Dir   string // a real directory, for the files that do not go through vfs
	Size  int64
	Fsync time.Duration // how long an fsync takes at least
	Read  time.Duration // likewise
	// CopyOnWrite makes every write need space, as on ZFS and Btrfs.
	CopyOnWrite bool
}

// Disk outlives the processes that use it. Its faults are safe for concurrent use.
type Disk struct {
	Config
	slow, failing, full conditions
	records             *records

	mu      sync.Mutex // guards the fields below
	mem     *vfs.Mem
	real    string // the folder of Dir that the next process gets
	folders int
}

// conditions holds the faults of one kind that are in effect. The newest counts.
type conditions struct{ current atomic.Pointer[condition] }

type condition struct {
	value int64
	hits  atomic.Int64
}

func (c *conditions) begin(value int64) (heal func() (hits int64)) {
	own := &condition{value: value}
	c.current.Store(own)
	return func() int64 {
		c.current.CompareAndSwap(own, nil)
		return own.hits.Load()
	}
}

// New returns an empty disk.
func New(c Config) *Disk {
	d := &Disk{Config: c, records: newRecords()}
	d.Wipe()
	return d
}

// Wipe replaces the disk by an empty one. No process may use it.
func (d *Disk) Wipe() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem, d.real = vfs.NewMem(), d.nextFolder()
}

func (d *Disk) nextFolder() string {
	d.folders++
	return filepath.Join(d.Dir, fmt.Sprint(d.folders))
}

// Files returns the content of the disk, whose root is the data directory. It has no faults.
func (d *Disk) Files() *vfs.Mem {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem
}

// Slow makes each write and fsync take longer, until heal is called. heal returns how many
// operations the fault has hit.
func (d *Disk) Slow(by time.Duration) (heal func() int64) { return d.slow.begin(int64(by)) }

// Fail lets a percentage of the operations that change the disk fail. See Slow for heal.
func (d *Disk) Fail(percent int) (heal func() int64) { return d.failing.begin(int64(percent)) }

// Fill leaves only some bytes free. With none, files cannot grow. See Slow for heal.
func (d *Disk) Fill(free int64) (heal func() int64) { return d.full.begin(free) }

// HasDurable reports whether an fsync has covered the record with this ID, at any time.
func (d *Disk) HasDurable(id string) bool { return d.records.isDurable(id) }

// Mount returns the disk for a new process. observe is called before each operation.
func (d *Disk) Mount(observe func(vfs.Op)) (*Mount, error) {
	d.mu.Lock()
	m := &Mount{disk: d, Dir: d.real, mem: d.mem, observe: observe}
	d.mu.Unlock()
	m.fs = vfs.NewFault(m.mem, m.judge)
	return m, os.MkdirAll(m.Dir, 0o700)
}

// Mount is a disk as one process sees it. It implements vfs.FS for the paths below Dir.
type Mount struct {
	Dir string // the data directory

	disk     *Disk
	mem      *vfs.Mem
	fs       *vfs.Fault
	observe  func(vfs.Op)
	detached atomic.Bool
	open     atomic.Int64
	reads    reads
}

// OpenFiles returns how many files the process has not closed.
func (m *Mount) OpenFiles() int64 { return m.open.Load() }

// Kill gives the disk the state in which the end of the process leaves it. Goroutines that go on
// using m change a copy. None of them may run during the call.
func (m *Mount) Kill() error { return m.detach(m.mem.Kill()) }

// Unmount is Kill for a process that has closed its files. The next one gets the same Dir.
func (m *Mount) Unmount() {
	m.detached.Store(true)
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.disk.mem = m.mem.Kill()
}

// PowerOff is Kill for a power cut: seed decides which unsynced changes are lost.
func (m *Mount) PowerOff(seed uint64) error {
	m.disk.records.powerCut()
	return m.detach(m.mem.Crash(seed))
}

func (m *Mount) detach(left *vfs.Mem) error {
	m.detached.Store(true)
	d := m.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem, d.real = left, d.nextFolder()
	return os.CopyFS(d.real, os.DirFS(m.Dir))
}

// Usage implements platform.DiskUsage.
func (m *Mount) Usage(string) (total, usable int64, err error) {
	if c := m.disk.full.current.Load(); c != nil {
		c.hits.Add(1)
		return m.disk.Size, c.value, nil
	}
	return m.disk.Size, m.disk.Size, nil
}

// judge implements vfs.Rule.
func (m *Mount) judge(op vfs.Op) vfs.Verdict {
	switch op.Kind {
	case vfs.OpRead:
		m.reads.wait(m.disk.Read)
		return vfs.Verdict{}
	case vfs.OpSize, vfs.OpClose, vfs.OpReadDir, vfs.OpLock, vfs.OpOpen:
		return vfs.Verdict{}
	}
	if m.detached.Load() {
		return vfs.Verdict{}
	}
	m.observe(op)
	m.takeTime(op)
	if c := m.disk.failing.current.Load(); c != nil && rand.Int64N(100) < c.value {
		c.hits.Add(1)
		const page = 4096 // the kernel copies whole pages, so a short write ends at one
		end := (op.Off + rand.Int64N(int64(op.Bytes)+1)) / page * page
		return vfs.Verdict{Err: syscall.EIO, Written: int(max(0, end-op.Off))}
	}
	if c := m.disk.full.current.Load(); c != nil && c.value == 0 {
		if fits := m.fits(op); fits < op.Bytes || op.Kind == vfs.OpMkdir && !m.has(op.Path) {
			return vfs.Verdict{Err: vfs.ErrNoSpace, Written: fits}
		}
	}
	return vfs.Verdict{}
}

func (m *Mount) takeTime(op vfs.Op) {
	if op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir {
		time.Sleep(m.disk.Fsync + rand.N(m.disk.Fsync))
	}
	c := m.disk.slow.current.Load()
	if c == nil {
		return
	}
	c.hits.Add(1)
	// In steps, so that the wait ends with the fault.
	const step = 50 * time.Millisecond
	for left := time.Duration(c.value); left > 0 && m.disk.slow.current.Load() == c && !m.detached.Load(); left -= step {
		time.Sleep(min(left, step))
	}
}

// fits returns how many bytes of a write overwrite others, and so need no space.
func (m *Mount) fits(op vfs.Op) int {
	f, err := m.mem.OpenFile(op.Path, false)
	if err != nil || m.disk.CopyOnWrite {
		return 0
	}
	size, _ := f.Size()
	return int(min(max(size-op.Off, 0), int64(op.Bytes)))
}

func (m *Mount) has(path string) bool {
	exists, _ := m.mem.Exists(path)
	return exists
}

// inMem returns the name that a path has in the vfs.Mem.
func (m *Mount) inMem(path string) string {
	return "/" + strings.TrimPrefix(strings.TrimPrefix(path, m.Dir), "/")
}
