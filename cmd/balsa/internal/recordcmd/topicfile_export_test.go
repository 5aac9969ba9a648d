package recordcmd

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestFailedExportLeavesTheEarlierFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(path, []byte("earlier"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := writeWhole(path, nil, func(w io.Writer) error {
		_, _ = w.Write([]byte("half"))
		return os.ErrClosed
	})
	text, _ := os.ReadFile(path)
	if files, _ := os.ReadDir(filepath.Dir(path)); err == nil || string(text) != "earlier" || len(files) != 1 {
		t.Errorf("%v; the file has %q, the folder %d files", err, text, len(files))
	}
}
