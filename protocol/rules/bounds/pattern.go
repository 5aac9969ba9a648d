package bounds

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

// This file compiles and matches regular expressions that clients send. They are RE2, so matching
// takes time in proportion to the size of the expression times the length of the text.
// CompilePattern limits the size. The largest expressions still take milliseconds for one name, so
// Matcher and PatternIndex match in time slices, and PatternIndex does so in the background.

const (
	// maxPatternLength bounds an expression, in bytes.
	maxPatternLength = 16 << 10
	// maxPatternSize bounds an expression with its repetitions written out: x{1000} counts as a
	// thousand x.
	maxPatternSize = 16 << 10
)

// CompilePattern returns an expression that matches whole strings only. An error of the expression
// itself wraps a *syntax.Error.
func CompilePattern(expression string) (*regexp.Regexp, error) {
	if len(expression) > maxPatternLength {
		return nil, fmt.Errorf("longer than %d bytes", maxPatternLength)
	}
	// It is parsed alone first. Otherwise "a)(b" would be valid inside the parentheses below.
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return nil, fmt.Errorf("regular expression: %w", err)
	}
	if patternSize(parsed) > maxPatternSize {
		return nil, fmt.Errorf("longer than %d characters with its repetitions written out", maxPatternSize)
	}
	re, err := regexp.Compile(`\A(?:` + expression + `)\z`)
	if err != nil {
		return nil, fmt.Errorf("regular expression: %w", err)
	}
	return re, nil
}

// slowPart matches the parts of an expression that are slow to parse: flags, as in "(?i)", and
// Unicode classes. It also matches other escapes, so that it takes no escaped text for such a part.
var slowPart = regexp.MustCompile(`\(\?[imsU-]+[:)]|\\[pP](?:\{[^{}]*\}|[A-Za-z])|\\.`)

// checkedClasses is the number of Unicode classes whose names CheckPattern looks up.
const checkedClasses = 100

// CheckPattern returns an error if an expression is not RE2. Use it for expressions that are only
// stored. It takes milliseconds where compiling can take seconds, because it folds no cases and
// expands only the first Unicode classes.
func CheckPattern(expression string) error {
	classes := 0
	plain := slowPart.ReplaceAllStringFunc(expression, func(part string) string {
		if part[0] == '(' {
			return strings.ReplaceAll(part, "i", "m")
		}
		if part[1] == 'p' || part[1] == 'P' {
			if classes++; classes > checkedClasses {
				return `\d`
			}
		}
		return part
	})
	if _, err := syntax.Parse(plain, syntax.Perl); err != nil {
		return fmt.Errorf("regular expression: %w", err)
	}
	return nil
}

// patternSize returns the length of an expression with its repetitions written out. It stops
// counting soon after maxPatternSize.
func patternSize(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += patternSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1) // at most 1000
	}
	return min(n, maxPatternSize+1)
}
