package cli

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"balsa/internal/human"
)

// NewTextReader decodes text that begins with a byte-order mark, as Windows and spreadsheets write it:
// UTF-16 becomes UTF-8, and the mark is dropped. All other input passes unchanged.
func NewTextReader(input io.Reader) io.Reader { return &markedReader{source: bufio.NewReader(input)} }

type markedReader struct {
	source  *bufio.Reader
	decoded io.Reader // nil before the first read
}

// Read decides by the first byte whether there can be a mark. Waiting for more bytes would hold
// back the first line that somebody types.
func (r *markedReader) Read(p []byte) (int, error) {
	if r.decoded == nil {
		r.decoded = r.source
		if first, err := r.source.Peek(1); err == nil && first[0] >= 0xEF {
			r.decoded = transform.NewReader(r.source, unicode.BOMOverride(transform.Nop))
		}
	}
	return r.decoded.Read(p)
}

// MaxTextFile limits a file that [ReadTextFile] reads. All settings with comments take a few KiB.
const MaxTextFile = 1 << 20

// ReadTextFile reads a file in UTF-8, or in UTF-16 with a byte-order mark.
func ReadTextFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	text, err := io.ReadAll(io.LimitReader(NewTextReader(file), MaxTextFile+1))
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
