package server

import (
	"os"
	"path/filepath"
	"testing"

	"balsa/internal/platform"
	"balsa/server/config"
)

func TestArchiveInTheDataDirectory(t *testing.T) {
	for _, c := range []struct {
		archive string
		inUse   bool
		want    string
	}{
		{"data-archive", false, ""},
		{"data", false, "notice"},
		{"data/archive-2", false, "notice"},
		{"data/archive", false, "refused"},
		{"link/archive/old", false, "refused"},
		{"data/archive", true, "notice"},
		{"data/archive/cache", true, "refused"},
	} {
		dir := t.TempDir()
		settings := config.Config{DataDir: filepath.Join(dir, "data")}
		settings.ArchiveLocation = filepath.Join(dir, c.archive)
		os.Mkdir(settings.DataDir, 0o700)
		os.Symlink("data", filepath.Join(dir, "link"))
		if c.inUse {
			os.MkdirAll(settings.ArchiveLocation, 0o700)
			os.WriteFile(filepath.Join(settings.ArchiveLocation, "cluster.json"), nil, 0o600)
		}
		notice, err := checkArchivePlace(platform.OS(), &settings)
		if (notice != "") != (c.want == "notice") || (err != nil) != (c.want == "refused") {
			t.Errorf("%+v: got %q, %v", c, notice, err)
		}
	}
}
