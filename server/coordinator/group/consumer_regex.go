package group

import (
	"errors"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/bounds"
)

// Regexes matches the regular expressions of members with the names of topics. One expression can
// take a minute for that, and all groups of the shard wait while the Leader works. So the host
// does it elsewhere, and these methods do not wait.
type Regexes interface {
	// Check returns an error if an expression is invalid, or if that is not known yet.
	Check(expression string) error
	// Matches returns the names that an expression matches. It may add names of deleted topics.
	// done is false if the result is not known yet.
	Matches(expression string, topics Topics) (names []string, done bool)
}

// directRegexes matches on the caller's goroutine.
type directRegexes struct{}

func (directRegexes) Check(expression string) error {
	_, err := bounds.CompilePattern(expression)
	return err
}

func (directRegexes) Matches(expression string, topics Topics) (names []string, done bool) {
	re, err := bounds.CompilePattern(expression)
	if err != nil {
		return nil, true // cannot happen: it was checked before it was stored
	}
	for name := range topics.Names() {
		if re.MatchString(name) {
			names = append(names, name)
		}
	}
	return names, true
}

func (l *Leader) regexes() Regexes {
	if l.env.Regexes == nil {
		return directRegexes{}
	}
	return l.env.Regexes
}

// StaleRegexes returns the regular expressions that the next heartbeat of a consumer group will ask
// Environment.Regexes about. The host can match them first, so that the heartbeat finds new topics.
func (l *Leader) StaleRegexes(group string) (expressions []string) {
	g := l.consumers[group]
	if g == nil || !g.stale(l.env.Topics().Version()) {
		return nil
	}
	for _, m := range g.members {
		if m.regex != "" {
			expressions = append(expressions, m.regex)
		}
	}
	return sortedSet(expressions)
}

// regexRefreshInterval limits the work in a cluster whose metadata changes all the time.
const regexRefreshInterval = time.Second

// matching returns the names of the topics that a regular expression matches. done is false if they
// are not known yet.
func (g *consumerGroup) matching(expression string, topics Topics, now time.Time) (names []string, done bool) {
	t := &g.topics
	tooMany := len(t.matches) > 2*len(g.members)+1 // also has expressions that no member uses any more
	if t.matches == nil || tooMany || t.matchedIn != topics.Version() && now.Sub(t.matchedAt) >= regexRefreshInterval {
		t.matches, t.matchedAt, t.matchedIn = map[string][]string{}, now, topics.Version()
		t.cached = 0
	}
	if names, done = t.matches[expression]; done {
		return names, true
	}
	if names, done = t.regexes.Matches(expression, topics); !done {
		return nil, false
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		_, _, exists := topics.ByName(name)
		return !exists || !t.mayDescribe(name)
	})
	if t.cached+len(names) <= g.maxCached() {
		t.matches[expression] = append([]string(nil), names...) // without the capacity of the others
		t.cached += len(names)
	}
	return names, true
}

// maxCached returns how many matching names a group may cache. So the cache stays in proportion to
// the assignment, which counts against the user's limit.
func (g *consumerGroup) maxCached() int { return freeMatches + int(g.targetBytes/targetPartitionBytes) }

// freeMatches is how many matching names a group without an assignment may cache.
const freeMatches = 64

// admitRegex refuses a subscription with a regular expression if the group has too many different
// ones. Each of them can make an assignment look at all topics once more.
func (l *Leader) admitRegex(g *consumerGroup, next *memberSubscription) *refusal {
	if next.regex == "" {
		return nil
	}
	key, others := next.key(), map[subscriptionKey]bool{}
	for _, m := range g.members {
		if m.regex == "" {
			continue
		}
		if other := m.key(); other == key {
			return nil
		} else if m.id != next.id {
			others[other] = true
		}
	}
	if err := l.env.Bounds.Ledger(bounds.Patterns).Check("", int64(len(others)+1)); err != nil {
		return refuse(kerr.GroupMaxSizeReached, "%v", err)
	}
	return nil
}

// checkRegex refuses an invalid regular expression. A client tries again if the expression is not
// compiled yet.
func (l *Leader) checkRegex(expression string) *refusal {
	err := l.regexes().Check(expression)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, bounds.ErrPatternPending):
		return refuse(kerr.CoordinatorLoadInProgress, "SubscribedTopicRegex is not compiled yet.")
	}
	why := err.Error()
	if wrong, ok := errors.AsType[*syntax.Error](err); ok {
		why = wrong.Code.String()
	}
	return refuse(kerr.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", expression, why)
}
