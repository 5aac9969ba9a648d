package routing

import (
	"fmt"
	"sync"
	"time"

	"github.com/dlclark/regexp2/v2"

	"balsa/protocol/amqp"
)

const (
	// maxPattern bounds the pattern of a policy, in bytes.
	maxPattern = 4096
	// matchTimeout bounds one match. Lookahead and lookbehind need backtracking, which can take for ever.
	matchTimeout = 200 * time.Millisecond
	// maxMatching bounds all matches of one request.
	maxMatching = time.Second
	// slowMatch is many times what a sound pattern needs for the longest name.
	slowMatch = 500 * time.Microsecond
	// deletionShare is how many times longer the sound patterns may take when a policy is deleted. All names
	// that it has covered need their next policy at once.
	deletionShare = 10
	// compiledRatio estimates the memory of a compiled pattern, for each of its bytes.
	compiledRatio = 256
)

// lazyPattern is compiled at its first use.
type lazyPattern struct {
	compiled func() (*regexp2.Regexp, error)
	required func() [][]string // see requiredTexts
}

func newPattern(text string) *lazyPattern {
	return &lazyPattern{
		compiled: sync.OnceValues(func() (*regexp2.Regexp, error) { return compilePattern(text) }),
		required: sync.OnceValue(func() [][]string { return requiredTexts(text) }),
	}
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
		return false, tooSlow(p)
	}
	found, took, err := p.pattern.match(name)
	if s.deleted != nil && took <= slowMatch {
		took /= deletionShare
	}
	switch *s.Matching += took; {
	case err != nil:
		return false, failed("cannot match '%s' with %s: %v; simplify its pattern", name, p, err)
	case *s.Matching > maxMatching: // p is more likely to blame than the next one
		return false, tooSlow(p)
	}
	return found, nil
}

func tooSlow(p *Policy) *amqp.Error {
	return failed("the policies of vhost '%s' take more than %v to match: simplify their patterns",
		p.Name.VHost, maxMatching)
}

// match also returns the time that the pattern needs. It repeats a slow match, because the process may
// have been paused.
func (l *lazyPattern) match(name string) (found bool, took time.Duration, err error) {
	compiled, err := l.compiled()
	if err != nil {
		return false, 0, err
	}
	for range 2 {
		start := time.Now()
		found, err = compiled.MatchString(name)
		if took = time.Since(start); err == nil && took <= slowMatch {
			break
		}
	}
	return found, took, err
}
