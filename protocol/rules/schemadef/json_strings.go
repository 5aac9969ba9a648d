package schemadef

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	// maxPatternSize limits the bytes and the instructions of all patterns of a schema.
	maxPatternSize = 500_000
	// maxMatching limits the time that one validation spends in patterns that need backtracking.
	maxMatching = time.Second
	// maxBacktrackingPattern limits the bytes of such a pattern.
	maxBacktrackingPattern = 4 << 10
)

// compilePattern implements jsonschema.RegexpEngine. Go's engine comes first, because it takes
// linear time. It lacks parts of ECMA-262, such as \u0020, lookarounds and long repetitions.
func (c *Validator) compilePattern(text string) (_ jsonschema.Regexp, err error) {
	// The compiler asks several times for each pattern.
	if c.patterns[text] == nil {
		if err := c.chargePattern(text); err != nil {
			return nil, err
		}
		c.patterns[text], err = c.newPattern(text)
	}
	return c.patterns[text], err
}

// chargePattern estimates the instructions of a pattern before they take memory. Each repetition is
// written out, and a class such as \pL has hundreds of ranges.
func (c *Validator) chargePattern(text string) error {
	const classCost = 100
	c.patternSize += len(text) + classCost*strings.Count(strings.ToLower(text), `\p`)
	if c.patternSize <= maxPatternSize {
		if parsed, err := syntax.Parse(text, syntax.Perl); err == nil {
			c.patternSize += instructions(parsed)
		}
	}
	if c.patternSize > maxPatternSize {
		return errors.New("the patterns of the schema are too large in all")
	}
	return nil
}

func instructions(re *syntax.Regexp) int {
	n := 1 + len(re.Rune)/64
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += instructions(sub) * max(re.Min, re.Max, 1)
	}
	return min(n, maxPatternSize+1)
}

func (c *Validator) newPattern(text string) (jsonschema.Regexp, error) {
	_, err := syntax.Parse(text, syntax.Perl)
	if err == nil {
		// The empty group keeps Go from building a one-pass matcher. That has a copy of a class for each
		// repetition, so ^\pL{950}$ would take 8 MiB.
		linear, err := regexp.Compile("()" + text)
		return linearPattern{linear, text}, err
	}
	if len(text) > maxBacktrackingPattern {
		return nil, err
	}
	// Writers follow ECMA-262 with or without its flag u, or Java, which is close to the default.
	for _, dialect := range []regexp2.RegexOptions{regexp2.ECMAScript | regexp2.Unicode, regexp2.ECMAScript, 0} {
		if full, err := regexp2.Compile(text, dialect); err == nil {
			full.MatchTimeout = maxMatching
			return backtrackingPattern{full, c}, nil
		}
	}
	return nil, err
}

// linearPattern is a pattern for Go's engine.
type linearPattern struct {
	*regexp.Regexp

	text string
}

// String implements jsonschema.Regexp.
func (p linearPattern) String() string { return p.text }

// backtrackingPattern is a pattern of a Validator. It is used only while that one's mutex is held.
type backtrackingPattern struct {
	*regexp2.Regexp

	validator *Validator
}

// MatchString implements jsonschema.Regexp. Only a panic ends a validation early; Contain recovers
// from it.
func (p backtrackingPattern) MatchString(text string) bool {
	began := time.Now()
	matches, err := p.Regexp.MatchString(text)
	if p.validator.matching += time.Since(began); err != nil || p.validator.matching > maxMatching {
		panic(fmt.Sprintf("the pattern %q takes too many steps", p))
	}
	return matches
}

// timeFormat returns a format that takes the spellings of AsRFC3339, also without a zone. Confluent's
// Python serializer checks no formats, so real records have such times. date is put before a value.
func timeFormat(name, date, example string) *jsonschema.Format {
	return &jsonschema.Format{Name: name, Validate: func(value any) error {
		text, ok := value.(string)
		if !ok {
			return nil
		}
		text = strings.Replace(AsRFC3339(date+text), ":59:60", ":59:59", 1) // a leap second
		for _, layout := range []string{time.RFC3339, time.DateOnly + "T" + time.TimeOnly} {
			if _, err := time.Parse(layout, text); err == nil {
				return nil
			}
		}
		return fmt.Errorf("want a time such as %s", example)
	}}
}
