// Package textfile decodes text as editors save it. Windows and spreadsheets begin a file with a
// byte-order mark: the mark is dropped, and UTF-16 becomes UTF-8. Input without a mark passes unchanged.
package textfile

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// NewReader decodes a stream. Its first read waits for three bytes, or for the end of the input.
func NewReader(input io.Reader) io.Reader { return transform.NewReader(input, decoder()) }

// Decode decodes a whole file.
func Decode[T string | []byte](file T) T {
	text, _, _ := transform.Bytes(decoder(), []byte(file)) // invalid UTF-16 becomes U+FFFD, not an error
	return T(text)
}
