package routing

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"

	"balsa/internal/amqp"
)

const (
	// maxPattern bounds the pattern of a policy, in bytes.
	maxPattern = 4096
	// matchTimeout bounds one match. Lookahead and lookbehind need backtracking, which can take for ever.
	matchTimeout = 200 * time.Millisecond
	// maxMatching bounds all matches of one request.
	maxMatching = time.Second
	// compiledRatio estimates the memory of a compiled pattern, for each of its bytes.
	compiledRatio = 256
)

// lazyPattern is compiled at its first use.
type lazyPattern struct {
	compiled func() (*regexp2.Regexp, error)
}

func newPattern(text string) *lazyPattern {
	return &lazyPattern{sync.OnceValues(func() (*regexp2.Regexp, error) { return compilePattern(text) })}
}

func compilePattern(text string) (*regexp2.Regexp, error) {
	if len(text) > maxPattern {
		return nil, fmt.Errorf("it has %d bytes, at most %d are allowed", len(text), maxPattern)
	}
	compiled, err := regexp2.Compile(text, regexp2.RE2)
	if err == nil {
		compiled.MatchTimeout = matchTimeout
	}
	return compiled, err
}

// matches says whether a stored policy matches an entry. It fails if it cannot tell: a policy of a
// lower priority would take its place, and might delete messages.
func (s *State) matches(p *Policy, kind, name string) (bool, *amqp.Error) {
	if !p.suits(kind) {
		return false, nil
	}
	if s.Matching == nil {
		s.Matching = new(time.Duration)
	}
	if *s.Matching > maxMatching {
		return false, failed("the policies of vhost '%s' take more than %v to match: simplify their patterns",
			p.Name.VHost, maxMatching)
	}
	defer func(start time.Time) { *s.Matching += time.Since(start) }(time.Now())
	compiled, err := p.pattern.compiled()
	found := false
	if err == nil {
		if found, err = compiled.MatchString(name); errors.Is(err, regexp2.ErrMatchTimeout) {
			found, err = compiled.MatchString(name) // the process may have been paused
		}
	}
	if err != nil {
		return false, failed("cannot match '%s' with %s: %v; simplify its pattern", name, p, err)
	}
	return found, nil
}
