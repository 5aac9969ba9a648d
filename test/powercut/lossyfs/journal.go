package main

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
)

const pageSize = 4096

// graveyard is a directory below the root. It keeps unlinked files until their directory is synced.
const graveyard = ".lossyfs"

// journal records how to undo every change that was not fsynced. The content of a file is durable
// up to its last fsync, a name up to the last fsync of its directory. The journal works on the
// backing directory, so tests need no FUSE.
type journal struct {
	mu      sync.Mutex
	root    string
	files   map[uint64]*fileUndo // by inode number
	dirs    map[uint64][]nameOp  // by the directory's inode number, oldest first
	buried  int
	crashed bool
	trouble trouble
	healed  sync.Cond // of mu: a stall has ended
}

// trouble is a fault of a disk that has power.
type trouble int

const (
	healthy trouble = iota
	stalled         // every operation that changes something waits
	failing         // each fsync fails
)

// ail begins or ends trouble.
func (j *journal) ail(t trouble) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.trouble = t
	j.healed.Broadcast()
}

// fileUndo has the state of a file at its last fsync, for the parts that have changed since.
type fileUndo struct {
	size  int64            // at the last fsync
	pages map[int64][]byte // durable content by page number; the last page of a file may be shorter
	// dropped has the durable content of pages that a failed fsync did not write. As on Linux these
	// pages count as clean: a later fsync writes them only if they have changed again.
	dropped map[int64][]byte
}

func newFileUndo(size int64) *fileUndo {
	return &fileUndo{size: size, pages: map[int64][]byte{}, dropped: map[int64][]byte{}}
}

// nameOp is a change of a directory that is not durable yet.
type nameOp struct {
	name   string
	undo   nameUndo
	from   uint64 // renamed: the directory it came from
	old    string // renamed: the name it had there
	buried string // removed or replaced: the place of the file in the graveyard
}

type nameUndo int

const (
	created nameUndo = iota
	removed
	renamed
)

func newJournal(root string) (*journal, error) {
	if err := os.MkdirAll(filepath.Join(root, graveyard), 0o700); err != nil {
		return nil, fmt.Errorf("make graveyard: %w", err)
	}
	j := &journal{root: root, files: map[uint64]*fileUndo{}, dirs: map[uint64][]nameOp{}}
	j.healed.L = &j.mu
	return j, nil
}

func inodeOf(path string) (uint64, error) {
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil {
		return 0, err
	}
	return st.Ino, nil
}

// opened returns the undo record of a file. If the journal does not know the file yet, its present
// content counts as durable.
func (j *journal) opened(f *os.File) (*fileUndo, error) {
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		return nil, err
	}
	u := j.files[st.Ino]
	if u == nil {
		u = newFileUndo(st.Size)
		j.files[st.Ino] = u
	}
	return u, nil
}

// beforeWrite saves the durable content of the pages that a write of n bytes at off will change.
func (j *journal) beforeWrite(f *os.File, off, n int64) error {
	u, err := j.opened(f)
	if err != nil {
		return err
	}
	for p := off / pageSize; p*pageSize < off+n; p++ {
		if _, saved := u.pages[p]; saved {
			continue
		}
		if old, dropped := u.dropped[p]; dropped {
			u.pages[p] = old
			delete(u.dropped, p)
			continue
		}
		old := make([]byte, max(0, min(pageSize, u.size-p*pageSize)))
		if _, err := f.ReadAt(old, p*pageSize); err != nil && len(old) > 0 {
			return fmt.Errorf("save page %d of %s: %w", p, f.Name(), err)
		}
		u.pages[p] = old
	}
	return nil
}

// beforeTruncate saves the content that a truncation will cut off.
func (j *journal) beforeTruncate(f *os.File, size int64) error {
	u, err := j.opened(f)
	if err != nil || size >= u.size {
		return err
	}
	return j.beforeWrite(f, size, u.size-size)
}

// synced makes a file's present content durable.
func (j *journal) synced(f *os.File) error {
	var st syscall.Stat_t
	if err := syscall.Fstat(int(f.Fd()), &st); err != nil {
		return err
	}
	synced := newFileUndo(st.Size)
	if u := j.files[st.Ino]; u != nil {
		synced.dropped = u.dropped
	}
	j.files[st.Ino] = synced
	return nil
}

// syncFailed records a failed fsync of a file.
func (j *journal) syncFailed(f *os.File) error {
	u, err := j.opened(f)
	if err != nil {
		return err
	}
	maps.Copy(u.dropped, u.pages)
	clear(u.pages)
	return nil
}

// dirSynced makes a directory's present names durable.
func (j *journal) dirSynced(dir string) error {
	ino, err := inodeOf(dir)
	if err != nil {
		return err
	}
	j.settle(ino)
	return nil
}

// settle makes the changes of a directory durable. It forgets how to undo them, and deletes the
// removed files and directories from the graveyard.
func (j *journal) settle(dir uint64) {
	ops := j.dirs[dir]
	delete(j.dirs, dir)
	for _, op := range ops {
		if op.buried != "" {
			j.forget(op.buried)
			os.RemoveAll(op.buried)
		}
	}
}

