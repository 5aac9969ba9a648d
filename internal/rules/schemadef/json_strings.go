package schemadef

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	// maxMatching limits the time that one validation spends in patterns that need backtracking.
	maxMatching = time.Second
	// MaxBacktrackingPattern limits the bytes of such a pattern.
	MaxBacktrackingPattern = 4 << 10
)

// compilePattern implements jsonschema.RegexpEngine. Go's engine comes first, because it takes
// linear time. It lacks parts of ECMA-262, such as \u0020, lookarounds and long repetitions.
func (c *Validator) compilePattern(text string) (jsonschema.Regexp, error) {
	linear, err := regexp.Compile(text)
	if err == nil || len(text) > MaxBacktrackingPattern {
		return linear, err
	}
	// Writers follow ECMA-262 with or without its flag u, or Java, which is close to the default.
	for _, syntax := range []regexp2.RegexOptions{regexp2.ECMAScript | regexp2.Unicode, regexp2.ECMAScript, 0} {
		if full, err := regexp2.Compile(text, syntax); err == nil {
			full.MatchTimeout = maxMatching
			return backtrackingPattern{full, c}, nil
		}
	}
	return nil, err
}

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
