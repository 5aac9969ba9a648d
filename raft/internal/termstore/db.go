package termstore

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"balsa/internal/wire"
	"balsa/raft/internal/boltfile"
	"balsa/raft/internal/directory"
)

// DB keeps the terms and votes of all groups of a node in one bbolt file. It verifies the file when
// it opens it, and reads from memory afterwards. Writes of many groups share a transaction, so thousands of
// simultaneous elections need tens of fsyncs.
type DB struct {
	content atomic.Pointer[content] // a change is durable before it is visible
	file    boltfile.File[*bbolt.DB]
	io      chan struct{} // holds a token while file is used
	// BeforeCommit, if set, runs before each transaction. Tests make it slow, or let it fail.
	BeforeCommit atomic.Pointer[func(*bbolt.DB) error]

	mu      sync.Mutex  // guards the fields below
	next    *writeBatch // the changes that wait for the next transaction; nil if there are none
	writing bool        // commit runs
}

// Open opens a term store. It creates it if the file is empty or missing, unless used is set. It
// does not change a damaged file. logger may be nil.
func Open(path string, used bool, logger *slog.Logger) (*DB, error) {
	d := &DB{io: make(chan struct{}, 1)}
	d.file.Path, d.file.Logger = path, cmp.Or(logger, slog.New(slog.DiscardHandler))
	d.file.OpenDB, d.file.Fill, d.file.Compare = openBolt, d.fill, d.compare

	var check verifier
	tx, sealed := newContent().begin(), false
	info, err := boltfile.Read(path, func(bucket string, key, value []byte) error {
		if bucket != checksumBucket {
			tx.put(bucket, key, value)
		}
		return check.visit(bucket, key, value)
	})
	if err == nil {
		sealed, err = check.end(info)
	}
	d.content.Store(tx.result())
	switch {
	case errors.Is(err, boltfile.ErrEmpty) && !used:
		err = d.file.Replace(false)
	case errors.Is(err, boltfile.ErrDamaged):
		return nil, fmt.Errorf("%s is %w. Without its terms and votes the node could vote twice. Put the intact file "+
			"back, but no older copy. Or move the data directory away, and start with an empty one and "+
			"--join. For a single node see docs/cluster.md#damaged-metadata", path, err)
	case err != nil:
	case info.Flaw != nil:
		d.file.Logger.Warn("writing a damaged file anew, whose content is complete", "file", path, "err", info.Flaw)
		err = d.file.Replace(true)
	case len(tx.changed) == 0 && !sealed: // it may lack groupsBucket
		err = d.file.Replace(false)
	default:
		if err = d.file.Open(); err == nil && !sealed {
			err = d.write(nil)
		}
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open the term store: %w", err), d.Close())
	}
	return d, nil
}

func openBolt(path string, options *bbolt.Options) (*bbolt.DB, error) {
	options.NoFreelistSync = true
	return bbolt.Open(path, 0o600, options)
}

// commitBolt is db.Update. After a panic that would read the whole file on another goroutine, whose own
// panic nobody can catch.
func commitBolt(db *bbolt.DB, f func(*bbolt.Tx) error) error {
	tx, err := db.Begin(true)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // it does nothing after a commit
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// write makes changes durable, and then visible.
func (d *DB) write(changes []func(*Tx)) error {
	d.io <- struct{}{}
	defer func() { <-d.io }()
	tx := d.content.Load().begin()
	for _, change := range changes {
		change(tx)
	}
	next := tx.result()
	err := d.file.Write(tx.keys(), func() error {
		if before := d.BeforeCommit.Load(); before != nil {
			if err := (*before)(d.file.DB); err != nil {
				return err
			}
		}
		return commitBolt(d.file.DB, func(b *bbolt.Tx) error { return next.store(b, tx.changed) })
	})
	if err == nil {
		d.content.Store(next)
	}
	return err
}

func (d *DB) fill(db *bbolt.DB) error {
	content := d.content.Load()
	var keys [][]byte
	content.tree.Ascend(func(item item) bool {
		keys = append(keys, item.key)
		return true
	})
	return commitBolt(db, func(tx *bbolt.Tx) error {
		if _, err := tx.CreateBucket([]byte(groupsBucket)); err != nil {
			return err
		}
		return content.store(tx, keys)
	})
}

func (d *DB) compare(read func(boltfile.Visit) (boltfile.Info, error)) error {
	var check verifier
	info, err := read(check.visit)
	if err == nil {
		_, err = check.end(info)
	}
	if err == nil && check.sum != d.content.Load().sum {
		err = boltfile.Damagef("it differs from what this node has written")
	}
	return err
}

// Scrub verifies the file, and writes a damaged one anew. It returns the number of bytes that it has read.
func (d *DB) Scrub() int64 {
	d.io <- struct{}{}
	defer func() { <-d.io }()
	n, _ := d.file.Scrub() // the file logs the error, and Damage returns it
	return n
}

// Damage returns an error while the file is known to be damaged.
func (d *DB) Damage() error { return d.file.Damage() }

// Close closes the file.
func (d *DB) Close() error {
	d.io <- struct{}{}
	defer func() { <-d.io }()
	return d.file.Close()
}

// Read implements directory.Store.
func (d *DB) Read(key string, m wire.Message) error {
	if value, ok := d.content.Load().get(directoryBucket, []byte(key)); ok {
		return wire.Decode(value, m)
	}
	return nil
}

// Write implements directory.Store.
func (d *DB) Write(values directory.Values) error {
	return d.Change(func(tx *Tx) {
		for key, value := range values {
			tx.put(directoryBucket, []byte(key), value)
		}
	})
}
