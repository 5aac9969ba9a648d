package log

import (
	"container/list"
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/log/vfs"
)

// OpenFiles limits how many segment files the logs of a node keep open, so that file descriptors
// are left for clients. Beyond the limit it closes files that were not used lately; logs open them
// again when needed. Files in use and files with writes that were not fsynced stay open, so the
// limit may be exceeded for a while. Safe for concurrent use. A nil OpenFiles sets no limit.
type OpenFiles struct {
	limit int

	// freed wakes a goroutine that waits for a descriptor. It gets a token when a file becomes
	// closable.
	freed   chan struct{}
	waiting atomic.Int32

	mu   sync.Mutex
	open int        // descriptors
	idle *list.List // the *lazyFiles that may be closed; the front is examined first
}

// NewOpenFiles returns an OpenFiles with a limit of so many files.
func NewOpenFiles(limit int) *OpenFiles {
	return &OpenFiles{limit: limit, idle: list.New(), freed: make(chan struct{}, 1)}
}

// Open returns the number of open files.
func (o *OpenFiles) Open() int {
	if o == nil {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.open
}

// scarce returns whether descriptors are short because too many files wait for an fsync before they
// can be closed: more are open than the limit allows, or somebody waits for a descriptor.
func (o *OpenFiles) scarce() bool {
	return o != nil && (o.Open() > o.limit || o.waiting.Load() > 0)
}

// opened registers f, which just opened its file. The caller holds f.mu.
func (o *OpenFiles) opened(f *lazyFile) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open++
	f.listed = o.idle.PushBack(f)
}

// closable lists f again, whose file was set aside until an fsync. The caller holds f.mu.
func (o *OpenFiles) closable(f *lazyFile) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f.listed = o.idle.PushBack(f)
}

// dropped removes f from the list. Its file may still have users. The caller holds f.mu.
func (o *OpenFiles) dropped(f *lazyFile) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.idle.Remove(f.listed)
}

// released wakes one goroutine that waits for a descriptor, if there is any.
func (o *OpenFiles) released() {
	if o == nil || o.waiting.Load() == 0 {
		return
	}
	select {
	case o.freed <- struct{}{}:
	default: // a goroutine that took the token wakes the next when it is done
	}
}

// closed counts down after a file was closed.
func (o *OpenFiles) closed() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open--
}

// trim closes files until the limit is met or no more can be closed.
func (o *OpenFiles) trim() {
	for o != nil && o.Open() > o.limit && o.closeOne() {
	}
}

// closeOne closes one file, if any can be closed. Files that were not used lately go first.
func (o *OpenFiles) closeOne() bool {
	if o == nil {
		return false
	}
	h := o.detachOne()
	if h == nil {
		return false
	}
	h.release() // outside of mu, because closing may take long
	return true
}

// detachOne takes an idle file away from its lazyFile; nil when there is none. It may go through
// the list twice, because the first look at a file that was used lately spares it. Files that need
// an fsync first leave the list until then. So thousands of them are not looked at again and again.
func (o *OpenFiles) detachOne() *handle {
	o.mu.Lock()
	defer o.mu.Unlock()
	for range 2 * o.idle.Len() {
		front := o.idle.Front()
		if front == nil {
			return nil
		}
		h, result := front.Value.(*lazyFile).detachIdle()
		if result == inUse {
			o.idle.MoveToBack(front)
			continue
		}
		o.idle.Remove(front)
		if result == detached {
			return h
		}
	}
	return nil
}

// disk is the file system of a log together with the node's limit of open files. When the process
// has no descriptor left it closes a segment file and tries again.
type disk struct {
	vfs.FS
	files *OpenFiles
}

// descriptorTimeout limits the wait for a descriptor. When a node starts or stops, thousands of
// logs may need one at once, each for the time of a write or an fsync.
const descriptorTimeout = 10 * time.Second

// retry calls open again while it fails for lack of descriptors, for at most descriptorTimeout.
func (d disk) retry(open func() error) error {
	err := open()
	if !noDescriptors(err) || d.files == nil {
		return err
	}
	d.files.waiting.Add(1)
	defer d.files.released() // wakes the next that waits
	defer d.files.waiting.Add(-1)
	timeout := time.NewTimer(descriptorTimeout)
	defer timeout.Stop()
	for {
		closed := d.files.closeOne()
		if err = open(); !noDescriptors(err) {
			return err
		}
		if closed {
			continue
		}
		select {
		case <-d.files.freed:
		case <-timeout.C:
			return err
		}
	}
}

func noDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

func (d disk) OpenFile(path string, create bool) (f vfs.File, err error) {
	err = d.retry(func() error {
		f, err = d.FS.OpenFile(path, create)
		return err
	})
	return f, err
}

func (d disk) ReadFile(path string) (b []byte, err error) {
	err = d.retry(func() error {
		b, err = d.FS.ReadFile(path)
		return err
	})
	return b, err
}

func (d disk) ReadDir(path string) (names []string, err error) {
	err = d.retry(func() error {
		names, err = d.FS.ReadDir(path)
		return err
	})
	return names, err
}

func (d disk) SyncDir(path string) error {
	return d.retry(func() error { return d.FS.SyncDir(path) })
}
