package resources

import (
	"maps"
	"path"
	"syscall"
	"testing"

	"balsa/log/vfs"
)

// overlay refuses to rename the directories of its lower layer.
type overlay struct {
	vfs.FS
	lower map[string]bool
}

func (o overlay) Rename(from, to string) error {
	if o.lower[from] {
		return syscall.EXDEV
	}
	return o.FS.Rename(from, to)
}

func (o overlay) Remove(name string) error {
	err := o.FS.Remove(name)
	if err == nil {
		delete(o.lower, name)
	}
	return err
}

var filesOfImage = map[string]string{"/logs/a/1.log": "1", "/logs/a/2.log": "2", "/logs/a/sub/3": "3", "/logs/b/4": "4"}

func imageWithLogs(t *testing.T) (*vfs.Mem, map[string]bool) {
	t.Helper()
	disk := vfs.NewMem()
	for name, content := range filesOfImage {
		if err := disk.MkdirAll(path.Dir(name)); err != nil {
			t.Fatal(err)
		}
		f, err := disk.OpenFile(name, true)
		if err == nil {
			_, err = f.WriteAt([]byte(content), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return disk, map[string]bool{"/logs/a": true, "/logs/a/sub": true}
}

func filesBelow(disk vfs.FS, name string) map[string]string {
	names, err := disk.ReadDir(name)
	if err != nil {
		content, _ := disk.ReadFile(name)
		return map[string]string{name: string(content)}
	}
	files := map[string]string{}
	for _, child := range names {
		maps.Copy(files, filesBelow(disk, path.Join(name, child)))
	}
	return files
}

// A mount point within a directory cannot move, and the files before it have moved already.
func TestLiftReportsADirectoryThatItHasSplit(t *testing.T) {
	for mountPoint, fails := range map[string]bool{"/logs/a": false, "/logs/a/2.log": true} {
		mem, lower := imageWithLogs(t)
		err := Lift(mounted{overlay{mem, lower}, mountPoint}, "/logs", func(string) bool { return true })
		if got := filesBelow(mem, "/logs"); (err != nil) != fails || err == nil && !maps.Equal(got, filesOfImage) {
			t.Errorf("%s: the files are %v; %v", mountPoint, got, err)
		}
	}
}

// mounted refuses to rename a mount point.
type mounted struct {
	vfs.FS
	point string
}

func (m mounted) Rename(from, to string) error {
	if from == m.point {
		return syscall.EBUSY
	}
	return m.FS.Rename(from, to)
}

// The first start is interrupted at each operation in turn. The second may be on a volume, to which
// an engine has copied the files.
func TestLiftKeepsAllFilesWhereverItIsInterrupted(t *testing.T) {
	all := func(string) bool { return true }
	for _, onVolume := range []bool{false, true} {
		for nth, interrupted := 1, true; interrupted; nth++ {
			mem, lower := imageWithLogs(t)
			failing := vfs.NewFault(overlay{mem, lower}, nil)
			failing.Inject(vfs.Fail().Nth(nth))
			interrupted = Lift(failing, "/logs", all) != nil
			if onVolume {
				clear(lower)
			}
			disk := overlay{mem.Kill(), lower}
			if err := Lift(disk, "/logs", func(string) bool { return !onVolume }); err != nil {
				t.Fatalf("after operation %d: %v", nth, err)
			}
			if got := filesBelow(disk, "/logs"); !maps.Equal(got, filesOfImage) {
				t.Errorf("after operation %d: the files are %v", nth, got)
			}
			if err := disk.Rename("/logs/a", "/logs/a.deleted"); err != nil {
				t.Errorf("after operation %d: %v", nth, err)
			}
		}
	}
}
