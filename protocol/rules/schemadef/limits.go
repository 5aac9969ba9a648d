package schemadef

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"balsa/internal/jsonform"
)

// The limits of schemas and values.
const (
	MaxSchemaBytes = 1 << 20 // of a schema with all its references
	MaxReferences  = 100
	MaxName        = 1 << 10 // of a full name in a schema, which the libraries copy for each child
	MaxDepth       = 100     // of schemas and values
	MaxDigits      = 1000    // of a number
	maxReason      = 400     // bytes of a library's error, which may quote its input

	// The result of a conversion has at most baseBytes plus maxGrowth for each byte of its input,
	// and never more than MaxValueBytes.
	baseBytes     = 256 << 10
	maxGrowth     = 200
	MaxValueBytes = 16 << 20
	// ElementCost is charged for each element that is built in memory, beside its text.
	ElementCost = 32
)

// The errors at these limits. ErrUnusable is for any schema that cannot be compiled.
var (
	ErrUnusable   = errors.New("cannot be used")
	ErrTooLarge   = errors.New("too large to convert")
	ErrTooDeep    = fmt.Errorf("nested deeper than %d levels", MaxDepth)
	ErrLongName   = fmt.Errorf("a name is longer than %d bytes", MaxName)
	ErrLongNumber = fmt.Errorf("a number has more than %d digits", MaxDigits)
)

// Budget is the number of bytes that a conversion may still produce.
type Budget int

// BudgetFor returns the budget for the conversion of an input.
func BudgetFor(input []byte) Budget {
	return Budget(min(baseBytes+maxGrowth*int64(len(input)), MaxValueBytes))
}

// Spend charges for an element at some depth.
func (b *Budget) Spend(bytes, depth int) error {
	if *b -= Budget(bytes); *b < 0 {
		return ErrTooLarge
	}
	if depth > MaxDepth {
		return ErrTooDeep
	}
	return nil
}

// CompactJSON checks a JSON text against the limits, and returns it without white space.
func CompactJSON(text []byte) ([]byte, error) {
	if len(text) > MaxValueBytes {
		return nil, ErrTooLarge
	}
	compact := jsontext.Value(bytes.Clone(text))
	if err := compact.Compact(); err != nil {
		return nil, fmt.Errorf("not JSON: %w", cmp.Or(errors.Unwrap(err), err)) // without the package's name
	}
	if !utf8.Valid(compact) { // jsontext's own check would also refuse the escape of half a surrogate pair
		return nil, errors.New("not JSON: invalid UTF-8")
	}
	left, decoder := Budget(MaxValueBytes), jsontext.NewDecoder(bytes.NewBuffer(compact), jsonform.Lenient)
	for int(decoder.InputOffset()) < len(compact) {
		cost := 0
		if compact[decoder.InputOffset()] == ',' {
			cost = ElementCost
		}
		token, err := decoder.ReadToken()
		switch token.Kind() {
		case '{', '[':
			cost += ElementCost
		case '0':
			err = CheckNumber(strings.TrimPrefix(token.String(), "-"))
		}
		if err = cmp.Or(err, left.Spend(cost, decoder.StackDepth())); err != nil {
			return nil, err
		}
	}
	return compact, nil
}

// CheckNumber refuses a number such as 1e999999, which exact arithmetic would write out.
func CheckNumber(text string) error {
	exponent := ""
	if at := strings.IndexAny(text, "eEpP"); at >= 0 {
		exponent = strings.TrimLeft(text[at+1:], "+-0")
	}
	if len(text) > MaxDigits || len(exponent) > 3 {
		return ErrLongNumber
	}
	return nil
}

// ParseJSON parses a text within the limits. Numbers stay exact.
func ParseJSON(text []byte) (value any, err error) {
	if text, err = CompactJSON(text); err != nil {
		return nil, err
	}
	return jsonform.ParseExact(text)
}

// EachObject visits the objects of a parsed text. path is the length of an object's JSON pointer.
func EachObject(value any, path int, visit func(object map[string]any, path int) error) error {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			if err := EachObject(element, path+2, visit); err != nil {
				return err
			}
		}
	case map[string]any:
		if err := visit(value, path); err != nil {
			return err
		}
		for name, member := range value {
			if err := EachObject(member, path+len(name)+1, visit); err != nil {
				return err
			}
		}
	}
	return nil
}

// Brief shortens an error to one line.
func Brief(err error) error {
	text := err.Error()
	if len(text) > maxReason {
		text = text[:maxReason/2] + " … " + text[len(text)-maxReason/2:]
	}
	return errors.New(strings.Join(strings.Fields(strings.ToValidUTF8(text, "")), " "))
}

// Contain turns a panic into an error, so that a stranger's schema cannot end a broker.
func Contain(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%v", cause)
	}
}
