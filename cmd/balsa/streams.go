package main

import (
	"io"

	"balsa/internal/safetext"
)

// streams are the three standard streams, replaced in tests.
type streams struct {
	in  io.Reader
	out io.Writer
	err io.Writer
}

// guarded returns the streams that commands get. Their outputs take each call of fmt.Fprintf for one
// line, and escape all other line ends and control characters. So a command can print any name, and
// needs a call for each line.
func (s *streams) guarded() *streams {
	return &streams{in: s.in, out: safetext.LineWriter{W: s.out}, err: safetext.LineWriter{W: s.err}}
}

// verbatim returns the writer behind a guarded stream. It is for the payloads of records, for the
// program's own pages, and for formats that have their own escapes.
func verbatim(w io.Writer) io.Writer {
	if guard, ok := w.(safetext.LineWriter); ok {
		return guard.W
	}
	return w
}
