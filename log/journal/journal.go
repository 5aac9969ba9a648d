// Package journal makes small writes to many files durable with one fsync.
//
// The logs of a node write their records to their own files. To make a few of these bytes durable,
// a log hands them to the journal as well. All bytes that arrive while the journal fsyncs its file
// share the next write and the next fsync. The log's own file is fsynced later, in the background,
// before the journal needs the space again.
//
// The package promises:
//
//   - Bytes are durable when the journal says so. If a power cut removes them from their own file,
//     Open writes them back before any log is opened.
//
//   - The journal uses at most Config.Files files of Config.FileBytes, unless Config.Growth
//     allows more, and none while the node is idle. When it is nearly full, writes wait for up to
//     two seconds. If it gets no room or cannot write, it refuses bytes, and the logs fsync their
//     own files. Bytes that cannot be written to their own file are kept beside the journal.
//
// In return, a log calls Writer.Forget before it removes bytes from a file or uses the name of a
// file again. Otherwise a crash could bring the old bytes back.
//
// log/FORMAT.md describes the files. docs/internals/adr/0019-journal.md has the reasons.
package journal

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"balsa/internal/histogram"
	"balsa/log/vfs"
)

const (
	// Dir is the journal's directory in the data directory.
	Dir = "journal"
	// obsolete is the name of a journal that is being deleted.
	obsolete = "journal.deleted"

	defaultFileBytes = 4 << 20
	defaultFiles     = 8
	defaultLeastLogs = 4
	defaultLogBytes  = 512 << 10

	// recently is the time in which logs count as active together.
	recently = 100 * time.Millisecond

	// idleInterval is how often the journal looks whether it is idle, and how long it pauses at
	// least after a failed write.
	idleInterval = 15 * time.Second
)

// ErrCorrupt means that the journal lacks data in a way that no crash explains.
var ErrCorrupt = errors.New("journal corrupt")

// Config configures a Journal.
type Config struct {
	FS vfs.FS
	// Root is the data directory. The journal names the files that it covers by their path in it.
	Root   string
	Logger *slog.Logger
	// Logs tells lost files from deleted ones. Nil: missing files were deleted.
	Logs *Logs
	// FileBytes and Files limit the journal's size. Zero values mean 8 files of 4 MiB.
	FileBytes int64
	Files     int
	// Growth allows more files for many logs. It may be nil.
	Growth *Growth
	// LogBytes is how many bytes the journal takes for each log that it covers, until the logs
	// fsync their own files. So more logs cause no more fsyncs, as long as these bytes fit into
	// half of the files. Zero means 512 KiB.
	LogBytes int64
	// LeastLogs is how many logs must have asked for an fsync within the last moment. Fewer are
	// faster if each fsyncs its own file. Zero means 4.
	LeastLogs int
}

// Growth lets a journal use more than Config.Files files.
type Growth struct {
	// MostFiles returns how many files the journal may use now. When the number falls, the journal
	// deletes files as they become free. Open reads all files into memory. MostFiles must not block.
	MostFiles func() int
}

// Logs knows which logs should exist. Config points to it, so that Config stays comparable.
type Logs struct {
	// Needed reports whether the log in a directory below Config.Root should exist. If its files are missing,
	// the journal keeps their bytes until they are back.
	Needed func(dir string) bool
}

// Journal is the journal of a node. Its methods are safe for concurrent use.
type Journal struct {
	config Config
	dir    string
	id     uint64 // random, so that no producer can write bytes that look like a block
	stop   chan struct{}
	wake   chan struct{} // asks flushLoop to flush writers
	syncs  histogram.Histogram
	done   sync.WaitGroup

	// io is held by the goroutine that writes to the journal's files or deletes them. It is taken
	// before mu.
	io       sync.Mutex
	used     []*file // oldest first; blocks are written to the last one
	spare    []*file // their blocks are not needed any more
	deleting bool    // no block in used is needed, and the directory may be gone
	end      int64   // where the next block begins in the last file
	block    uint64  // number of the last block

	mu         sync.Mutex
	queue      []byte // the next block, beginning with room for its header
	waiting    []func(error)
	otherQueue []byte // buffers of the last block, for the one after the next
	otherWait  []func(error)
	committing bool               // commit runs
	oldest     uint64             // number of the oldest file that a recovery reads
	current    uint64             // number of the file that is written to; the first is 1
	flushed    uint64             // files up to this number hold only bytes that their own files have
	writers    map[string]*Writer // by directory
	activity   activity
	most       int           // the number of files that it may use now
	window     int           // how many of them may have bytes that the logs have not fsynced
	waited     uint64        // the file in which awaitRoom has waited last
	freed      chan struct{} // closed by endWait; nil if nobody has waited since
	// failure is the reason why the journal takes no bytes; nil while it works. After a failure it
	// begins anew, but only when all bytes that were handed over are durable in their own files.
	failure error
	closed  bool
}

