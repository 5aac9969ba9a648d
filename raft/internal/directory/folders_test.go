package directory

import (
	"errors"
	"maps"
	"testing"

	"balsa/internal/wire"
	"balsa/log/vfs"
	"balsa/raft/internal/wiretest"
)

// memStore is a Store in memory. It takes no write while the disk fails.
type memStore struct {
	values Values
	disk   vfs.FS
}

func (s memStore) Read(key string, m wire.Message) error {
	if value, ok := s.values[key]; ok {
		return wire.Decode(value, m)
	}
	return nil
}

func (s memStore) Write(values Values) error {
	err := s.disk.SyncDir("/")
	if err == nil {
		maps.Copy(s.values, values)
	}
	return err
}

const logsStamp = "/logs/" + StampFile

// folderRig is a data directory with one log.
type folderRig struct {
	*testing.T
	mem    *vfs.Mem
	values Values
}

func newFolderRig(t *testing.T) *folderRig {
	r := &folderRig{t, vfs.NewMem(), Values{}}
	r.must(errors.Join(r.mem.MkdirAll("/logs/a"), r.mem.SyncDir("/"), r.mem.SyncDir("/logs")))
	r.must(r.open(r.mem).Advance(Member))
	return r
}

func (r *folderRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *folderRig) open(disk vfs.FS) *Keeper {
	k, err := Open(Config{
		Node: 1, NewID: 7, Store: memStore{r.values, disk}, Cluster: func() string { return "" }, Judged: func(bool) {},
		Folders: [folders]Folder{Logs: {disk, "/logs"}},
	})
	r.must(err)
	return k
}

// write starts the node, and lets it store an entry.
func (r *folderRig) write(disk vfs.FS) {
	k := r.open(disk)
	k.NoteEntry(Logs)
	k.saveStamps()
}

func (r *folderRig) putStamp(content []byte) {
	r.must(r.mem.RemoveAll(logsStamp))
	if content != nil {
		file, err := r.mem.OpenFile(logsStamp, true)
		r.must(err)
		_, err = file.WriteAt(content, 0)
		r.must(errors.Join(err, file.Close()))
	}
}

func (r *folderRig) wantRefused(when string, want bool) {
	r.Helper()
	if err := r.open(r.mem).Refused(); errors.Is(err, ErrForgot) != want {
		r.Errorf("%s: %v", when, err)
	}
}

func TestOlderFolderIsRefused(t *testing.T) {
	r := newFolderRig(t)
	r.wantRefused("without any stamp", false)
	r.write(r.mem)
	r.write(r.mem)
	r.wantRefused("the latest", false)
	for name, c := range map[string]struct {
		content []byte
		refused bool
	}{
		"older":              {folderStamp{7, 1}.sealed(), true},
		"before the upgrade": {nil, true},
		"of another node":    {folderStamp{9, 5}.sealed(), true},
		"damaged":            {append([]byte{1}, folderStamp{7, 2}.sealed()[1:]...), false},
		"emptied":            {[]byte{}, false},
	} {
		r.putStamp(c.content)
		r.wantRefused(name, c.refused)
	}
	r.putStamp(nil)
	r.write(r.mem)
	r.wantRefused("after another start", true)
	r.must(Reset(memStore{r.values, r.mem}, 11))
	r.wantRefused("after it was given up", false)
}

func TestNoCrashMakesAFolderOlder(t *testing.T) {
	for earlier := range 2 {
		for n := 1; n < 12; n++ {
			r := newFolderRig(t)
			for range earlier {
				r.write(r.mem)
			}
			r.write(vfs.Injected(r.mem, vfs.Fail(vfs.Changes()...).Nth(n)))
			r.mem = r.mem.Crash(uint64(n))
			r.wantRefused("after a power cut", false)
		}
	}
}

func TestEmptyFolderGetsNoStamp(t *testing.T) {
	r := newFolderRig(t)
	r.write(r.mem)
	r.must(errors.Join(r.mem.Rename("/logs", "/volume"), r.mem.MkdirAll("/logs")))
	r.write(r.mem)
	r.must(errors.Join(r.mem.Remove("/logs"), r.mem.Rename("/volume", "/logs")))
	r.wantRefused("when the volume is back", false)
}

func TestEmptiedFolderIsFilledAgain(t *testing.T) {
	r := newFolderRig(t)
	r.write(r.mem)
	r.must(r.mem.RemoveAll("/logs"))
	running := r.open(r.mem)
	r.must(r.mem.MkdirAll("/logs/a"))
	r.wantRefused("with a new log", false)
	r.putStamp(folderStamp{7, 0}.sealed())
	r.wantRefused("with an older copy", true)
	if running.saveStamps(); running.Refused() == nil {
		t.Error("a running node takes the older copy")
	}
}

func TestGoldenFolderStamp(t *testing.T) {
	wiretest.Golden(t, &folderRecord{folderStamp{7, 2}, true}, "0000000000000007 0000000000000002 01")
}
