package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"balsa/internal/human"
	"balsa/internal/textfile"
)

// MaxTextFile limits a file that [ReadTextFile] reads. All settings with comments take a few KiB.
const MaxTextFile = 1 << 20

// ReadTextFile reads a file in UTF-8, or in UTF-16 with a byte-order mark.
func ReadTextFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(file), MaxTextFile+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", path, err)
	case len(text) > MaxTextFile:
		return nil, fmt.Errorf("%s is larger than %s", path, human.Bytes(MaxTextFile))
	case slices.Contains(text, 0):
		return nil, fmt.Errorf("%s is no text, or UTF-16 without a byte-order mark: save it as UTF-8", path)
	}
	// Text copied from a web page has non-breaking spaces, which nobody can see.
	return bytes.ReplaceAll(text, []byte("\u00a0"), []byte(" ")), nil
}

// WithHome expands a leading ~, which no shell does in a file, a variable or --flag=~/x.
func WithHome(path string) string {
	home, err := os.UserHomeDir()
	if err != nil || path != "~" && !strings.HasPrefix(path, "~/") {
		return path
	}
	return filepath.Join(home, path[1:])
}

// FileExists reports whether a file exists.
func FileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
