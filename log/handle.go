package log

import (
	"container/list"
	"sync"
	"sync/atomic"

	"balsa/log/vfs"
)

// handle is an open file with a count of its users. The last one to release it closes it.
type handle struct {
	vfs.File
	owner  *lazyFile
	users  atomic.Int32
	buffer writeBuffer // used only for the data of the active segment

	writes atomic.Int64 // writes begun, including truncations
	synced atomic.Int64 // how many of the writes an fsync has covered
	aside  atomic.Bool  // the next fsync calls owner.closable, see setAside
}

func (h *handle) release() {
	if h.users.Add(-1) == 0 {
		_ = h.Close() // nothing is lost by an error: writers check their fsyncs
		h.owner.disk.files.closed()
	}
	h.owner.disk.files.released()
}

// ReadAt also reads the bytes in the write buffer.
func (h *handle) ReadAt(p []byte, off int64) (int, error) { return h.buffer.readAt(h.File, p, off) }

// writeLater appends to the write buffer. The caller must flush it before it writes to the file.
func (h *handle) writeLater(bufs [][]byte, off int64) {
	h.buffer.add(bufs, off)
	h.writes.Add(1) // only now: a Sync that counts the write must find its bytes
}

func (h *handle) flush() error { return h.buffer.flush(h.File) }

// WriteAt counts the write for durable, as WritevAt and Truncate do.
func (h *handle) WriteAt(p []byte, off int64) (int, error) {
	h.writes.Add(1)
	return h.File.WriteAt(p, off)
}

func (h *handle) WritevAt(bufs [][]byte, off int64) (int, error) {
	h.writes.Add(1)
	return h.File.WritevAt(bufs, off)
}

func (h *handle) Truncate(size int64) error {
	h.writes.Add(1)
	if err := h.flush(); err != nil {
		return err
	}
	return h.File.Truncate(size)
}

// cutZeros truncates the file to size, behind which there are only zeros. It is not counted as a
// write: the zeros may come back after a crash, so the file may be closed without an fsync.
func (h *handle) cutZeros(size int64) error {
	if err := h.flush(); err != nil {
		return err
	}
	return h.File.Truncate(size)
}

func (h *handle) Sync() error {
	covered := h.writes.Load()
	if err := h.flush(); err != nil {
		return err
	}
	if err := h.File.Sync(); err != nil {
		return err
	}
	h.synced.Store(covered)
	if h.aside.CompareAndSwap(true, false) {
		h.owner.closable(h)
	}
	return nil
}

// durable returns whether an fsync has covered all writes.
func (h *handle) durable() bool { return h.synced.Load() == h.writes.Load() }

// setAside returns whether the file has to stay open for an fsync, which will then call
// owner.closable. An fsync may end meanwhile: either it sees aside, or setAside sees its result.
func (h *handle) setAside() bool {
	if h.durable() {
		return false
	}
	h.aside.Store(true)
	return !h.durable() || !h.aside.CompareAndSwap(true, false)
}

// lazyFile is a file that is opened on demand and closed when idle.
type lazyFile struct {
	disk disk
	path string
	// keepUnsynced keeps the file open while it has writes that were not fsynced. The kernel may
	// report their failure only through a descriptor that was open at the time.
	keepUnsynced bool

	suspect atomic.Bool // see Log.TakeSuspect

	listed *list.Element // place in disk.files while the file is open; guarded by disk.files

	mu      sync.Mutex
	h       *handle
	used    bool  // since the last call of closeIdle or detachIdle
	retired error // set by retire: the error that acquire returns
}

// acquire opens the file if necessary. The caller releases the handle.
func (f *lazyFile) acquire() (*handle, error) {
	h, opened, err := f.open()
	if opened {
		f.disk.files.trim()
	}
	return h, err
}

// acquireIfOpen is acquire, but returns nil if the file is closed, and does not keep it from being
// closed as idle.
func (f *lazyFile) acquireIfOpen() *handle {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.h != nil {
		f.h.users.Add(1)
	}
	return f.h
}

func (f *lazyFile) open() (h *handle, opened bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.h == nil {
		if f.retired != nil {
			return nil, false, f.retired
		}
		file, err := f.disk.OpenFile(f.path, false)
		if err != nil {
			return nil, false, f.suspectAfter(err)
		}
		f.adopt(file)
		opened = true
	}
	f.used = true
	f.h.users.Add(1)
	return f.h, opened, nil
}

// sync fsyncs the file, and opens it if necessary.
func (f *lazyFile) sync(syncer Syncer) error {
	h, err := f.acquire()
	if err != nil {
		return err
	}
	defer h.release()
	return syncer.Sync(h)
}

// adopt makes file the open one. The caller holds mu.
func (f *lazyFile) adopt(file vfs.File) {
	f.h = &handle{File: file, owner: f}
	f.h.users.Store(1)
	f.disk.files.opened(f)
}

// drop gives up the open file, which closes once its users have released it. The caller holds mu.
func (f *lazyFile) drop() {
	if f.h != nil {
		f.disk.files.dropped(f)
		f.h.release()
		f.h = nil
	}
}

// replace makes acquire return file, which is open already.
func (f *lazyFile) replace(file vfs.File) {
	defer f.disk.files.trim()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop()
	f.adopt(file)
}

// closeIdle closes the file if it was not used since the last call.
func (f *lazyFile) closeIdle() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.used {
		f.drop()
	}
	f.used = false
}

// detachResult is the result of detachIdle for a file.
type detachResult int

const (
	inUse    detachResult = iota // it is in use, or was used since the last call
	detached                     // the caller releases it
	setAside                     // it stays open until an fsync, which calls closable
)

// detachIdle takes the open file away unless it is needed. It never waits.
func (f *lazyFile) detachIdle() (*handle, detachResult) {
	if !f.mu.TryLock() {
		return nil, inUse
	}
	defer f.mu.Unlock()
	used, h := f.used, f.h
	f.used = false
	switch {
	case h == nil:
		return nil, inUse
	case f.keepUnsynced && h.setAside():
		return nil, setAside
	case used || h.users.Load() > 1:
		return nil, inUse
	}
	f.h = nil
	return h, detached
}

// closable is called after an fsync of a file that was set aside. The file may be another one
// meanwhile.
func (f *lazyFile) closable(h *handle) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.h == h {
		f.disk.files.closable(f)
	}
}

// closeNow closes the file once its users have released it. The next acquire opens it again.
func (f *lazyFile) closeNow() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop()
}

// retire is closeNow for good: acquire returns the error why from now on.
func (f *lazyFile) retire(why error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop()
	f.retired = why
}
