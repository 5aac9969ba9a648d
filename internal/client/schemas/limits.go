package schemas

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	maxSchemaBytes   = 1 << 20 // of a schema with all its references
	maxResponseBytes = 4 << 20
	maxReferences    = 100
	maxName          = 1 << 10 // of a full name in a schema, which the libraries copy for each child
	maxDepth         = 100     // of schemas and values
	maxDigits        = 1000    // of a number
	maxReason        = 400     // bytes of a library's error, which may quote its input

	// The result of a conversion has at most baseBytes plus maxGrowth for each byte of its input,
	// and never more than maxValueBytes.
	baseBytes     = 256 << 10
	maxGrowth     = 200
	maxValueBytes = 16 << 20
	// elementCost is charged for each element that is built in memory, beside its text.
	elementCost = 32
)

var (
	errUnusable       = errors.New("cannot be used")
	errSchemaTooLarge = fmt.Errorf("%w: larger than %d MiB with its references", errUnusable, maxSchemaBytes>>20)
	errTooLarge       = errors.New("too large to convert")
	errTooDeep        = fmt.Errorf("nested deeper than %d levels", maxDepth)
	errLongName       = fmt.Errorf("a name is longer than %d bytes", maxName)
	errLongNumber     = fmt.Errorf("a number has more than %d digits", maxDigits)
)

// budget is the number of bytes that a conversion may still produce.
type budget int

func budgetFor(input []byte) budget {
	return budget(min(baseBytes+maxGrowth*int64(len(input)), maxValueBytes))
}

// spend charges for an element at some depth.
func (b *budget) spend(bytes, depth int) error {
	if *b -= budget(bytes); *b < 0 {
		return errTooLarge
	}
	if depth > maxDepth {
		return errTooDeep
	}
	return nil
}

// compactJSON checks a JSON text against the limits, and returns it without white space.
func compactJSON(text []byte) ([]byte, error) {
	if len(text) > maxValueBytes {
		return nil, errTooLarge
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return nil, fmt.Errorf("not JSON: %w", err)
	}
	if text = compact.Bytes(); !utf8.Valid(text) {
		return nil, errors.New("not JSON: invalid UTF-8")
	}
	left := budget(maxValueBytes)
	for i, depth := 0, 0; i < len(text); i++ {
		var err error
		switch c := text[i]; {
		case c == '"':
			for i++; text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case c == '{' || c == '[':
			depth++
			fallthrough
		case c == ',':
			err = left.spend(elementCost, depth)
		case c == '}' || c == ']':
			depth--
		case c >= '0' && c <= '9':
			end := len(text) - len(bytes.TrimLeft(text[i:], "0123456789.eE+-"))
			err, i = checkNumber(string(text[i:end])), end-1
		}
		if err != nil {
			return nil, err
		}
	}
	return text, nil
}

// checkNumber refuses a number such as 1e999999, which exact arithmetic would write out.
func checkNumber(text string) error {
	exponent := ""
	if at := strings.IndexAny(text, "eEpP"); at >= 0 {
		exponent = strings.TrimLeft(text[at+1:], "+-0")
	}
	if len(text) > maxDigits || len(exponent) > 3 {
		return errLongNumber
	}
	return nil
}

// parseJSON parses a text within the limits. Numbers stay exact.
func parseJSON(text []byte) (value any, err error) {
	if text, err = compactJSON(text); err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}

// eachObject visits the objects of a parsed text. path is the length of an object's JSON pointer.
func eachObject(value any, path int, visit func(object map[string]any, path int) error) error {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			if err := eachObject(element, path+2, visit); err != nil {
				return err
			}
		}
	case map[string]any:
		if err := visit(value, path); err != nil {
			return err
		}
		for name, member := range value {
			if err := eachObject(member, path+len(name)+1, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

// brief shortens an error to one line.
func brief(err error) error {
	text := err.Error()
	if len(text) > maxReason {
		text = text[:maxReason/2] + " … " + text[len(text)-maxReason/2:]
	}
	return errors.New(strings.Join(strings.Fields(strings.ToValidUTF8(text, "")), " "))
}

// contain turns a panic into an error, so that a stranger's schema cannot end a broker.
func contain(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%v", cause)
	}
}
