package directory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"sync/atomic"

	"balsa/internal/wire"
	"balsa/log/vfs"
)

// An operator may put back an older copy of one folder, and leave the term store as it is. So each folder has
// a stamp of its own, in a file. It rises after replicas have written there, first in the file and then in the
// term store. So the folder is never behind the term store, whatever crashes.

// StampFile is the name of that file.
const StampFile = "stamp"

// Folder is a part of a data directory.
type Folder struct {
	FS   vfs.FS // nil: there is no such folder
	Path string
}

// The indexes of Config.Folders.
const (
	Logs = iota
	Metadata
	folders
)

// folderKeys are the keys of the folders' stamps in a Store.
var folderKeys = [folders]string{"stamp of logs", "stamp of metadata"}

// folderStamp says how far a folder of a data directory has advanced.
type folderStamp struct {
	id    ID
	count uint64
}

// Fields implements wire.Message.
func (s *folderStamp) Fields(f *wire.Fields) {
	wire.Fixed64(f, &s.id)
	wire.Fixed64(f, &s.count)
}

// sealed returns the content of a StampFile: the stamp, and its CRC-32.
func (s folderStamp) sealed() []byte {
	b := wire.Append(nil, &s)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// parseStampFile is the inverse of sealed.
func parseStampFile(b []byte) (s folderStamp, ok bool) {
	ok = len(b) > crc32.Size && wire.Decode(b[:len(b)-crc32.Size], &s) == nil
	return s, ok && string(s.sealed()) == string(b)
}

// folderRecord is what the term store has of a folder.
type folderRecord struct {
	folderStamp // the last one that was written
	// emptied says that a start has found the folder empty since. The replicas notice that themselves, and may
	// fill it again. The operator may also put the original back, or an older copy.
	emptied bool
}

// Fields implements wire.Message.
func (r *folderRecord) Fields(f *wire.Fields) {
	r.folderStamp.Fields(f)
	f.Bool(&r.emptied)
}

// stampedFolder is a Folder with its stamp. Only Keeper.Run changes record and named.
type stampedFolder struct {
	Folder
	wrote  atomic.Bool // a replica has stored an entry there since the last stamp
	older  atomic.Bool // see Keeper.OlderFolders
	record folderRecord
	named  bool // this process has made the name of the file durable
}

// openFolders compares the folders with the term store.
func (k *Keeper) openFolders() error {
	id := k.roster.current.Load().ID
	for i := range k.folders {
		f := &k.folders[i]
		f.Folder = k.Folders[i]
		if err := k.Store.Read(folderKeys[i], &f.record); err != nil {
			return fmt.Errorf("read the %s from the term store: %w", folderKeys[i], err)
		}
		switch {
		case f.FS == nil || f.record.id != id: // a directory that has joined anew relies on nothing in the folder
			f.record = folderRecord{folderStamp: folderStamp{id: id}}
		case f.isEmpty():
			f.record.emptied = true
			if err := k.Store.Write(Values{folderKeys[i]: wire.Append(nil, &f.record)}); err != nil {
				return fmt.Errorf("write the %s to the term store: %w", folderKeys[i], err)
			}
		default:
			f.older.Store(f.isOlder())
		}
	}
	return nil
}

// isOlder reports whether the folder lacks its stamp. A damaged file proves nothing.
func (f *stampedFolder) isOlder() bool {
	b, err := f.FS.ReadFile(path.Join(f.Path, StampFile))
	if errors.Is(err, fs.ErrNotExist) {
		return !f.record.emptied
	}
	found, ok := parseStampFile(b)
	return ok && (found.id != f.record.id || found.count < f.record.count)
}

// isEmpty reports whether the folder is empty or missing.
func (f *stampedFolder) isEmpty() bool {
	names, err := f.FS.ReadDir(f.Path)
	return err == nil && len(names) == 0 || errors.Is(err, fs.ErrNotExist)
}

// raise writes the next stamp into the folder. The file is overwritten in place, which needs only one fsync.
func (f *stampedFolder) raise() error {
	name := path.Join(f.Path, StampFile)
	file, err := f.FS.OpenFile(name, false)
	if errors.Is(err, fs.ErrNotExist) && !f.isEmpty() { // an empty folder may be the place of a missing volume
		f.named = false
		file, err = f.FS.OpenFile(name, true)
	}
	if err != nil {
		return err
	}
	next := folderStamp{f.record.id, f.record.count + 1}
	sealed := next.sealed()
	_, err = file.WriteAt(sealed, 0)
	if err == nil && !f.named {
		err = file.Truncate(int64(len(sealed)))
	}
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil && !f.named {
		err = f.FS.SyncDir(f.Path)
	}
	if err == nil {
		f.record, f.named = folderRecord{folderStamp: next}, true
	}
	return err
}

// NoteEntry is NoteWrite for an entry in one of Config.Folders.
func (k *Keeper) NoteEntry(folder int) {
	k.NoteWrite()
	if f := &k.folders[folder]; !f.wrote.Load() {
		f.wrote.Store(true)
	}
}

// raiseFolders raises the stamps that are due in the folders, and returns them for the term store. It also
// judges a folder that has taken the place of an empty one.
func (k *Keeper) raiseFolders() Values {
	raised := Values{}
	for i := range k.folders {
		switch f := &k.folders[i]; {
		case f.FS == nil || len(k.OlderFolders()) > 0:
		case f.record.emptied && f.isOlder():
			f.older.Store(true)
			k.weighObjections()
		case !f.wrote.Swap(false):
		case f.raise() != nil: // other writes report the disk's fault
			f.wrote.Store(true)
		default:
			raised[folderKeys[i]] = wire.Append(nil, &f.record)
		}
	}
	return raised
}

// OlderFolders returns the paths of the folders that were found older than the term store.
func (k *Keeper) OlderFolders() (paths []string) {
	for i := range k.folders {
		if f := &k.folders[i]; f.older.Load() {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// checkFolders returns ErrForgot if there are OlderFolders.
func (k *Keeper) checkFolders() error {
	older := k.OlderFolders()
	if len(older) == 0 {
		return nil
	}
	return fmt.Errorf("node %d: %w, because the folder %s is an older copy", k.Node, ErrForgot, path.Base(older[0]))
}
