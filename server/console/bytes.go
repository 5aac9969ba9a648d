package console

import (
	"bytes"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"balsa/internal/jsonform"
	"balsa/protocol/client/schemas"
)

// Ways to show bytes.
const (
	asAuto = "" // the first of the others that fits
	asJSON = "json"
	asText = "text"
	asHex  = "hex"
)

const (
	maxShown = 256 << 10 // bytes of a message in a page
	maxDump  = 16 << 10  // bytes that are shown as hex, which takes four characters for each
	maxLine  = 240       // bytes in a line of a list
)

// shown are bytes as a page shows them.
type shown struct {
	Text string
	As   string // asJSON, asText or asHex
	Cut  bool   // there are more
}

// show writes bytes for a page. If they cannot be shown as asked, they are shown as text.
func show(data []byte, as string) shown {
	if as == asAuto {
		as = guess(data)
	}
	if as == asHex {
		return shown{dump(data[:min(len(data), maxDump)]), asHex, len(data) > maxDump}
	}
	if as == asJSON && len(data) <= 4*maxShown {
		if indented := jsontext.Value(bytes.Clone(data)); indented.Indent(jsontext.WithIndent("  ")) == nil {
			text, cut := head(indented, maxShown)
			return shown{text, asJSON, cut}
		}
	}
	text, cut := head(data, maxShown)
	return shown{text, asText, cut}
}

// shownPart is the key or the value of an open message.
type shownPart struct {
	shown

	Schema    *schemas.Schema // nil: it was not decoded
	Undecoded error           // the reason, if it names a schema
}

// showPart shows decoded bytes as JSON. As text and as hex they are those that are stored.
func showPart(stored, decoded []byte, schema *schemas.Schema, err error, as string) *shownPart {
	if stored == nil {
		return nil
	}
	if schema != nil && (as == asAuto || as == asJSON) {
		stored, as = decoded, asJSON
	}
	return &shownPart{show(stored, as), schema, err}
}

// dump writes bytes as hex, with the text beside it. Its lines are shorter than those of hex.Dump,
// so that they fit beside a list.
func dump(data []byte) string {
	var text strings.Builder
	for at := 0; at < len(data); at += 16 {
		row := data[at:min(at+16, len(data))]
		fmt.Fprintf(&text, "%04x  %-47s  ", at, fmt.Sprintf("% x", row))
		for _, b := range row {
			if b < ' ' || b > '~' {
				b = '.'
			}
			text.WriteByte(b)
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// guess returns how bytes are shown best.
func guess(data []byte) string {
	trimmed := bytes.TrimLeft(data, " \t\r\n")
	switch {
	case len(trimmed) > 0 && (trimmed[0] == '{' || trimmed[0] == '[') && jsontext.Value(data).IsValid(jsonform.Lenient):
		return asJSON
	case isText(data):
		return asText
	}
	return asHex
}

// isText says whether bytes are UTF-8 without control characters. A character that is cut off at
// the end does no harm.
func isText(data []byte) bool {
	for len(data) > 0 {
		r, n := utf8.DecodeRune(data)
		if r == utf8.RuneError && n == 1 {
			return !utf8.FullRune(data)
		}
		if unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' {
			return false
		}
		data = data[n:]
	}
	return true
}

// head returns the first bytes of a text, without half a character at the end.
func head(data []byte, limit int) (text string, cut bool) {
	if len(data) > limit {
		data, cut = data[:limit], true
	}
	for range utf8.UTFMax - 1 {
		if r, n := utf8.DecodeLastRune(data); !cut || r != utf8.RuneError || n != 1 {
			break
		}
		data = data[:len(data)-1]
	}
	return strings.ToValidUTF8(string(data), "\uFFFD"), cut
}

// line writes the beginning of some bytes in one line.
func line(data []byte) string {
	if !isText(data[:min(len(data), maxLine)]) {
		return hexPrefix + hex.EncodeToString(data[:min(len(data), maxLine/4)])
	}
	text, _ := head(data, maxLine)
	return strings.Join(strings.Fields(text), " ")
}

// hexPrefix begins bytes in a form that are no text.
const hexPrefix = "hex:"

// toField writes bytes for a form. parseField is its inverse. Browsers change the ends of lines, so
// a text with \r is written as hex.
func toField(data []byte) string {
	if !utf8.Valid(data) || !isText(data) || bytes.ContainsRune(data, '\r') || bytes.HasPrefix(data, []byte(hexPrefix)) {
		return toHex(data)
	}
	return string(data)
}

// toLine is toField for a field of one line. Browsers drop the line ends in such a field, and
// nobody sees the spaces around its text.
func toLine(data []byte) string {
	if bytes.ContainsRune(data, '\n') || len(bytes.TrimSpace(data)) < len(data) {
		return toHex(data)
	}
	return toField(data)
}

func toHex(data []byte) string { return hexPrefix + hex.EncodeToString(data) }

var errHex = errors.New("hex: must be followed by pairs of the digits 0-9 and a-f")

// parseField reads bytes from a form.
func parseField(text string) ([]byte, error) {
	digits, isHex := strings.CutPrefix(text, hexPrefix)
	if !isHex {
		return []byte(strings.ReplaceAll(text, "\r\n", "\n")), nil
	}
	data, err := hex.DecodeString(strings.Join(strings.Fields(digits), ""))
	if err != nil {
		return nil, errHex
	}
	return data, nil
}
