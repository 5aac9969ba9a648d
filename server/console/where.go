package console

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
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
}

// whereSyntax splits a condition into its path, its operator and its value.
var whereSyntax = regexp.MustCompile(`^([^=!<>~]+)(?:(==?|!=|<=?|>=?|~)\s*([^=<>~\s].*))?$`)

func parseWhere(text string) (*where, *plainError) {
	parts := whereSyntax.FindStringSubmatch(text)
	if parts == nil || len(text) > maxWhere || strings.Count(parts[1], ".") >= maxPath {
		return nil, &plainError{
			http.StatusBadRequest, "This is no condition on a field",
			"Write a field of the JSON value, an operator and a value: city = Lyon, items.sku != A-7, total >= 50, or name ~ part.",
		}
	}
	w := &where{path: strings.Split(strings.TrimSpace(parts[1]), "."), operator: parts[2], value: parts[3]}
	w.quoted = strings.HasPrefix(w.value, `"`) && json.Unmarshal([]byte(parts[3]), &w.value) == nil
	return w, nil
}

// matches says whether a value is JSON and meets the condition.
func (w *where) matches(value []byte) bool {
	if len(value) > maxJSON {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber() // a float would round long ids
	var decoded any
	return decoder.Decode(&decoded) == nil && w.holds(decoded, w.path)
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
	if _, isNumber := value.(json.Number); isNumber && !w.quoted {
		order, ordered = compareNumbers(text, w.value)
	}
	equal := order == 0 && (isText || !w.quoted)
	switch w.operator {
	case "~":
		return hasText(text, w.value)
	case "=", "==":
		return equal
	case "!=":
		return !equal
	}
	return ordered && (order < 0 && w.operator[0] == '<' || order > 0 && w.operator[0] == '>' || order == 0 && len(w.operator) == 2)
}

// compareNumbers compares whole numbers exactly, and others as floats. If b is no number, ordered
// is false and order is not 0.
func compareNumbers(a, b string) (order int, ordered bool) {
	wholeA, errA := strconv.ParseInt(a, 10, 64)
	wholeB, errB := strconv.ParseInt(b, 10, 64)
	if errA == nil && errB == nil {
		return cmp.Compare(wholeA, wholeB), true
	}
	floatA, errA := strconv.ParseFloat(a, 64)
	floatB, errB := strconv.ParseFloat(b, 64)
	if errA != nil || errB != nil {
		return 1, false
	}
	return cmp.Compare(floatA, floatB), true
}
