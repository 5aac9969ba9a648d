package scratch

import (
	"errors"
	"io"
	"io/fs"
	"path"
	"sync"
	"sync/atomic"

	"balsa/log/vfs"
)

// maxTail is the most bytes of a file that are in memory.
const maxTail = 16 << 10

// content holds the bytes of a file: first those in the spill file, then the tail.
type content struct {
	disk      vfs.FS
	spillPath string
	users     atomic.Int32 // the name, and each open file

	mu      sync.RWMutex // guards the fields below and the spill file
	exists  bool         // the spill file was created
	spilled int64
	tail    []byte
}

// release deletes the spill file after the last user.
func (c *content) release() error {
	if c.users.Add(-1) > 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tail = nil; !c.exists {
		return nil
	}
	return c.disk.Remove(c.spillPath)
}

// onDisk calls use with the spill file. If that does not exist, the caller must hold mu for writing.
func (c *content) onDisk(use func(vfs.File) error) error {
	if !c.exists {
		if err := c.disk.MkdirAll(path.Dir(c.spillPath)); err != nil {
			return err
		}
	}
	f, err := c.disk.OpenFile(c.spillPath, !c.exists)
	if err != nil {
		return err
	}
	if !c.exists {
		c.exists = true
	}
	return errors.Join(use(f), f.Close())
}

func (c *content) size() int64 { return c.spilled + int64(len(c.tail)) }

// resizeTail makes the file end at size, which must not lie in the spill file.
func (c *content) resizeTail(size int64) {
	n := int(size - c.spilled)
	c.tail = append(c.tail[:min(n, len(c.tail))], make([]byte, max(n-len(c.tail), 0))...)
}

// ReadAt implements io.ReaderAt.
func (c *content) ReadAt(p []byte, off int64) (n int, err error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if early := int(min(c.spilled-off, int64(len(p)))); early > 0 {
		err = c.onDisk(func(f vfs.File) (err error) {
			if n, err = f.ReadAt(p[:early], off); n == early {
				return nil
			}
			return err
		})
		if err != nil {
			return n, err
		}
	}
	if at := off + int64(n) - c.spilled; n < len(p) && at < int64(len(c.tail)) {
		n += copy(p[n:], c.tail[at:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// WriteAt implements io.WriterAt.
func (c *content) WriteAt(p []byte, off int64) (int, error) { return c.WritevAt([][]byte{p}, off) }

// WritevAt implements vfs.File. After an error the file has its former size.
func (c *content) WritevAt(bufs [][]byte, off int64) (int, error) {
	total := 0
	for _, b := range bufs {
		total += len(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	end := max(off+int64(total), c.size())
	if off < c.spilled || end-c.spilled > maxTail {
		if err := c.spill(bufs, off, end); err != nil {
			return 0, err
		}
		return total, nil
	}
	c.resizeTail(end)
	rest := c.tail[off-c.spilled:]
	for _, b := range bufs {
		rest = rest[copy(rest, b):]
	}
	return total, nil
}

// spill writes the tail to the spill file, and then bufs at off. end is the file's new size.
func (c *content) spill(bufs [][]byte, off, end int64) error {
	return c.onDisk(func(f vfs.File) (err error) {
		switch {
		case len(c.tail) == 0:
		case off == c.size():
			bufs, off = append([][]byte{c.tail}, bufs...), c.spilled
		default:
			_, err = f.WriteAt(c.tail, c.spilled)
		}
		if err == nil {
			_, err = f.WritevAt(bufs, off)
		}
		if err != nil {
			return errors.Join(err, f.Truncate(c.spilled)) // a part must not keep the disk full
		}
		c.spilled, c.tail = end, nil
		return nil
	})
}

// Truncate implements vfs.File.
func (c *content) Truncate(size int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if size >= c.spilled && size-c.spilled <= maxTail {
		c.resizeTail(size)
		return nil
	}
	if size > c.spilled {
		return c.spill([][]byte{{0}}, size-1, size)
	}
	return c.onDisk(func(f vfs.File) error {
		if err := f.Truncate(size); err != nil {
			return err
		}
		c.spilled, c.tail = size, nil
		return nil
	})
}

// Size implements vfs.File.
func (c *content) Size() (int64, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.size(), nil
}

// file is an open file.
type file struct {
	*content
	name   string
	closed atomic.Bool
}

// Name implements vfs.File.
func (f *file) Name() string { return f.name }

// Sync does nothing.
func (*file) Sync() error { return nil }

// Close implements io.Closer.
func (f *file) Close() error {
	if f.closed.Swap(true) {
		return fs.ErrClosed
	}
	return f.release()
}