// errFull means that the logs were not fsynced in time.
var errFull = errors.New("the journal is full")

// Open replays the journal in the data directory: it writes the journal's bytes to the files of the
// logs, makes them durable, and deletes the journal. It must be called before these files are used.
// The new journal is empty.
func Open(c Config) (*Journal, error) {
	c.Root = path.Clean(c.Root)
	if c.FileBytes == 0 {
		c.FileBytes = defaultFileBytes
	}
	if c.Files == 0 {
		c.Files = defaultFiles
	}
	if c.LogBytes == 0 {
		c.LogBytes = defaultLogBytes
	}
	if c.LeastLogs == 0 {
		c.LeastLogs = defaultLeastLogs
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	var id [8]byte
	if _, err := rand.Read(id[:]); err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	j := &Journal{
		config: c, dir: path.Join(c.Root, Dir), id: binary.BigEndian.Uint64(id[:]), oldest: 1,
		most: c.Files, window: c.Files / 2, writers: map[string]*Writer{},
		queue: make([]byte, headerSize), otherQueue: make([]byte, headerSize),
		stop: make(chan struct{}), wake: make(chan struct{}, 1),
	}
	if err := j.recover(); err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	j.done.Go(j.flushLoop)
	return j, nil
}

// Close deletes the journal if all bytes in it are durable in their own files. That is so if all
// writers were closed without an error. Otherwise the next Open replays it.
func (j *Journal) Close() error {
	j.mu.Lock()
	if j.closed {
		j.mu.Unlock()
		return nil
	}
	j.closed = true
	j.mu.Unlock()
	close(j.stop)
	j.done.Wait()
	j.flush(true)
	empty, err := j.clear()
	if err != nil {
		return fmt.Errorf("close journal: %w", err)
	}
	if !empty {
		j.config.Logger.Warn("the journal holds data of partitions that could not be closed; the next start needs it")
		j.io.Lock()
		defer j.io.Unlock()
		j.closeFiles()
	}
	return nil
}

// SyncTimes returns how long the fsyncs of the journal's own files took. A nil Journal has had none.
func (j *Journal) SyncTimes() *histogram.Histogram {
	if j == nil {
		return new(histogram.Histogram)
	}
	return &j.syncs
}

// Writer returns the writer for the files in dir, which lies in the data directory. If the journal
// still covers files there, because their log failed, it first makes them durable as Open does.
// flush must fsync the files; it is called in the background. Only one writer of a directory may
// be open at a time. A nil Journal returns a nil Writer.
func (j *Journal) Writer(dir string, flush func() error) (*Writer, error) {
	if j == nil {
		return nil, nil
	}
	name, err := j.relative(dir)
	if err != nil {
		return nil, err
	}
	j.mu.Lock()
	w := j.writers[name]
	if w == nil {
		w = &Writer{journal: j, dir: name}
		j.writers[name] = w
	}
	failed := w.oldest != 0 || w.aside
	j.mu.Unlock()
	if failed {
		if err := w.restore(); err != nil {
			return nil, fmt.Errorf("restore %s from the journal: %w", dir, err)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.writers[name] = w // flush drops writers that are not open
	w.flush, w.aside = flush, false
	return w, nil
}

// relative returns the path of dir in the data directory.
func (j *Journal) relative(dir string) (string, error) {
	root, dir := j.config.Root, path.Clean(dir)
	if root == "." && !path.IsAbs(dir) {
		return dir, nil
	}
	prefix := root + "/"
	if root == "/" {
		prefix = root
	}
	if len(dir) <= len(prefix) || dir[:len(prefix)] != prefix {
		return "", fmt.Errorf("%s is not in the journal's data directory %s", dir, root)
	}
	return dir[len(prefix):], nil
}
