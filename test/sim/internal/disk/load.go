package disk

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"balsa/raft"
)

// Load copies a real data directory to a new disk. No process may use the disk yet.
func (d *Disk) Load(dir string) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if name == raft.StableFile || strings.HasPrefix(name, metadataDir+"/") {
			name = filepath.Join(d.real, name)
			return errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, content, 0o600))
		}
		return d.writeDurably(name, content)
	})
}

func (d *Disk) writeDurably(name string, content []byte) error {
	if err := d.mem.MkdirAll(path.Dir(name)); err != nil {
		return err
	}
	f, err := d.mem.OpenFile(name, true)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	for name != "." {
		name = path.Dir(name)
		err = errors.Join(err, d.mem.SyncDir(name))
	}
	return errors.Join(err, f.Sync(), f.Close())
}
