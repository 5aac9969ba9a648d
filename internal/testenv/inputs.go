package testenv

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// DependOn makes Go run a test again when one of these files or folders changes. Go's result cache
// tracks the files that a test reads, but not those that its child processes read. Hidden folders
// are left out.
func DependOn(t testing.TB, paths ...string) {
	t.Helper()
	visit := func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && strings.HasPrefix(entry.Name(), ".") {
			return filepath.SkipDir
		}
		_, err = os.Lstat(path)
		return err
	}
	for _, path := range paths {
		if err := filepath.WalkDir(path, visit); err != nil {
			t.Fatal(err)
		}
	}
}
