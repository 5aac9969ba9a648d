package clusterca

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"balsa/log/vfs"
)

// Dir is the directory of a node's certificates. Only the user of the node can read it.
type Dir struct {
	FS   vfs.FS
	Path string
}

// In returns the directory of the certificates in a data directory.
func In(dataDir string) Dir { return Dir{vfs.OS{}, filepath.Join(dataDir, "security")} }

// CAFile has the CA's certificate without its key. It may be given to clients.
func (d Dir) CAFile() string { return filepath.Join(d.Path, "ca.pem") }

// NodeFile has the certificate of the node and its key. One file for both is replaced at once.
func (d Dir) NodeFile() string { return filepath.Join(d.Path, "node.pem") }

func (d Dir) caKeyFile() string { return filepath.Join(d.Path, "authority.pem") }

// Load returns the CA, or nil if there is none yet.
func (d Dir) Load() (*Authority, error) {
	text, err := d.FS.ReadFile(d.caKeyFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	a, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.caKeyFile(), err)
	}
	return a, nil
}

// Save stores the CA. If it fails, Load returns either the previous CA or the new
// one.
func (d Dir) Save(a *Authority) error {
	text, err := a.Marshal()
	if err != nil {
		return err
	}
	if err := d.Write(d.CAFile(), a.Certificate()); err != nil {
		return err
	}
	return d.Write(d.caKeyFile(), text)
}

// Renew gives the node a certificate if it has none or needs a new one, see Authority.Due.
func (d Dir) Renew(a *Authority, n Node, now time.Time) (renewed bool, err error) {
	old, err := d.FS.ReadFile(d.NodeFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if !a.Due(old, n, now) {
		return false, nil
	}
	text, err := a.Issue(n, now)
	if err != nil {
		return false, err
	}
	if err := d.Write(d.NodeFile(), text); err != nil {
		return false, err
	}
	return true, nil
}

// Write replaces a file of the directory, which it creates if needed. After a crash the file has the
// old content or the new one.
func (d Dir) Write(path string, content []byte) error {
	if err := d.FS.MkdirAll(d.Path); err != nil {
		return err
	}
	temporary := path + ".tmp"
	file, err := d.FS.OpenFile(temporary, true)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, 0)
	if err == nil {
		err = file.Truncate(int64(len(content)))
	}
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = d.FS.Rename(temporary, path)
	}
	if err == nil {
		err = d.FS.SyncDir(d.Path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
