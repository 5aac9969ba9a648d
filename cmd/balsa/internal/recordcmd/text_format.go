package recordcmd

import (
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/schemas"
)

// Printer prints one record.
type Printer func(io.Writer, *kgo.Record) error

// PrintParts prints a record in a format of [ParseFormat].
func PrintParts(w io.Writer, parts []FormatPart, record *kgo.Record) error {
	for _, part := range parts {
		if _, err := w.Write(part(record)); err != nil {
			return err
		}
	}
	return nil
}

// FormatPart returns one piece of the text of a record.
type FormatPart func(*kgo.Record) []byte

// Verb returns the part for a letter, or nil. The letters are kcat's, plus v for the value.
func Verb(letter byte) FormatPart {
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	switch letter {
	case 'v', 's':
		return func(r *kgo.Record) []byte { return r.Value }
	case 'k':
		return func(r *kgo.Record) []byte { return r.Key }
	case 't':
		return func(r *kgo.Record) []byte { return []byte(r.Topic) }
	case 'p':
		return func(r *kgo.Record) []byte { return number(int64(r.Partition)) }
	case 'o':
		return func(r *kgo.Record) []byte { return number(r.Offset) }
	case 'T':
		return func(r *kgo.Record) []byte { return number(r.Timestamp.UnixMilli()) }
	case 'V', 'S':
		return func(r *kgo.Record) []byte { return lengthOf(r.Value) }
	case 'K':
		return func(r *kgo.Record) []byte { return lengthOf(r.Key) }
	case 'h':
		return func(r *kgo.Record) []byte { return []byte(HeaderList(r.Headers)) }
	case '%':
		return func(*kgo.Record) []byte { return []byte{'%'} }
	}
	return nil
}

// lengthOf is -1 for null, as in the protocol.
func lengthOf(b []byte) []byte {
	if b == nil {
		return []byte("-1")
	}
	return strconv.AppendInt(nil, int64(len(b)), 10)
}

// HeaderList writes headers as NAME=VALUE, with commas between them.
func HeaderList(headers []kgo.RecordHeader) string {
	var b strings.Builder
	for i, header := range headers {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(header.Key)
		b.WriteByte('=')
		b.Write(header.Value)
	}
	return b.String()
}

// ParseFormat parses the format of a command into parts, each of which prints a piece of a record.
// verb returns the part for the letter after a percent sign, or nil for an unknown letter.
func ParseFormat(layout, command string, verb func(letter byte) FormatPart) ([]FormatPart, error) {
	var parts []FormatPart
	var text []byte
	flush := func() {
		if len(text) > 0 {
			literal := text
			parts = append(parts, func(*kgo.Record) []byte { return literal })
			text = nil
		}
	}
	for i := 0; i < len(layout); i++ {
		switch {
		case layout[i] == '%' && i+1 < len(layout):
			i++
			part := verb(layout[i])
			if part == nil {
				return nil, cli.Usagef("see `"+command+" --help`", "--format: unknown %%%c", layout[i])
			}
			flush()
			parts = append(parts, part)
		case layout[i] == '\\' && i+1 < len(layout):
			char, used, err := escape(layout[i+1:])
			if err != nil {
				return nil, err
			}
			text = append(text, char)
			i += used
		default:
			text = append(text, layout[i])
		}
	}
	flush()
	return parts, nil
}

// escape decodes an escape sequence, of which rest is the text after the backslash. used is the
// number of bytes of rest that belong to it.
func escape(rest string) (char byte, used int, err error) {
	switch rest[0] {
	case 'n':
		return '\n', 1, nil
	case 't':
		return '\t', 1, nil
	case 'r':
		return '\r', 1, nil
	case '0':
		return 0, 1, nil
	case '\\':
		return '\\', 1, nil
	case 'x':
		if len(rest) >= 3 {
			if value, err := strconv.ParseUint(rest[1:3], 16, 8); err == nil {
				return byte(value), 3, nil
			}
		}
	}
	return 0, 0, cli.Usagef(`known are \n \t \r \0 \\ \xNN`, `--format: unknown escape \%c`, rest[0])
}

// unescape replaces the escapes of formats, such as \t for a tab. Other backslashes stay.
func unescape(text string) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) {
			if char, used, err := escape(text[i+1:]); err == nil {
				b.WriteByte(char)
				i += used
				continue
			}
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// JSON is one line of --output json. A key or value that is not UTF-8 is in its _base64 field
// instead.
type JSON struct {
	Topic       string       `json:"topic"`
	Partition   int32        `json:"partition"`
	Offset      int64        `json:"offset"`
	Timestamp   int64        `json:"timestamp"` // milliseconds since the epoch
	Key         *string      `json:"key"`
	KeyBase64   []byte       `json:"key_base64,omitempty"`
	Value       *string      `json:"value"`
	ValueBase64 []byte       `json:"value_base64,omitempty"`
	Headers     []jsonHeader `json:"headers,omitempty"`

	// With a registry: the schema that turned the bytes into JSON, or the reason why it did not.
	KeySchema   *schemas.Schema `json:"key_schema,omitzero"`
	KeyError    string          `json:"key_error,omitempty"`
	ValueSchema *schemas.Schema `json:"value_schema,omitzero"`
	ValueError  string          `json:"value_error,omitempty"`
	// KeyStored has the bytes of a decoded key whose JSON would be encoded to other bytes.
	KeyStored []byte `json:"key_stored_base64,omitempty"`
}

type jsonHeader struct {
	Key         string  `json:"key"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

// PrintJSON prints a record as one line of JSON.
func PrintJSON(w io.Writer, record *kgo.Record) error {
	return cli.PrintJSONLine(w, NewJSON(record))
}

// NewJSON converts a record.
func NewJSON(record *kgo.Record) JSON {
	line := JSON{
		Topic: record.Topic, Partition: record.Partition, Offset: record.Offset, Timestamp: record.Timestamp.UnixMilli(),
	}
	line.Key, line.KeyBase64 = textOrBase64(record.Key)
	line.Value, line.ValueBase64 = textOrBase64(record.Value)
	for _, header := range record.Headers {
		h := jsonHeader{Key: header.Key}
		if !utf8.ValidString(h.Key) {
			h = jsonHeader{KeyBase64: []byte(header.Key)}
		}
		h.Value, h.ValueBase64 = textOrBase64(header.Value)
		line.Headers = append(line.Headers, h)
	}
	return line
}

func textOrBase64(b []byte) (text *string, encoded []byte) {
	if b == nil || !utf8.Valid(b) {
		return nil, b
	}
	s := string(b)
	return &s, nil
}
