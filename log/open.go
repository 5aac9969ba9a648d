package log

import (
	"errors"
	"fmt"
	"path"

	"balsa/internal/diskerr"
	"balsa/log/journal"
	"balsa/log/vfs"
)

// Open opens the log in dir, or creates it. The returned Checkpoint is the last one saved; zero if
// there is none.
//
// Open reads only the data that was written after the last clean point, and cuts off a torn append.
// ErrCorrupt means damage, which Open leaves as it is. ErrFailed means that the disk failed to write. Open
// may be tried again then, because it rewrites all data that the disk may lack.
func Open(dir string, opts Options) (*Log, Checkpoint, error) {
	opts = opts.withDefaults()
	dir = path.Clean(dir)
	l := &Log{
		dir: dir, fs: disk{opts.FS, opts.Files}, syncer: opts.Syncer, now: opts.Now, config: opts.Config,
		memory: opts.Memory, budget: opts.Budget,
	}
	c, err := l.open(opts.Journal)
	if err != nil {
		for _, s := range l.segments {
			s.retire(ErrClosed)
		}
		l.journal.Close(false)
		if diskerr.IsCorrupt(err) {
			err = fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		return nil, Checkpoint{}, fmt.Errorf("open log %s: %w", dir, err)
	}
	return l, c, nil
}

func (l *Log) open(j *journal.Journal) (Checkpoint, error) {
	if err := l.fs.MkdirAll(l.dir); err != nil {
		return Checkpoint{}, err
	}
	var err error
	if l.journal, err = j.Writer(l.dir, l.syncForJournal); err != nil {
		if errors.Is(err, journal.ErrCorrupt) {
			return Checkpoint{}, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		return Checkpoint{}, fmt.Errorf("%w: %w", ErrFailed, err)
	}
	c, err := readCheckpoint(l.fs, l.dir)
	if err != nil {
		return Checkpoint{}, err
	}
	if c != nil && c.reset {
		s := c.segments[0].open(l.fs, l.dir)
		err := finishReset(l.fs, l.dir, c, s)
		s.retire(ErrClosed)
		if err != nil {
			return Checkpoint{}, fmt.Errorf("finish reset: %w", err)
		}
	}
	r := recovery{fs: l.fs, syncer: l.syncer, dir: l.dir, checkpoint: c, interval: int64(l.config.IndexIntervalBytes)}
	err = r.inspect()
	if err == nil && r.empty {
		err = l.journal.Forget() // of an earlier log in this directory
	}
	if err == nil {
		err = r.apply()
	}
	l.segments = r.segments
	if err != nil {
		return Checkpoint{}, err
	}
	l.adopt(&r)
	if err := l.findLastAborted(); err != nil {
		return Checkpoint{}, err
	}
	if c == nil { // if there is a checkpoint, an earlier Open did this
		// This comes after the fsync of l.dir, which on most file systems leaves it nothing to write.
		return Checkpoint{}, l.fs.SyncDir(path.Dir(l.dir))
	}
	l.saved, l.cleanedTo = c.Index, max(c.cleanedTo, l.segments[0].base)
	return c.Checkpoint, nil
}

// adopt copies the results of recovery into the log.
func (l *Log) adopt(r *recovery) {
	active := r.segments[len(r.segments)-1]
	l.nextIndex, l.nextOffset = r.next, r.nextOffset
	l.prevEpoch, l.epochs = r.prevEpoch, r.epochs
	l.durable, l.synced = r.next-1, active.size
	l.recovery, l.absent = r.stats, absentBefore(r.checkpoint, r.segments[0])
	for _, s := range r.segments {
		l.size += s.size
	}
	l.inherited = -1
	if l.nextOffset > active.base {
		l.activeSince, l.inherited = l.now(), active.base
	}
	l.indexer = l.config.indexer(l.lastEpoch(), active.maxTimestamp)
	l.preallocated.longerOnDisk = !r.empty // the previous process may have preallocated, and cut it without an fsync
}

func readCheckpoint(fsys vfs.FS, dir string) (*checkpointFile, error) {
	b, err := fsys.ReadFile(checkpointPath(dir))
	if isNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	c, err := parseCheckpoint(b)
	if err != nil {
		return nil, corrupt(checkpointPath(dir), 0, "%v", err)
	}
	return c, nil
}

// finishReset deletes all segments and creates s, the only one in the checkpoint of a reset. It may
// be repeated after a crash.
func finishReset(fsys vfs.FS, dir string, c *checkpointFile, s *segment) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		switch path.Ext(name) {
		case dataSuffix, indexSuffix, txnSuffix, tempSuffix:
			if err := removeIfThere(fsys, path.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	if err := s.create(); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	done := *c
	done.reset = false
	return writeCheckpoint(fsys, dir, &done)
}
