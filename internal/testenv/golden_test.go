package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// failure keeps the error of a test instead of reporting it.
type failure struct {
	testing.TB
	text string
}

func (f *failure) Errorf(format string, args ...any) { f.text = fmt.Sprintf(format, args...) }

func TestTranscript(t *testing.T) {
	const right = "# A comment.\n> echo a b\na\nb\n\n> echo\n"
	defer func(before bool) { *update = before }(*update)
	echo := func(_ string, args []string) string { return strings.Join(args, "\n") }
	for text, want := range map[string]string{
		right:                                "",
		right + "c\n":                        "line 7",
		strings.Replace(right, "\nb", "", 1): "line 4",
	} {
		file := filepath.Join(t.TempDir(), "echo.txt")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		f := &failure{TB: t}
		*update = false
		if Transcript(f, file, echo); (f.text == "") != (want == "") || !strings.Contains(f.text, want) {
			t.Errorf("%q: the error is %q, want %q", text, f.text, want)
		}
		*update = true
		if Transcript(t, file, echo); read(t, file) != right {
			t.Errorf("%q: -update wrote %q", text, read(t, file))
		}
	}
}
