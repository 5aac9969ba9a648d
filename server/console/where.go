package console

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"balsa/internal/jsonform"
	"balsa/protocol/client/schemas"
)

const (
	maxWhere = 1 << 10 // bytes of a condition
	maxPath  = 10      // names in its field
	// maxJSON is the size of the largest value that a condition looks into. A decoded value needs
	// many times its size in memory.
	maxJSON = 1 << 20
)

// where is a condition on a field of a value in JSON, such as items.sku = A-7. Package filter
// cannot do this: it sees only keys and headers.
type where struct {
	path     []string
	operator string // empty: the field only has to exist
	value    string
	quoted   bool // the value is a text, even if it looks like a number

	// These forms of the value are computed once, because a list can have very many elements.
	lower  string
	number number

	quotedIntegers bool // the JSON has integers in quotes, as Protobuf writes those of 64 bits
}

// whereSyntax splits a condition into its path, its operator and its value.
var whereSyntax = regexp.MustCompile(`^([^=!<>~]+)(?:(==?|!=|<=?|>=?|~)\s*([^=<>~\s].*))?$`)

var integerSyntax = regexp.MustCompile(`^(0|-?[1-9]\d*)$`)

func parseWhere(text string) (*where, *plainError) {
	parts := whereSyntax.FindStringSubmatch(text)
	if parts == nil || len(text) > maxWhere || strings.Count(parts[1], ".") >= maxPath {
		return nil, &plainError{
			http.StatusBadRequest, "This is no condition on a field",
			"Write a field of the JSON value, an operator and a value: city = Lyon, items.sku != A-7, total >= 50, or name ~ part.",
		}
	}
	w := &where{path: strings.Split(strings.TrimSpace(parts[1]), "."), operator: parts[2], value: parts[3]}
	w.quoted = strings.HasPrefix(w.value, `"`) && json.Unmarshal([]byte(parts[3]), &w.value, jsonform.Lenient) == nil
	w.lower, w.number = strings.ToLower(w.value), parseNumber(w.value)
	return w, nil
}

// matchesDecoded says whether the value of a record meets the condition.
func (w *where) matchesDecoded(d schemas.Decoded) bool {
	forRecord := *w
	forRecord.quotedIntegers = d.ValueSchema != nil && d.ValueSchema.IsProtobuf()
	return forRecord.matches(d.Value)
}

// matches says whether a value is JSON and meets the condition.
func (w *where) matches(value []byte) bool {
	if len(value) > maxJSON {
		return false
	}
	decoded, err := jsonform.ParseExact(value)
	return err == nil && w.holds(decoded, w.path)
}

// holds follows a path into a decoded value. In a list, one matching element is enough.
func (w *where) holds(value any, path []string) bool {
	if len(path) == 0 && w.operator == "" {
		return true
	}
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, func(element any) bool { return w.holds(element, path) })
	case map[string]any:
		for n := 1; n <= len(path); n++ { // the name of a field can have dots, too
			if inner, ok := value[strings.Join(path[:n], ".")]; ok && w.holds(inner, path[n:]) {
				return true
			}
		}
		return false
	}
	return len(path) == 0 && w.compare(value)
}

// compare applies the operator to a text, a number, true, false or null.
func (w *where) compare(value any) bool {
	text, isText := value.(string)
	if value == nil {
		text = "null"
	} else if !isText {
		text = fmt.Sprint(value)
	}
	order, ordered := strings.Compare(text, w.value), isText
	_, isNumber := value.(jsonform.Number)
	if w.quotedIntegers && isText && w.number.valid {
		isNumber = integerSyntax.MatchString(text)
	}
	if isNumber && !w.quoted {
		order, ordered = parseNumber(text).compare(w.number)
	}
	equal := order == 0 && (isText || !w.quoted)
	switch w.operator {
	case "~":
		return strings.Contains(strings.ToLower(text), w.lower)
	case "=", "==":
		return equal
	case "!=":
		return !equal
	}
	return ordered && (order < 0 && w.operator[0] == '<' || order > 0 && w.operator[0] == '>' || order == 0 && len(w.operator) == 2)
}

// number is a number of any length.
type number struct {
	rounded float64
	digits  string // of a whole number, without its sign and leading zeros; otherwise empty
	valid   bool
}

func parseNumber(text string) number {
	rounded, err := strconv.ParseFloat(text, 64)
	n := number{rounded: rounded, valid: !errors.Is(err, strconv.ErrSyntax) && strings.ContainsAny(text, decimalDigits)} // not NaN
	if digits := strings.TrimLeft(text, "+-0"); strings.Trim(digits, decimalDigits) == "" {
		n.digits = digits
	}
	return n
}

const decimalDigits = "0123456789"

// compare compares whole numbers exactly, and others as floats. If b is no number, ordered is false
// and order is not 0.
func (a number) compare(b number) (order int, ordered bool) {
	if !b.valid {
		return 1, false
	}
	if a.rounded != b.rounded || a.digits == "" || b.digits == "" {
		return cmp.Compare(a.rounded, b.rounded), true
	}
	order = cmp.Or(cmp.Compare(len(a.digits), len(b.digits)), strings.Compare(a.digits, b.digits))
	if a.rounded < 0 {
		order = -order
	}
	return order, true
}
