package log

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/throttle"
	"balsa/log/batch"
	"balsa/log/journal"
)

type (
	// Offset is a record's Kafka offset in its partition.
	Offset = batch.Offset
	// Epoch is a leader epoch, which is the Raft term.
	Epoch = batch.Epoch
)

// Index is a Raft log index, starting at 1. Every batch has the next one, including internal
// batches, which consume no offset. A gap has several (see batch.Gap).
type Index uint64

var (
	// ErrOffsetOutOfRange means that the offset lies before the log start offset or beyond the log
	// end offset.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrIndexNotFound means that the index lies before the first index or beyond the last.
	ErrIndexNotFound = errors.New("raft index not in log")
	// ErrFailed means that a write or an fsync failed before. The log takes no more appends until
	// it is closed and opened again, because the kernel may have dropped the pages that it could
	// not write.
	ErrFailed = errors.New("log failed")
	// ErrCorrupt means that stored data is damaged in a way that no crash explains. Damaged data is
	// never skipped.
	ErrCorrupt = errors.New("log corrupt")
	// ErrClosed means that the log was closed.
	ErrClosed = errors.New("log closed")
)

// corrupt returns an ErrCorrupt that names the file, the position and the reason.
func corrupt(path string, pos int64, format string, args ...any) error {
	return fmt.Errorf("%w: %s at byte %d: %s", ErrCorrupt, path, pos, fmt.Sprintf(format, args...))
}

// Log is one partition's log. All methods may be called concurrently. Reads never wait for appends
// or fsyncs; methods that change the log exclude each other where necessary.
//
// Locks are taken in the order compactMu, adminMu, appendMu, syncMu, those of a segment's indexes,
// mu, and then those of the files. Only the first four are held during writes of the data, and
// readers take none of them.
type Log struct {
	dir    string
	fs     disk
	syncer Syncer
	now    func() time.Time
	memory *Memory
	budget *throttle.Disk // may be nil
	// journal makes small appends durable: see SyncByJournal. nil: every Sync fsyncs the segment.
	journal *journal.Writer

	compactMu sync.Mutex // one compaction at a time

	adminMu  sync.Mutex // serialises deleting files and writing the checkpoint
	saved    Index      // index of the checkpoint on disk; guarded by adminMu
	toDelete []*segment // removed from the log, but their files still exist; guarded by adminMu

	appendMu     sync.Mutex    // serialises changes to the end of the log
	slots        []slot        // scratch of Append
	bufs         [][]byte      // scratch of Append
	indexer      indexer       // decides which batches of the active segment get an index entry
	preallocated preallocation // zeros behind the data of the active segment

	syncMu     sync.Mutex // one fsync of the data at a time
	background sync.WaitGroup
	flushing   atomic.Bool // a background fsync is running

	mu         sync.RWMutex // guards everything below; never held during I/O
	config     Config
	segments   []*segment // never empty while open; copied on change; the last one is active
	nextIndex  Index
	nextOffset Offset
	prevEpoch  Epoch
	epochs     epochs
	cleanedTo  Offset // the log is compacted up to this offset
	durable    Index  // last index known to be fsynced, in its segment or in the journal
	synced     int64  // bytes of the active segment that were fsynced there
	journaled  int64  // bytes of the active segment up to which all were handed to the journal or fsynced there
	tail       []byte // the last bytes of the active segment, if they may go to the journal
	size       int64
	ring       ring
	generation uint64    // counts removals of segments and entries; see view
	dirtySince time.Time // when the oldest entry was appended that is not durable; zero if all are
	// activeSince is when the active segment got its first data batch, or when the log was opened
	// if it had one already. Zero while it has none.
	activeSince time.Time
	inherited   Offset       // base of the segment that was active and had data at Open; else -1
	aborted     []AbortedTxn // not in a transaction index yet, ordered by Last; never changed in place
	lastAborted Offset       // Last of the newest known; -1 when there is none
	failed      error
	closing     bool // Close was called: no compaction may begin
	closed      bool
	// stopCompaction cancels the running compaction; nil when none is running.
	stopCompaction context.CancelFunc
	recovery       Recovery
	absent         absentSegments // constant after Open

	usesJournal atomic.Bool // the journal has taken the last bytes that it was offered
	discarded   atomic.Bool // see Discard

	activity atomic.Uint64 // counts appends and reads, so that Tick recognises an idle log
	idle     idleness      // guarded by adminMu
}