// forget drops the records of everything below a path that is removed for good. Its inode numbers
// may be used again, even for a file where there was a directory.
func (j *journal) forget(path string) {
	_ = filepath.WalkDir(path, func(path string, _ fs.DirEntry, err error) error {
		if ino, failed := inodeOf(path); err == nil && failed == nil {
			delete(j.files, ino)
			j.settle(ino)
		}
		return nil
	})
}

// create records a new name. A new file has no durable content.
func (j *journal) create(dir, name string) error {
	if ino, err := inodeOf(filepath.Join(dir, name)); err == nil {
		j.files[ino] = newFileUndo(0)
	}
	return j.note(dir, nameOp{name: name, undo: created})
}

func (j *journal) note(dir string, op nameOp) error {
	ino, err := inodeOf(dir)
	if err != nil {
		return err
	}
	j.dirs[ino] = append(j.dirs[ino], op)
	return nil
}

// bury moves a file or directory to the graveyard instead of removing it.
func (j *journal) bury(path string) (string, error) {
	j.buried++
	to := filepath.Join(j.root, graveyard, fmt.Sprint(j.buried))
	return to, os.Rename(path, to)
}

func (j *journal) remove(dir, name string) error {
	grave, err := j.bury(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	return j.note(dir, nameOp{name: name, undo: removed, buried: grave})
}

// rename records a change of the target directory.
func (j *journal) rename(fromDir, old, toDir, name string) error {
	op := nameOp{name: name, undo: renamed, old: old}
	var err error
	if op.from, err = inodeOf(fromDir); err != nil {
		return err
	}
	to := filepath.Join(toDir, name)
	if _, err := os.Lstat(to); err == nil {
		if op.buried, err = j.bury(to); err != nil {
			return err
		}
	}
	if err := os.Rename(filepath.Join(fromDir, old), to); err != nil {
		return err
	}
	return j.note(toDir, op)
}

// loss counts the changes that a crash has undone.
type loss struct {
	PagesLost, PagesKept, NamesLost, NamesKept int
}

// crash changes the backing directory to the state of a disk after a power cut. Each unsynced page
// survives with a probability of keep percent, because the kernel may have written it back. Of the
// unsynced changes of a directory only the oldest survive, because file systems journal them in
// order.
func (j *journal) crash(keep int, rng *rand.Rand) (loss, error) {
	j.crashed = true
	var l loss
	paths, err := j.paths()
	if err != nil {
		return l, err
	}
	for _, ino := range sortedKeys(j.files) {
		// A file that was unlinked for good has no path any more.
		if path, ok := paths[ino]; ok {
			if err := j.files[ino].takeBack(path, keep, rng, &l); err != nil {
				return l, err
			}
		}
	}
	for _, ino := range sortedKeys(j.dirs) {
		ops := j.dirs[ino]
		stay := 0
		for stay < len(ops) && rng.IntN(100) < keep {
			stay++
		}
		l.NamesKept += stay
		l.NamesLost += len(ops) - stay
		for _, op := range slices.Backward(ops[stay:]) {
			if err := j.undoName(ino, op); err != nil {
				return l, err
			}
		}
	}
	return l, os.RemoveAll(filepath.Join(j.root, graveyard))
}

func sortedKeys[V any](m map[uint64]V) []uint64 {
	keys := make([]uint64, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

// paths finds every inode below the root, also those in the graveyard.
func (j *journal) paths() (map[uint64]string, error) {
	found := map[uint64]string{}
	err := filepath.WalkDir(j.root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		ino, err := inodeOf(path)
		found[ino] = path
		return err
	})
	return found, err
}

// undoName undoes one change of a directory. Earlier steps may have moved directories, so it looks
// up their paths again. If a directory is gone, its names are gone as well.
func (j *journal) undoName(dir uint64, op nameOp) error {
	paths, err := j.paths()
	if err != nil {
		return err
	}
	at, ok := paths[dir]
	if !ok {
		return nil
	}
	path := filepath.Join(at, op.name)
	switch op.undo {
	case created:
		return os.RemoveAll(path)
	case removed:
		return os.Rename(op.buried, path)
	}
	if from, ok := paths[op.from]; ok {
		if err := os.Rename(path, filepath.Join(from, op.old)); err != nil {
			return err
		}
	} else if err := os.RemoveAll(path); err != nil {
		return err
	}
	if op.buried != "" {
		return os.Rename(op.buried, path)
	}
	return nil
}

// takeBack restores the durable content of the file at path, except for pages that survive by
// chance.
func (u *fileUndo) takeBack(path string, keep int, rng *rand.Rand, l *loss) error {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() || (len(u.pages)+len(u.dropped) == 0 && info.Size() == u.size) {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	size := u.size
	var lost []int64
	for p := range u.pages {
		lost = append(lost, p)
	}
	slices.Sort(lost)
	lost = slices.DeleteFunc(lost, func(p int64) bool {
		if rng.IntN(100) >= keep || p*pageSize >= info.Size() {
			return false
		}
		size = max(size, min(info.Size(), (p+1)*pageSize))
		l.PagesKept++
		return true
	})
	l.PagesLost += len(lost) + len(u.dropped)
	for _, p := range slices.Concat(lost, slices.Collect(maps.Keys(u.dropped))) {
		page := make([]byte, pageSize) // a hole reads as zeros
		copy(page, u.pages[p])
		copy(page, u.dropped[p])
		if _, err := f.WriteAt(page, p*pageSize); err != nil {
			return err
		}
	}
	return f.Truncate(size)
}
