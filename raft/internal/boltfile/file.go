//nolint:forbidigo // bbolt keeps its files outside log/vfs
package boltfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"balsa/internal/diskerr"
)

// damagedSuffix ends the name under which Replace keeps the previous file. Only the latest one is kept.
const damagedSuffix = ".damaged"

// File is a bbolt file whose owner has the whole content in memory, and reads only from there. If the
// file is damaged while it is open, File writes it anew. Calls must not overlap, except those of Damage.
type File[DB io.Closer] struct {
	Path string
	// OpenDB opens or creates the database. It may add to the options.
	OpenDB func(path string, options *bbolt.Options) (DB, error)
	// Fill writes the owner's content to an empty database.
	Fill func(DB) error
	// Compare reads the file with read, and returns ErrDamaged if it differs from the owner's content.
	Compare func(read func(Visit) (Info, error)) error
	Logger  *slog.Logger

	// DB is valid during the function of Write.
	DB DB

	file        *os.File    // that of DB; nil while DB is not open
	dir         fs.FileInfo // of the file's folder; nil before Open and after Close
	transaction uint64      // the last one; 0 after a failed write, which may have taken effect
	damage      atomic.Pointer[error]
}

// Open opens a file that Read has found flawless, and makes its name durable.
func (f *File[DB]) Open() (err error) {
	dir, err := os.Stat(filepath.Dir(f.Path))
	if err != nil {
		return err
	}
	// Otherwise a power cut could remove the file, or bring back its predecessor.
	folder := filepath.Dir(f.Path)
	if err := errors.Join(fsync(folder), diskerr.OfParent(fsync(filepath.Dir(folder)))); err != nil {
		return err
	}
	var file *os.File
	options := &bbolt.Options{Timeout: time.Second}
	options.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag&^os.O_CREATE, mode)
		return file, err
	}
	if f.DB, err = f.OpenDB(f.Path, options); err != nil {
		return fmt.Errorf("open %s: %w", f.Path, err)
	}
	f.file, f.dir = file, dir
	info, _ := read(file, [][]byte{}, nil) // after an error the first write checks the whole file
	f.transaction = info.Transaction
	return nil
}

// Replace writes the owner's content to a new file, and opens it. A crash leaves the previous file or the new
// one. keep says whether the previous file stays, see damagedSuffix.
func (f *File[DB]) Replace(keep bool) error {
	fresh := f.Path + ".new"
	if err := f.create(fresh); err != nil {
		_ = os.Remove(fresh) // it only takes space
		return fmt.Errorf("write %s: %w", fresh, err)
	}
	if keep { // the content is safe in the new file, so a file system without links is no obstacle
		_ = os.Remove(f.Path + damagedSuffix)
		_ = os.Link(f.Path, f.Path+damagedSuffix)
	}
	_ = f.close() // that file is given up
	if err := os.Rename(fresh, f.Path); err != nil {
		return err
	}
	return f.Open()
}

func (f *File[DB]) create(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := f.OpenDB(path, &bbolt.Options{Timeout: time.Second})
	if err != nil {
		return err
	}
	return errors.Join(f.Fill(db), db.Close())
}

func fsync(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// Write calls commit, which commits one transaction on DB. keys has the keys that it puts or deletes. If it
// is nil, the whole file is checked first. The owner changes its memory only after Write has succeeded.
func (f *File[DB]) Write(keys [][]byte, commit func() error) error {
	if f.dir == nil {
		return fmt.Errorf("write %s: %w", f.Path, fs.ErrClosed)
	}
	slices.SortFunc(keys, bytes.Compare)
	if err := f.write(keys, commit); f.file != nil || !errors.Is(err, ErrDamaged) {
		return err
	}
	return f.write(keys, commit) // bbolt has panicked, so this writes the file anew first
}

func (f *File[DB]) write(keys [][]byte, commit func() error) error {
	if f.file == nil || f.transaction == 0 || f.Damage() != nil || f.check(keys) != nil {
		if _, err := f.Scrub(); err != nil {
			return err
		}
	}
	before := f.transaction
	f.transaction = 0
	if err := f.guard(commit); err != nil {
		return err
	}
	f.transaction = before + 1
	return nil
}

// check reads the pages that a write of keys needs.
func (f *File[DB]) check(keys [][]byte) error {
	info, err := read(f.file, keys, nil)
	if err == nil && info.Transaction != f.transaction {
		return ErrDamaged
	}
	return cmp.Or(err, info.Flaw)
}

// guard turns a panic or a fault of bbolt into an error. The damage may be younger than the check, or be
// the name of a bucket.
func (f *File[DB]) guard(commit func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			_ = f.file.Close() // not DB, whose locks may still be held
			f.file, err = nil, fmt.Errorf("%s is %w", f.Path, Damagef("%v", cause))
		}
	}()
	return commit()
}

// Scrub compares the whole file with the owner's content, and writes it anew if it is damaged. It returns the
// number of bytes that it has read, and an error if the file stays damaged.
func (f *File[DB]) Scrub() (int64, error) {
	if f.dir == nil {
		return 0, nil
	}
	n, damage := f.compare()
	if damage == nil {
		f.damage.Store(nil)
		return n, nil
	}
	damage = fmt.Errorf("%s is %w", f.Path, damage)
	err := f.InPlace()
	if err == nil {
		err = f.Replace(true)
	}
	if err == nil {
		f.Logger.Warn("wrote a damaged file anew from memory; check the disk", "err", damage)
		f.damage.Store(nil)
		return n, nil
	}
	err = fmt.Errorf("%w, and cannot be written anew: %w", damage, err)
	if f.damage.Swap(&err) == nil {
		f.Logger.Error("a file is damaged; repair the disk before this node stops", "err", err)
	}
	return n, err
}

func (f *File[DB]) compare() (int64, error) {
	if f.file == nil {
		return 0, Damagef("a write has failed")
	}
	var info Info
	err := f.Compare(func(visit Visit) (_ Info, err error) {
		info, err = read(f.file, nil, visit)
		return info, cmp.Or(err, info.Flaw)
	})
	if err != nil {
		return info.Bytes, err
	}
	if f.transaction != 0 && info.Transaction != f.transaction {
		return info.Bytes, Damagef("it has transaction %d instead of %d", info.Transaction, f.transaction)
	}
	f.transaction = info.Transaction
	named, err := os.Stat(f.Path)
	if open, _ := f.file.Stat(); err == nil && open != nil && !os.SameFile(named, open) && f.InPlace() == nil {
		return info.Bytes, Damagef("another file has taken its place")
	}
	return info.Bytes, nil
}

// InPlace returns an error if the path no longer leads to the file's folder, or to no file. A volume may have
// been mounted or unmounted there, so nothing must be written.
func (f *File[DB]) InPlace() error {
	if _, err := os.Stat(f.Path); err != nil {
		return err
	}
	dir, err := os.Stat(filepath.Dir(f.Path))
	if err == nil && !os.SameFile(dir, f.dir) {
		return fmt.Errorf("another folder has taken the place of %s", filepath.Dir(f.Path))
	}
	return err
}

// Damage returns the error of the last Scrub.
func (f *File[DB]) Damage() error {
	if err := f.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// Close scrubs the file, because the memory is about to be lost, and closes it.
func (f *File[DB]) Close() error {
	_, err := f.Scrub()
	f.dir = nil
	return errors.Join(err, f.close())
}

func (f *File[DB]) close() error {
	if f.file == nil {
		return nil
	}
	f.file = nil
	return f.DB.Close()
}
