package filter

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"balsa/internal/jsonform"
)

// add compiles an item of a list into f.
func (p *parser) add(f *field, item jsontext.Value) error {
	if string(item) == "null" {
		f.null = true
		return p.count()
	}
	if item[0] != '{' {
		text, holds, err := p.scalar(item)
		switch {
		case err != nil:
			return err
		case holds != nil:
			f.others = append(f.others, holds)
		default:
			f.exact[text] = struct{}{}
		}
		return nil
	}
	p.cost.fixed += conditionCost
	name, operand, err := operator(item)
	if err != nil {
		return err
	}
	if name == "exists" {
		var exists bool
		if json.Unmarshal(operand, &exists, jsonform.Lenient) != nil {
			return fmt.Errorf("exists needs true or false, not %s", shorten(operand))
		}
		if exists {
			f.others = append(f.others, func([]byte) bool { return true })
		}
		f.absent = f.absent || !exists
		return p.count()
	}
	holds, err := p.condition(name, operand)
	f.others = append(f.others, holds)
	return err
}

// scalar compiles a JSON value that a header must have: as a text, or as a condition if it is a
// number.
func (p *parser) scalar(item jsontext.Value) (text string, holds condition, err error) {
	if err := p.count(); err != nil {
		return "", nil, err
	}
	switch first := item[0]; {
	case first == '"':
		err = json.Unmarshal(item, &text, jsonform.Lenient)
		return text, nil, err
	case first == 't' || first == 'f':
		return string(item), nil, nil
	case first == '-' || '0' <= first && first <= '9':
		want, ok := number(item)
		if !ok {
			return "", nil, fmt.Errorf("the number %s is too large", shorten(item))
		}
		p.cost.numbers++
		return "", func(value []byte) bool { got, ok := number(value); return ok && got == want }, nil
	}
	return "", nil, fmt.Errorf(`a value is a text, a number or a condition such as {"prefix": "a"}, not %s`, shorten(item))
}

// operator returns the only name in a JSON object, and its value.
func operator(item jsontext.Value) (name string, operand jsontext.Value, err error) {
	var object map[string]jsontext.Value
	if err := json.Unmarshal(item, &object, jsonform.Lenient); err != nil || len(object) != 1 {
		return "", nil, fmt.Errorf(`a condition has one name, such as {"prefix": "a"}: %s`, shorten(item))
	}
	for name, operand = range object { // there is only one
	}
	return name, operand, nil
}

func (p *parser) condition(name string, operand jsontext.Value) (condition, error) {
	switch name {
	case "anything-but":
		return p.anythingBut(operand)
	case "numeric":
		return p.numeric(operand)
	}
	return p.textual(name, operand)
}

// textual compiles the conditions whose operand is a text.
func (p *parser) textual(name string, operand jsontext.Value) (condition, error) {
	if err := p.count(); err != nil {
		return nil, err
	}
	var text string
	notText := json.Unmarshal(operand, &text, jsonform.Lenient) != nil || operand[0] != '"'
	want := []byte(text)
	p.cost.fixed += copyCost * time.Duration(len(text))
	var holds condition
	switch name {
	case "prefix":
		holds = func(value []byte) bool { return bytes.HasPrefix(value, want) }
	case "suffix":
		holds = func(value []byte) bool { return bytes.HasSuffix(value, want) }
	case "equals-ignore-case":
		p.cost.fixed += textCost * time.Duration(len(text))
		holds = func(value []byte) bool { return bytes.EqualFold(value, want) }
	case "pattern":
		if len(text) > MaxPattern {
			return nil, fmt.Errorf("the pattern %s is longer than %d bytes", shorten(want), MaxPattern)
		}
		compiled := pattern(text)
		p.cost.fixed += textCost * time.Duration(len(text))
		if p.cost.perByte += copyCost; len(compiled.middle) > 0 {
			p.cost.perByte += searchCost
		}
		holds = compiled.matches
	case "cidr":
		network, err := netip.ParsePrefix(text)
		if err != nil && !notText {
			return nil, fmt.Errorf(`cidr needs a network such as "10.0.0.0/24", not %s`, shorten(operand))
		}
		p.cost.fixed, p.cost.perByte = p.cost.fixed+parseCost, p.cost.perByte+copyCost
		holds = func(value []byte) bool {
			address, err := netip.ParseAddr(string(value))
			return err == nil && network.Contains(address)
		}
	default:
		return nil, fmt.Errorf("unknown condition %.60q: there are anything-but, cidr, equals-ignore-case, exists, numeric, pattern, prefix and suffix", name)
	}
	if notText {
		return nil, fmt.Errorf("%s needs a text, not %s", name, shorten(operand))
	}
	return holds, nil
}

