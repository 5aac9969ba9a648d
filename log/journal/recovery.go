package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"balsa/log/vfs"
)

// restoreConcurrency is for how many logs a recovery writes and fsyncs files at once.
const restoreConcurrency = 32

// unsynced has the records of files, by directory and path.
type unsynced map[string]map[string][]record

func (u unsynced) add(r record) {
	dir := path.Dir(r.path)
	if u[dir] == nil {
		u[dir] = map[string][]record{}
	}
	u[dir][r.path] = append(u[dir][r.path], r)
}

// recover replays the journal of the process before this one, and deletes it. Records that cannot
// be written to their file are set aside.
func (j *Journal) recover() error {
	all := unsynced{}
	if err := j.recoverAside(all); err != nil {
		return err
	}
	names, err := j.config.FS.ReadDir(j.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(names) > 0 {
		prefix, _, _ := strings.Cut(names[0], "-")
		id, err := strconv.ParseUint(prefix, 16, 64)
		if err != nil {
			return fmt.Errorf("%s is no file of a journal: %w", path.Join(j.dir, names[0]), err)
		}
		if err := j.read(names, id, all); err != nil {
			return err
		}
	}
	for dir, err := range j.writeBack(all) {
		if err == nil {
			err = j.dropAside(dir)
		} else if err = j.setAside(dir, all[dir], err); err == nil {
			j.writers[dir] = &Writer{journal: j, dir: dir, aside: true}
		}
		if err != nil {
			return err
		}
	}
	return j.remove()
}

// restore makes the bytes that the journal holds for failed logs durable in their own files, or sets
// them aside. It does so for all closed logs at once, because it has to read the whole journal.
func (j *Journal) restore() error {
	j.io.Lock()
	defer j.io.Unlock()
	closed := map[string]*Writer{}
	j.mu.Lock()
	for dir, w := range j.writers {
		if w.flush == nil && w.oldest != 0 {
			closed[dir] = w
		}
	}
	j.mu.Unlock()
	if len(closed) == 0 {
		return nil
	}
	names, err := j.config.FS.ReadDir(j.dir)
	all := unsynced{}
	switch {
	case err == nil:
		err = j.read(names, j.id, all)
	case errors.Is(err, fs.ErrNotExist) && (len(j.used) == 0 || j.deleting):
		err = nil // the bytes of these logs have reached no block
	}
	if err != nil {
		return err
	}
	maps.DeleteFunc(all, func(dir string, _ map[string][]record) bool { return closed[dir] == nil })
	results := j.writeBack(all)
	for dir, w := range closed {
		failed := results[dir]
		if failed != nil {
			if err := j.setAside(dir, all[dir], failed); err != nil {
				return err
			}
		}
		j.mu.Lock()
		w.oldest, w.aside = 0, failed != nil
		j.mu.Unlock()
	}
	return nil
}

// restoreAside writes the records that were set aside for a log to its files. An earlier attempt to
// open the log may have done so already.
func (j *Journal) restoreAside(dir string) error {
	if !j.isGone(dir) {
		files, err := j.readAside(dir)
		if err == nil {
			err = j.writeBack(unsynced{dir: files})[dir]
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return j.dropAside(dir)
}

// read adds the records in the journal's files to all.
func (j *Journal) read(names []string, id uint64, all unsynced) error {
	var blocks []block
	for _, name := range names {
		b, err := j.config.FS.ReadFile(path.Join(j.dir, name))
		if err != nil {
			return err
		}
		blocks = append(blocks, findBlocks(b, id)...)
	}
	blocks, err := inOrder(blocks)
	if err != nil {
		return err
	}
	for _, k := range blocks {
		for rest := k.records; len(rest) > 0; {
			var r record
			if r, rest, err = parseRecord(rest); err != nil {
				return fmt.Errorf("%w: block %d: %w", ErrCorrupt, k.number, err)
			}
			if r.at == forgotten {
				delete(all, r.path)
			} else {
				all.add(r)
			}
		}
	}
	return nil
}

// findBlocks returns the blocks in a file of the journal. Between and behind them there may be older
// blocks, of which a part was overwritten.
func findBlocks(b []byte, id uint64) (blocks []block) {
	for at := 0; at < len(b); {
		k, size, ok := parseBlock(b[at:], id)
		if ok {
			blocks = append(blocks, k)
		}
		at += max(size+sectorSize-1, sectorSize) / sectorSize * sectorSize
	}
	return blocks
}

// inOrder returns the blocks that are needed, in order. None of them may be missing: a block was
// written only after the one before it was durable.
func inOrder(blocks []block) ([]block, error) {
	if len(blocks) == 0 {
		return nil, nil
	}
	slices.SortFunc(blocks, func(a, b block) int { return cmp.Compare(a.number, b.number) })
	first := blocks[len(blocks)-1].needed
	i, _ := slices.BinarySearchFunc(blocks, first, func(k block, n uint64) int { return cmp.Compare(k.number, n) })
	blocks = blocks[i:]
	for i, k := range blocks {
		if want := first + uint64(i); k.number != want {
			return nil, fmt.Errorf("%w: block %d is missing, but there are later ones: restore the data directory, or start with an empty one and --join", ErrCorrupt, want)
		}
	}
	return blocks, nil
}

// writeBack writes records to their files and fsyncs them. It returns the result for each directory.
func (j *Journal) writeBack(all unsynced) map[string]error {
	slots := make(chan struct{}, restoreConcurrency)
	results := map[string]error{}
	var mu sync.Mutex // guards results
	var running sync.WaitGroup
	for dir, files := range all {
		slots <- struct{}{}
		running.Go(func() {
			var err error
			for _, records := range files {
				err = errors.Join(err, j.writeFile(records))
			}
			mu.Lock()
			results[dir] = err
			mu.Unlock()
			<-slots
		})
	}
	running.Wait()
	return results
}

// checkDeleted returns an error unless a missing file was deleted by its log, or together with it. A log
// deletes only files that have a successor.
func (j *Journal) checkDeleted(file string) error {
	dir, name := path.Split(file)
	if j.config.Logs == nil || !j.config.Logs.Needed(path.Clean(dir)) {
		return nil
	}
	names, err := j.config.FS.ReadDir(path.Join(j.config.Root, dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ext := path.Ext(name)
	follows := func(other string) bool {
		return path.Ext(other) == ext && strings.TrimSuffix(other, ext) > strings.TrimSuffix(name, ext)
	}
	if slices.ContainsFunc(names, follows) {
		return nil
	}
	return fmt.Errorf("%w: %s is missing", ErrCorrupt, file)
}

// writeFile writes records to their file, and keeps its time.
func (j *Journal) writeFile(records []record) error {
	name := path.Join(j.config.Root, records[0].path)
	f, err := j.config.FS.OpenFile(name, false)
	if errors.Is(err, fs.ErrNotExist) {
		return j.checkDeleted(records[0].path)
	}
	if err != nil {
		return err
	}
	was, unknown := j.config.FS.ModTime(name)
	err = restoreBytes(f, records)
	if errors.Is(err, errOtherData) {
		j.config.Logger.Warn("a file has other data than the journal; it stays as it is", "file", name, "err", err)
		err = nil
	}
	if unknown == nil {
		_ = j.config.FS.SetModTime(name, was) // if it fails the records expire later
	}
	return errors.Join(err, f.Close())
}

var errOtherData = errors.New("the journal has different bytes")

// restoreBytes writes records to f and fsyncs it. What a power cut leaves of them is each byte or a
// zero. If the file has anything else, it was damaged, or changed by a program that does not know the
// journal. Then only the records behind that are written, and the log has to judge the rest.
func restoreBytes(f vfs.File, records []record) error {
	var buf []byte
	var other error
	first := 0
	for k, r := range records {
		buf = slices.Grow(buf[:0], len(r.data))[:len(r.data)]
		n, err := f.ReadAt(buf, r.at)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for i, c := range buf[:n] {
			if c != 0 && c != r.data[i] {
				first, other = k+1, fmt.Errorf("%w at %d", errOtherData, r.at+int64(i))
			}
		}
	}
	for _, r := range records[first:] {
		if _, err := f.WriteAt(r.data, r.at); err != nil {
			return err
		}
	}
	if err := f.Sync(); err != nil {
		return err
	}
	return other
}
