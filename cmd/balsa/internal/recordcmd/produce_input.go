package recordcmd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/textfile"
)

// The values of --input.
const (
	inputLines = "lines" // each line is a record
	inputJSON  = "json"  // each line is a record as `balsa consume -o json` prints it
	inputFile  = "file"  // all of a file is one record
)

// jsonOverhead is the highest number of bytes of JSON for one byte of a record, as in \u0000.
const jsonOverhead = 6

// piece is a part of the input that becomes one record, or the error that ended the input.
type piece struct {
	text []byte
	err  error
}

// readPieces cuts the input. It does so in a goroutine of its own, because a context cannot
// interrupt a read from a terminal. The goroutine ends with the input, or with the process.
func (c *ProduceCmd) readPieces(ctx context.Context, input io.Reader) <-chan piece {
	limit, split := int(c.MaxRecord), bufio.ScanLines
	if c.Input == inputFile {
		split = wholeInput
	}
	if c.readsJSON() {
		limit *= jsonOverhead
	}
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		if c.Input != inputFile {
			input = asText(&lineFinisher{source: input, interrupted: ctx.Err})
		}
		number := 1
		scanner := bufio.NewScanner(input)
		scanner.Buffer(make([]byte, 0, min(limit+3, 64<<10)), limit+3) // the line, its end, and one byte that shows that it is too long
		var last []byte                                                // the scanner's latest input
		scanner.Split(func(data []byte, atEOF bool) (int, []byte, error) {
			last = data
			return split(data, atEOF && ctx.Err() == nil) // after an interrupt, a rest is only a part of a record
		})
		for scanner.Scan() {
			if len(scanner.Bytes()) > limit {
				pieces <- piece{err: c.tooLong(number)}
				return
			}
			pieces <- piece{text: bytes.Clone(scanner.Bytes())}
			number++
		}
		err := scanner.Err()
		if errors.Is(err, bufio.ErrTooLong) {
			if err = c.tooLong(number); number == 1 && c.Input != inputFile && hasLoneCR(last) {
				err = cli.Failf(loneCRHint, "%w", err)
			}
		}
		if err != nil {
			pieces <- piece{err: err}
		}
	}()
	return pieces
}

// loneCRHint is for a file whose lines end as on the classic Mac OS. A carriage return may also be a part
// of a record, so it ends no line.
const loneCRHint = "a carriage return alone ends no line; if it should, convert the input with `tr '\\r' '\\n'`"

// hasLoneCR says whether a line has a carriage return before its end.
func hasLoneCR(line []byte) bool { return bytes.IndexByte(bytes.TrimRight(line, "\r\n"), '\r') >= 0 }

// lineFinisher ends its input after an interrupt, at the end of a line. So the next reader of a pipe
// begins with a whole line.
type lineFinisher struct {
	source      io.Reader
	interrupted func() error
	inLine      bool
}

func (r *lineFinisher) Read(p []byte) (int, error) {
	if err := r.interrupted(); err != nil {
		if !r.inLine {
			return 0, err
		}
		p = p[:min(len(p), 1)]
	}
	n, err := r.source.Read(p)
	if n > 0 {
		r.inLine = p[n-1] != '\n'
	}
	return n, err
}

func (c *ProduceCmd) tooLong(line int) error {
	what := fmt.Sprintf("line %d", line)
	if c.Input == inputFile {
		what = "the file"
	}
	return fmt.Errorf("%s is longer than %d bytes, see --max-record", what, c.MaxRecord)
}

// wholeInput is a [bufio.SplitFunc] that returns everything at once, also when that is nothing.
func wholeInput(data []byte, atEOF bool) (advance int, token []byte, err error) {
	if !atEOF {
		return 0, nil, nil
	}
	return len(data), data, bufio.ErrFinalToken
}

// readsJSON says whether the input is JSON from which records are made, so that a record may be much
// smaller than its text.
func (c *ProduceCmd) readsJSON() bool {
	return c.Input == inputJSON || c.values != nil && c.values.latest != nil
}

// skips says whether to ignore a line: with JSON, a schema or a key separator, a blank line is no
// record.
func (c *ProduceCmd) skips(text []byte) bool {
	if len(bytes.TrimSpace(text)) > 0 {
		return false
	}
	if c.KeySeparator != "" {
		return !bytes.Contains(text, []byte(unescape(c.KeySeparator)))
	}
	return c.Input != inputFile && c.readsJSON()
}

// Record makes a record of a piece of the input. number is its line, for errors.
func (c *ProduceCmd) Record(number int, text []byte) (*kgo.Record, error) {
	record := &kgo.Record{Value: text, Partition: -1}
	var from lineOrigin
	switch {
	case c.Input == inputJSON:
		if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
			return nil, cli.Failf("convert it with `jq -c '.[]'`",
				"line %d begins a JSON array, but --input json reads one object on each line", number)
		}
		if string(bytes.TrimSpace(text)) == "{" {
			return nil, cli.Failf("convert it with `jq -c .`",
				"line %d begins an object of several lines, but --input json reads one object on each line", number)
		}
		var err error
		if record, from, err = parseJSON(text); err != nil {
			return nil, cli.Failf(
				"--input json reads what `balsa consume -o json` prints; without it each line is sent as it is",
				"line %d: %w", number, err)
		}
	case c.KeySeparator != "":
		separator := unescape(c.KeySeparator)
		key, value, found := bytes.Cut(text, []byte(separator))
		if !found {
			return nil, fmt.Errorf("line %d has no key separator %q", number, separator)
		}
		record.Key, record.Value = key, value
	case c.Key != "":
		record.Key = []byte(c.Key)
	}
	if err := c.encode(number, record, from); err != nil {
		return nil, err
	}
	if c.readsJSON() && len(record.Key)+len(record.Value) > int(c.MaxRecord) {
		return nil, c.tooLong(number)
	}
	if c.copy != nil {
		if err := c.copy.checkAge(number, record); err != nil {
			return nil, err
		}
		c.copy.place(record, from)
	}
	if c.Partition >= 0 {
		record.Partition = c.Partition
	}
	return record, nil
}

// asText decodes input whose first byte can begin a byte-order mark. The decoder waits for three
// bytes, so it would hold back a first line of one character that somebody types.
func asText(input io.Reader) io.Reader {
	buffered := bufio.NewReader(input)
	if first, err := buffered.Peek(1); err == nil && first[0] >= 0xEF {
		return textfile.NewReader(buffered)
	}
	return buffered
}
