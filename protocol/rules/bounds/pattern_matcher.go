package bounds

import (
	"context"
	"regexp"
	"time"

	"balsa/internal/throttle"
)

const (
	// stepTime is how long an expression is matched in one time slice.
	stepTime = 5 * time.Millisecond
	// shortLength is the length of the longest expression that compilesQuickly.
	shortLength = 256
	// byteHandicap gives shorter expressions their first time slice earlier.
	byteHandicap = 10 * time.Microsecond
)

// Matcher compiles and matches expressions under a throttle.CPU. The zero value is ready. Safe
// for concurrent use.
type Matcher struct{ short, long throttle.CPU }

// Match reports for each text whether the expression matches all of it. The error is that of
// Compile, or of ctx.
func (m *Matcher) Match(ctx context.Context, expression string, texts []string) ([]bool, error) {
	var all []bool
	var invalid error
	err := m.run(ctx, expression, func() bool {
		var some []bool
		some, invalid = matchSome(expression, texts[len(all):])
		all = append(all, some...)
		return invalid == nil && len(all) < len(texts)
	})
	if err != nil {
		return nil, err
	}
	return all, invalid
}

// run calls step in the time slices of an expression.
func (m *Matcher) run(ctx context.Context, expression string, step func() (more bool)) error {
	cpu := &m.short
	if !compilesQuickly(expression) {
		cpu = &m.long
	}
	return cpu.Run(ctx, time.Duration(len(expression))*byteHandicap, step)
}

// compilesQuickly is false for expressions that may take long to compile, which cannot be
// interrupted. One range of Unicode can take milliseconds, and 16 KiB of them take seconds. Topic
// names are ASCII, so usual expressions have none.
func compilesQuickly(expression string) bool {
	return len(expression) <= shortLength && !namesUnicode.MatchString(expression)
}

var namesUnicode = regexp.MustCompile(`[^[:ascii:]]|\\[pPx]`)

// matchSome matches the first texts, as many as fit into a time slice, and at least one. It
// compiles the expression each time, because a compiled one can take megabytes and thousands may
// wait for a time slice.
func matchSome(expression string, texts []string) (matches []bool, err error) {
	began := time.Now()
	re, err := CompilePattern(expression)
	if err != nil {
		return nil, err
	}
	end := time.Now().Add(max(stepTime, time.Since(began)))
	for _, text := range texts {
		matches = append(matches, re.MatchString(text))
		if time.Now().After(end) {
			break
		}
	}
	return matches, nil
}