// Recovery is the work that Open had to do to recover the log.
type Recovery struct {
	ScannedBytes   int64 // bytes of batches that were read to find the end of the log
	CutBytes       int64 // bytes of a torn append that were cut off, without preallocated zeros
	RebuiltIndexes int
}

// Recovery returns the work that Open had to do. It also counts indexes that were rebuilt since.
func (l *Log) Recovery() Recovery {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.recovery
}

// Dir returns the directory that holds the log.
func (l *Log) Dir() string { return l.dir }

// FirstIndex returns the index of the first batch; LastIndex+1 when the log is empty.
func (l *Log) FirstIndex() Index {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.segments[0].baseIndex
}

// LastIndex returns the index of the last batch; FirstIndex-1 when the log is empty.
func (l *Log) LastIndex() Index {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.nextIndex - 1
}

// LastEntry returns LastIndex and LastEpoch at the same moment.
func (l *Log) LastEntry() (Index, Epoch) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.nextIndex - 1, l.lastEpoch()
}

// DurableIndex returns the last index known to be fsynced, in its segment or in the journal.
func (l *Log) DurableIndex() Index {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.durable
}

// PrevEpoch returns the epoch of the batch at FirstIndex-1; 0 if there never was one.
func (l *Log) PrevEpoch() Epoch {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.prevEpoch
}

// FirstOffset returns the base offset of the first segment.
func (l *Log) FirstOffset() Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.segments[0].base
}

// NextOffset returns the log end offset: the offset of the next record.
func (l *Log) NextOffset() Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.nextOffset
}

// LastEpoch returns the epoch of the last batch; PrevEpoch when the log is empty.
func (l *Log) LastEpoch() Epoch {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.lastEpoch()
}

func (l *Log) lastEpoch() Epoch { return l.epochs.last(l.prevEpoch) }

// Epochs returns the first entry of each epoch, oldest first.
func (l *Log) Epochs() []EpochStart {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return append([]EpochStart(nil), l.epochs...)
}

// EpochEnd answers OffsetForLeaderEpoch: it returns the largest epoch <= e that has entries, and
// the offset where it ends (the log end offset for the last epoch). ok is false when e is older
// than the epochs known.
func (l *Log) EpochEnd(e Epoch) (epoch Epoch, end Offset, ok bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.epochs.end(e, l.nextOffset)
}

// Size returns the size of all segments in bytes, without indexes and preallocated zeros.
func (l *Log) Size() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.size
}

// Failed returns the ErrFailed that made the log refuse changes; nil while it works.
func (l *Log) Failed() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.failed
}

// fail makes the log refuse all further changes. It returns the error of the first failure.
func (l *Log) fail(cause error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed == nil {
		l.failed = fmt.Errorf("%w: %s: %w", ErrFailed, l.dir, cause)
	}
	return l.failed
}

// usable returns nil if the log accepts changes, else ErrClosed or the ErrFailed.
func (l *Log) usable() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return ErrClosed
	}
	return l.failed
}

// SetConfig changes the configuration. It applies from the next append on.
func (l *Log) SetConfig(c Config) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.config = c.withDefaults()
}

// FlushesEveryAppend returns Config.FlushEveryAppend.
func (l *Log) FlushesEveryAppend() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.config.FlushEveryAppend
}

func (l *Log) batchTimes() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.config.BatchTimes
}

// active returns the segment that is appended to. The caller holds mu.
func (l *Log) active() *segment { return l.segments[len(l.segments)-1] }
