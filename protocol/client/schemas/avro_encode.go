package schemas

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/twmb/avro/atype"
	"golang.org/x/text/encoding/charmap"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/schemadef"
)

func (c *avroCodec) encode(text []byte, _ string) ([]byte, error) {
	value, err := schemadef.ParseJSON(text)
	if err != nil {
		return nil, err
	}
	converter := avroConverter{left: schemadef.BudgetFor(text)}
	if value, err = converter.value(c.root, value, 0); err != nil {
		return nil, err
	}
	data, err := c.schema.Encode(value)
	if err == nil && len(sortMaps(c.root, data)) > 0 {
		return nil, errors.New("the encoded value has an unknown layout")
	}
	if err == nil && c.omitsLength() {
		_, length := binary.Varint(data)
		data = data[length:]
	}
	return data, err
}

// avroConverter turns the JSON that avroReader writes into the values that the library encodes.
// Unlike the library, it refuses an unknown field, which is usually a misspelt one.
type avroConverter struct {
	left      schemadef.Budget
	inDefault bool // the JSON is a default of the schema
}

func (c *avroConverter) value(t *avroType, value any, depth int) (any, error) {
	text, isText := value.(string)
	if err := c.left.Spend(schemadef.ElementCost+len(text), depth); err != nil {
		return nil, err
	}
	object, isObject := value.(map[string]any)
	list, isList := value.([]any)
	switch {
	case t.Type == avroUnion:
		return c.union(t, value, depth)
	case c.inDefault && isText && (t.Type == atype.Bytes || t.Type == atype.Fixed):
		return charmap.ISO8859_1.NewEncoder().Bytes([]byte(text))
	case t.Type == atype.Record && isObject:
		return c.record(t, object, depth)
	case t.Type == atype.Map && isObject:
		result := map[string]any{}
		for name, member := range object {
			converted, err := c.value(t.children[0], member, depth+1)
			if result[name] = converted; err != nil {
				return nil, fmt.Errorf("%.100q: %w", name, err)
			}
		}
		return result, nil
	case t.Type == atype.Array && isList:
		result := []any{}
		for i, element := range list {
			converted, err := c.value(t.children[0], element, depth+1)
			if result = append(result, converted); err != nil {
				return nil, fmt.Errorf("element %d: %w", i, err)
			}
		}
		return result, nil
	}
	if result, ok := avroScalar(t, value); ok {
		return result, nil
	}
	return nil, wrongType{t}
}

func (c *avroConverter) record(t *avroType, object map[string]any, depth int) (any, error) {
	c.left -= schemadef.Budget(len(object))
	result, unknown := map[string]any{}, maps.Clone(object)
	var missing error
	for i := range t.Fields {
		field := &t.Fields[i]
		member, given := object[field.Name]
		delete(unknown, field.Name)
		var err error
		text, hasDefault := field.Props[hiddenDefault].(string)
		if !given && hasDefault {
			result[field.Name], err = c.fromDefault(t.children[i], text, depth+1)
		} else {
			result[field.Name], err = c.value(t.children[i], member, depth+1)
		}
		if !given && err != nil && c.left >= 0 {
			missing, err = cmp.Or(missing, fmt.Errorf("field %s is missing", field.Name)), nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", field.Name, err)
		}
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("%s has no field %.100q", t.tag, slices.Min(slices.Collect(maps.Keys(unknown))))
	}
	return result, missing
}

func (c *avroConverter) fromDefault(t *avroType, text string, depth int) (any, error) {
	value, err := schemadef.ParseJSON([]byte(text))
	if err != nil {
		return nil, err
	}
	defer func(was bool) { c.inDefault = was }(c.inDefault)
	c.inDefault, c.left = true, c.left-schemadef.Budget(len(text))
	return c.value(t, value, depth)
}

// union takes a bare value for the first branch that fits, or {"BRANCH": value}. If both fit, the
// form that avroReader writes wins.
func (c *avroConverter) union(t *avroType, value any, depth int) (any, error) {
	type attempt struct {
		branch *avroType
		value  any
	}
	var bare, rounded, tagged []attempt
	object, _ := value.(map[string]any)
	c.left -= schemadef.Budget(len(t.children))
	for _, branch := range t.children {
		switch {
		case branch.rounds(value) && !c.inDefault || branch.respells(value):
			rounded = append(rounded, attempt{branch, value})
		case branch.Type != atype.Null:
			bare = append(bare, attempt{branch, value})
		case value == nil:
			return nil, nil
		}
		if inner, ok := object[branch.tag]; ok && len(object) == 1 && inner != nil && !c.inDefault {
			tagged = []attempt{{branch, inner}}
		}
	}
	attempts := slices.Concat(bare, rounded, tagged)
	if t.ambiguous() && tagged != nil {
		attempts = tagged
	}
	var failed error
	for _, a := range attempts {
		converted, err := c.value(a.branch, a.value, depth)
		if err == nil || errors.Is(err, schemadef.ErrTooLarge) {
			return map[string]any{a.branch.tag: converted}, err
		}
		failed = err
	}
	if failed == nil || t.ambiguous() && tagged == nil {
		return nil, wrongType{t}
	}
	return nil, failed
}

