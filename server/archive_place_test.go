package server

import (
	"os"
	"path/filepath"
	"testing"

	"balsa/server/config"
	"balsa/server/platform"
)

func TestArchiveInTheDataDirectory(t *testing.T) {
	for archive, refused := range map[string]bool{
		"data-archive": false, "data": true, "data/archive-2": true, "data/archive": true, "link/backup/old": true,
	} {
		dir := t.TempDir()
		settings := config.Config{DataDir: filepath.Join(dir, "data")}
		settings.ArchiveLocation = filepath.Join(dir, archive)
		os.Mkdir(settings.DataDir, 0o700)
		os.Symlink("data", filepath.Join(dir, "link"))
		if err := checkArchivePlace(platform.OS(), &settings); (err != nil) != refused {
			t.Errorf("%s: got %v", archive, err)
		}
	}
}