// anythingBut compiles the opposite of texts, numbers, or one condition with a text.
func (p *parser) anythingBut(operand jsontext.Value) (condition, error) {
	if operand[0] == '{' {
		name, operand, err := operator(operand)
		if err != nil {
			return nil, err
		}
		holds, err := p.textual(name, operand)
		return func(value []byte) bool { return !holds(value) }, err
	}
	list := []jsontext.Value{operand}
	if operand[0] == '[' {
		if err := json.Unmarshal(operand, &list, jsonform.Lenient); err != nil || len(list) == 0 {
			return nil, fmt.Errorf("anything-but needs at least one value")
		}
	}
	unwanted := field{exact: map[string]struct{}{}}
	for _, item := range list {
		text, holds, err := p.scalar(item)
		switch {
		case err != nil:
			return nil, err
		case holds != nil:
			unwanted.others = append(unwanted.others, holds)
		default:
			unwanted.exact[text] = struct{}{}
		}
	}
	return func(value []byte) bool { return !unwanted.wants(nil, value) }, nil
}

// numeric compiles a comparison such as ["=", 5] or a range such as [">", 0, "<=", 100].
func (p *parser) numeric(operand jsontext.Value) (condition, error) {
	wrong := fmt.Errorf(`numeric needs comparisons such as [">", 0, "<=", 100], not %s`, shorten(operand))
	var list []jsontext.Value
	if err := json.Unmarshal(operand, &list, jsonform.Lenient); err != nil || len(list) != 2 && len(list) != 4 {
		return nil, wrong
	}
	type comparison struct {
		less, equal, more bool // whether values below, at and above the limit match
		limit             float64
	}
	comparisons := make([]comparison, 0, 2)
	for ; len(list) > 0; list = list[2:] {
		if err := p.count(); err != nil {
			return nil, err
		}
		var sign string
		limit, ok := number(list[1])
		if json.Unmarshal(list[0], &sign, jsonform.Lenient) != nil || !ok ||
			!strings.Contains(" = < <= > >= ", " "+sign+" ") {
			return nil, wrong
		}
		comparisons = append(comparisons, comparison{
			less: sign[0] == '<', equal: strings.HasSuffix(sign, "="), more: sign[0] == '>', limit: limit,
		})
	}
	p.cost.numbers++
	return func(value []byte) bool {
		n, ok := number(value)
		for _, c := range comparisons {
			ok = ok && (c.less && n < c.limit || c.equal && n == c.limit || c.more && n > c.limit)
		}
		return ok
	}, nil
}

// maxDigits is the length of the longest text that counts as a number.
const maxDigits = 32

// number parses a decimal number.
func number(text []byte) (float64, bool) {
	if len(text) > maxDigits || !numeral(text) {
		return 0, false // ParseFloat accepts more, such as inf and 0x10
	}
	n, err := strconv.ParseFloat(string(text), 64)
	return n, err == nil
}

// numeral reports whether a text has only the characters of decimal numbers.
func numeral(text []byte) bool { return len(bytes.Trim(text, "0123456789+-.eE")) == 0 }
