package safetext

import "strings"

// Error returns the message of an error for a terminal, without secrets. Errors that were joined
// keep a line each. Every other line end is escaped, because it may be part of a name.
func Error(err error) string { return WithoutSecrets(lines(err)) }

// lines finds the messages of the wrapped errors in that of err. White space between two of them
// stays as it is.
func lines(err error) string {
	var parts []error
	switch err := err.(type) { //nolint:errorlint // it walks the tree itself
	case interface{ Unwrap() []error }:
		parts = err.Unwrap()
	case interface{ Unwrap() error }:
		parts = []error{err.Unwrap()}
	}
	var b strings.Builder
	rest := err.Error()
	for i, part := range parts {
		if part == nil {
			continue
		}
		before, after, found := strings.Cut(rest, part.Error())
		if !found {
			continue
		}
		if i == 0 || strings.Trim(before, "\n ") != "" {
			before = Line(before)
		}
		b.WriteString(before + lines(part))
		rest = after
	}
	return b.String() + Line(rest)
}