// rounds says whether t is a float or a double that would change the digits of a number.
func (t *avroType) rounds(value any) bool {
	number, ok := value.(jsonform.Number)
	if !ok || t.Type != atype.Float && t.Type != atype.Double {
		return false
	}
	f, _ := number.Float64()
	if n, err := number.Int64(); err == nil && int64(f) != n {
		return true
	}
	short, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'g', -1, 32), 64)
	return t.Type == atype.Float && short != f
}

// wholeNumber matches 17 and 17.0. An exponent is left out: a spreadsheet that writes one has cut digits.
var wholeNumber = regexp.MustCompile(`^(-?(?:0|[1-9]\d*))(\.0+)?$`)

// quotedNumber matches a string that stands for a float or a double.
var quotedNumber = regexp.MustCompile(`^-?(?:0|[1-9]\d*)(?:\.\d+)?$`)

// maxExactInteger is the first integer from which a float64 may have been rounded.
const maxExactInteger = 1 << 53

// integer reads an int or a long from 17, 17.0 or "17". Digits in a string are no date or time,
// because "20260131" would count days.
func (t *avroType) integer(value any) (int64, bool) {
	text, isText := value.(string)
	if isText && t.time().layout != "" {
		return t.time().parse(text)
	}
	number, _ := value.(jsonform.Number)
	parts := wholeNumber.FindStringSubmatch(text + string(number))
	if parts == nil {
		return 0, false
	}
	n, err := strconv.ParseInt(parts[1], 10, 64)
	if parts[2] != "" && (n >= maxExactInteger || n <= -maxExactInteger) {
		return 0, false
	}
	return n, err == nil && (t.Type == atype.Long || n == int64(int32(n)))
}

// respells says whether t is a number that would take "17" for 17, or an integer that would take 17.0.
func (t *avroType) respells(value any) bool {
	text, isText := value.(string)
	if t.Type == atype.Float || t.Type == atype.Double {
		return quotedNumber.MatchString(text)
	}
	if t.Type != atype.Int && t.Type != atype.Long {
		return false
	}
	number, _ := value.(jsonform.Number)
	return isText && t.time().layout == "" || strings.Contains(string(number), ".")
}

func avroScalar(t *avroType, value any) (any, bool) {
	text, isText := value.(string)
	number, _ := value.(jsonform.Number)
	switch t.Type {
	case atype.Null:
		return nil, value == nil
	case atype.Boolean:
		_, ok := value.(bool)
		return value, ok
	case atype.String:
		return text, isText
	case atype.Enum:
		return text, isText && slices.Contains(t.Symbols, text)
	case atype.Int, atype.Long:
		return t.integer(value)
	case atype.Float, atype.Double:
		if text == "NaN" || text == "Infinity" || text == "-Infinity" || quotedNumber.MatchString(text) {
			number = jsonform.Number(text)
		}
		bits := 64
		if t.Type == atype.Float {
			bits = 32
		}
		f, err := strconv.ParseFloat(string(number), bits)
		return f, err == nil
	case atype.Bytes, atype.Fixed:
		if t.isDecimal() {
			text += string(number)
			isDecimal := strings.Trim(text, "0123456789+-.eE") == "" // big.Rat also reads 0x10 and 1/3
			if !isDecimal || schemadef.CheckNumber(text) != nil || max(t.Scale, t.Size) > schemadef.MaxDigits {
				return nil, false
			}
			return new(big.Rat).SetString(text)
		}
		if t.isUUID() {
			id, err := uuid.Parse(text)
			return id[:], err == nil
		}
		data, err := base64.StdEncoding.DecodeString(text)
		return data, isText && err == nil && (t.Type == atype.Bytes || len(data) == t.Size)
	}
	return nil, false
}

// wrongType is the error for a value that is not of this type.
type wrongType struct{ t *avroType }

func (w wrongType) Error() string {
	const shown = 20
	switch t := w.t; {
	case t.Type == avroUnion:
		var tags []string
		for _, branch := range t.children[:min(shown, len(t.children))] {
			tags = append(tags, branch.tag)
		}
		return "want " + strings.Join(tags, " or ")
	case t.Type == atype.Enum:
		return "want a symbol of " + t.tag + ", such as " + strings.Join(t.Symbols[:min(shown, len(t.Symbols))], ", ")
	case t.Type == atype.Record || t.Type == atype.Map:
		return "want an object"
	case t.time().layout == time.RFC3339Nano:
		return fmt.Sprintf(`want a %s with a time zone, such as "2026-01-31T08:30:00Z"`, t.LogicalType)
	case t.time().layout != "":
		return fmt.Sprintf("want a %s such as %q", t.LogicalType, t.time().at(0).Format(t.time().layout))
	case t.isDecimal() || t.isUUID():
		return "want a " + t.LogicalType
	case t.Type == atype.Fixed:
		return fmt.Sprintf("want %d bytes in base64", t.Size)
	case t.Type == atype.Bytes:
		return "want bytes in base64"
	}
	return "want " + w.t.Type
}
