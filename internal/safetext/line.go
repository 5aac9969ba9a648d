// Package safetext writes text that users chose so that it stays text: it does not steer a terminal,
// begin a line of its own, or run in a shell. It also takes secrets out of messages. Ordinary text,
// in any script, passes unchanged. All functions are pure.
package safetext

import (
	"bytes"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// steers reports whether a character moves the cursor, begins an escape sequence, ends a line, or
// changes the direction of the text. Joiners do none of this, and Persian and emoji need them.
func steers(r rune) bool {
	if r < utf8.RuneSelf {
		return r < ' ' || r == 0x7f
	}
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}

// Plain reports whether text is UTF-8 without control characters, line ends and marks of direction.
func Plain(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, steers)
}

// Line returns text as one line for a terminal. Characters that are not Plain are written as in Go:
// \n, \x1b, \u202e.
func Line(text string) string {
	if Plain(text) {
		return text
	}
	var b strings.Builder
	for text != "" {
		_, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		if text = text[size:]; !Plain(char) {
			char = strings.Trim(strconv.QuoteToASCII(char), `"`)
		}
		b.WriteString(char)
	}
	return b.String()
}

// LineWriter takes each Write for one line: it keeps a line end that is the last byte, and escapes
// the rest as Line does. The functions of package fmt and the handlers of package slog make one
// Write for each call. It is as safe for concurrent use as W.
type LineWriter struct{ W io.Writer }

// Write makes one Write to W.
func (w LineWriter) Write(p []byte) (int, error) {
	text, ends := bytes.CutSuffix(p, []byte("\n"))
	line := Line(string(text))
	if ends {
		line += "\n"
	}
	if _, err := io.WriteString(w.W, line); err != nil {
		return 0, err
	}
	return len(p), nil
}
