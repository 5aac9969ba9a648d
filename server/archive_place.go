package server

import (
	"fmt"
	"path/filepath"

	"balsa/log/vfs"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// checkArchivePlace refuses an archive in the data directory, because it would be lost or deleted with
// the data that it protects.
func checkArchivePlace(p platform.Platform, c *config.Config) error {
	folder := store.FolderOf(c.ArchiveLocation)
	if folder == "" || p.Archive != nil {
		return nil
	}
	inside, err := filepath.Rel(realPath(p.FS, c.DataDir), realPath(p.FS, folder))
	if err != nil || !filepath.IsLocal(inside) {
		return nil //nolint:nilerr // without a relative path it is not inside
	}
	return fmt.Errorf("archive: %w: %s is inside the data directory %s, and would be lost with it: name a place "+
		"outside. If the archive is in use, stop all nodes and move it there with `balsa archive copy`",
		store.ErrSettings, folder, c.DataDir)
}

// realPath returns an absolute path without symbolic links. The end of the path need not exist.
func realPath(fsys vfs.FS, path string) string {
	if _, isOS := fsys.(vfs.OS); !isOS {
		return path
	}
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(realPath(fsys, parent), filepath.Base(path))
	}
	return path
}
