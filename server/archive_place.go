package server

import (
	"fmt"
	"path/filepath"
	"strings"

	"balsa/internal/archive/lease"
	"balsa/internal/archive/store"
	"balsa/internal/platform"
	"balsa/log/vfs"
	"balsa/server/config"
)

// checkArchivePlace returns a notice if the archive is a folder in the data directory. It refuses
// the folder of the cache, unless an archive works there already.
func checkArchivePlace(p platform.Platform, c *config.Config) (notice string, err error) {
	folder := store.FolderOf(c.ArchiveLocation)
	if folder == "" || p.Archive != nil {
		return "", nil
	}
	inside, err := filepath.Rel(realPath(p.FS, c.DataDir), realPath(p.FS, folder))
	if err != nil || !filepath.IsLocal(inside) {
		return "", nil //nolint:nilerr // without a relative path it is not inside
	}
	below := func(dir string) bool { return strings.HasPrefix(filepath.ToSlash(inside)+"/", dir+"/") }
	inUse, err := p.FS.Exists(filepath.Join(folder, lease.ClaimName))
	emptiedAtStart := below("archive/cache") || below("archive/restore")
	if emptiedAtStart || below("archive") && !inUse && err == nil {
		return "", fmt.Errorf("archive: %w: %s is in the folder of the node's cache, which may be deleted: "+
			"name a place outside the data directory", store.ErrSettings, folder)
	}
	return fmt.Sprintf("the archive %s is inside the data directory, so it is lost or deleted with it: "+
		"move it with `balsa archive copy`", folder), nil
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
