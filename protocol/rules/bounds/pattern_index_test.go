package bounds

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

type set struct {
	version uint64
	names   []string
}

func (s set) Names() iter.Seq[string] { return slices.Values(s.names) }
func (s set) Version() uint64         { return s.version }

func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(prefix, i))
	}
	return names
}

func withIndex(t *testing.T, f func(t *testing.T, x *PatternIndex)) {
	synctest.Test(t, func(t *testing.T) {
		x := NewPatternIndex()
		defer x.Close()
		f(t, x)
	})
}

func TestIndexFollowsTheNames(t *testing.T) {
	withIndex(t, func(t *testing.T, x *PatternIndex) {
		for _, step := range []struct {
			what string
			set  set
			want string
		}{
			{"at first", set{1, numbered("a", 200)}, "a99 a199"},
			{"a new name", set{2, append(numbered("a", 200), "b99")}, "a99 a199 b99"},
			{"deleted names stay", set{3, numbered("c", 2*spareNames)[100:199]}, "a99 a199 b99"},
			{"many names", set{4, numbered("-", 2*spareNames)}, "a99 a199 b99"},
			{"too many deleted names", set{5, []string{"d99"}}, "d99"},
		} {
			if _, done := x.Matches(`[a-z].*99`, step.set); done {
				t.Errorf("%s: the caller's goroutine has matched", step.what)
			}
			synctest.Wait()
			if names, done := x.Matches(`[a-z].*99`, step.set); !done || strings.Join(names, " ") != step.want {
				t.Errorf("%s: %v, %t, want %s", step.what, names, done, step.want)
			}
		}
	})
}

func TestIndexChecks(t *testing.T) {
	withIndex(t, func(t *testing.T, x *PatternIndex) {
		for expression, valid := range map[string]bool{"a": true, "(": false} {
			if err := x.Check(expression); !errors.Is(err, ErrPatternPending) {
				t.Errorf("%s at first: %v", expression, err)
			}
			compiled, idle := x.Start(expression, set{})
			<-compiled
			<-idle
			if err := x.Check(expression); (err == nil) != valid || errors.Is(err, ErrPatternPending) {
				t.Errorf("%s: %v", expression, err)
			}
		}
	})
}

func TestIndexIsLimited(t *testing.T) {
	withIndex(t, func(t *testing.T, x *PatternIndex) {
		tooLong := strings.Repeat("x", maxIndexBytes/4-patternEntryBytes-1)
		for i, expression := range numbered(tooLong, 5) {
			x.Start(expression, set{})
			synctest.Wait()
			if forgotten := errors.Is(x.Check(tooLong+"0"), ErrPatternPending); forgotten != (i == 4) {
				t.Errorf("with %d expressions the first is forgotten: %t", i+1, forgotten)
			}
		}
	})
}

func TestCompilesQuickly(t *testing.T) {
	for expression, want := range map[string]bool{`^(?i)orders\.\d+$`: true, `(?i)[B-𞥂]`: false, `[\x{100}-\x{fff}]`: false, `\pL`: false, `\PL`: false} {
		if compilesQuickly(expression) != want {
			t.Errorf("%s: want %v", expression, want)
		}
	}
}

// An expression that is slow to compile does not delay short ones.
func TestShortExpressionsPassLongOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Matcher
		compiling := make(chan struct{})
		defer close(compiling)
		go func() {
			_ = m.run(t.Context(), strings.Repeat("x", shortLength+1), func() bool { <-compiling; return false })
		}()
		synctest.Wait()
		if got, err := m.Match(t.Context(), "a.", []string{"ab", "abc"}); err != nil || !slices.Equal(got, []bool{true, false}) {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
