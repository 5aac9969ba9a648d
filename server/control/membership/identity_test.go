package membership

import (
	"strings"
	"testing"

	"balsa/log/vfs"
)

func TestUnreadableIdentityIsRefused(t *testing.T) {
	for content, want := range map[string]string{
		"":                          "is damaged",
		"{":                         "is damaged",
		`{"version":2,"node_id":1}`: "has format version 2, this balsa reads version 1",
	} {
		fs := vfs.NewMem()
		if err := fs.MkdirAll("data"); err != nil {
			t.Fatal(err)
		}
		f, err := fs.OpenFile("data/"+identityFile, true)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte(content), 0); err != nil {
			t.Fatal(err)
		}
		_, err = assignDataDir(fs, "data", 1, false, false)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "%!") {
			t.Errorf("%q: %v, want one that says %q", content, err, want)
		}
	}
}
