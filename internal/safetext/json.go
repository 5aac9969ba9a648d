package safetext

import (
	"fmt"
	"io"
	"unicode/utf8"
)

// JSONWriter escapes the characters that JSON allows in a string and that are not Plain: DEL, the C1
// controls and marks of direction. A parser reads the same values as without it. Each Write must
// have whole characters of valid JSON.
type JSONWriter struct{ W io.Writer }

// Write makes one Write to W.
func (w JSONWriter) Write(p []byte) (int, error) {
	var escaped []byte
	copied := 0 // bytes of p that are in escaped
	for i := 0; i < len(p); {
		if p[i] < 0x7f { // the encoder has escaped the controls in strings; the others are layout
			i++
			continue
		}
		r, size := utf8.DecodeRune(p[i:])
		if steers(r) {
			escaped = fmt.Appendf(append(escaped, p[copied:i]...), `\u%04x`, r)
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return w.W.Write(p)
	}
	if _, err := w.W.Write(append(escaped, p[copied:]...)); err != nil {
		return 0, err
	}
	return len(p), nil
}
