package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/internal/testenv"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/director"
	"balsa/test/sim/internal/plan"
)

func allPatches(t *testing.T) (root string, patches []*patch) {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err == nil {
		patches, err = readPatches(root, "*")
	}
	if err != nil {
		t.Fatal(err)
	}
	return root, patches
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// If this fails, the code that a patch changes has moved. Let the patch cause the same fault there.
func TestPatchesApply(t *testing.T) {
	testenv.Tool(t, "git")
	root, patches := allPatches(t)
	for _, p := range patches {
		changed, err := p.apply(root, t.TempDir())
		if err != nil {
			t.Errorf("%s: %v", p.name(), err)
		}
		for path, content := range changed {
			if readFile(t, path) == content {
				t.Errorf("%s does not change %s", p.name(), path)
			}
		}
	}
}

func TestChecksOfPatchesExist(t *testing.T) {
	root, patches := allPatches(t)
	for _, p := range patches {
		if _, err := director.ReadPlan(p.planFile()); (err == nil) != (len(p.violations) > 0) {
			t.Errorf("%s needs both a Violation and a plan, or neither (%v)", p.name(), err)
		}
		for _, test := range p.tests {
			files, _ := filepath.Glob(filepath.Join(root, test.pkg, "*_test.go"))
			declares := func(file string) bool { return strings.Contains(readFile(t, file), "func "+test.name+"(") }
			if !slices.ContainsFunc(files, declares) {
				t.Errorf("%s: %s has no %s", p.name(), test.pkg, test.name)
			}
		}
	}
}

func TestEachRelianceOnTheLibraryIsListedAndHasAPatch(t *testing.T) {
	const pkg = "./raft/internal/library"
	root, patches := allPatches(t)
	list := readFile(t, filepath.Join(root, "docs/internals/adr/0002-living-inside-hashicorp-raft.md"))
	source := readFile(t, filepath.Join(root, pkg, "reliances_test.go"))
	for _, match := range regexp.MustCompile(`(?m)^func (Test\w+)`).FindAllStringSubmatch(source, -1) {
		breaks := func(p *patch) bool { return slices.Contains(p.tests, namedTest{pkg, match[1]}) }
		if i := slices.IndexFunc(patches, breaks); i < 0 {
			t.Errorf("no patch of the library makes %s fail", match[1])
		} else if !strings.Contains(list, "`"+patches[i].name()+"`") {
			t.Errorf("ADR 2 does not list %s", patches[i].name())
		}
	}
}

func TestEachPromiseHasAPlantedFault(t *testing.T) {
	_, section, _ := strings.Cut(readFile(t, "../../docs/reliability.md"), "\n## Promises\n")
	section, _, _ = strings.Cut(section, "\n## ")
	promises := regexp.MustCompile(`(?m)^- .*`).FindAllString(strings.ReplaceAll(section, "\n  ", " "), -1)
	unproven := slices.Clone(promises)
	_, patches := allPatches(t)
	for _, p := range patches {
		for _, quote := range p.promises {
			quoted := func(promise string) bool { return strings.Contains(promise, quote) }
			if !slices.ContainsFunc(promises, quoted) {
				t.Errorf("%s: docs/reliability.md does not promise %q", p.name(), quote)
			}
			if len(p.violations) > 0 {
				unproven = slices.DeleteFunc(unproven, quoted)
			}
		}
	}
	for _, promise := range unproven {
		t.Errorf("no patch with a Violation quotes this promise:\n%s", promise)
	}
}

func TestEachViolationHasAPlantedFault(t *testing.T) {
	var declared, planted []check.Kind
	source := readFile(t, "../internal/check/report.go")
	for _, match := range regexp.MustCompile(`Kind = "(.+)"`).FindAllStringSubmatch(source, -1) {
		declared = append(declared, check.Kind(match[1]))
	}
	_, patches := allPatches(t)
	for _, p := range patches {
		planted = append(planted, p.violations...)
	}
	for _, kind := range declared {
		if !slices.Contains(planted, kind) {
			t.Errorf("no patch causes the violation %q", kind)
		}
	}
	for _, kind := range planted {
		if !slices.Contains(declared, kind) {
			t.Errorf("a patch names the unknown violation %q", kind)
		}
	}
}

func TestFindWithPlan(t *testing.T) {
	// showing returns a runner whose runs have these violations from the third order on.
	showing := func(violations ...check.Violation) runner {
		return func(_ context.Context, dir director.Dir) (time.Duration, string) {
			var result director.Result
			if p, _ := dir.ReadPlan(); p.Order >= 2 {
				result.Violations = violations
			}
			dir.WriteResult(result, history.New())
			return 0, ""
		}
	}
	lost, crash := check.Violation{Kind: check.Lost}, check.Violation{Kind: check.Crash}
	for name, c := range map[string]struct {
		faulty, sound runner
		want          string
	}{
		"found":             {showing(crash, lost), showing(), "order 2: lost"},
		"blind check":       {showing(), showing(), "do not show"},
		"another violation": {showing(crash), showing(), "do not show"},
		"fails anyway":      {showing(lost), showing(lost), "also fails without the patch"},
	} {
		s := &session{scratch: t.TempDir(), parallel: 1}
		got := fmt.Sprint(s.findWithPlan(t.Context(), new(plan.Plan), []check.Kind{check.Lost}, c.faulty, c.sound))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFindWithTest(t *testing.T) {
	s := &session{root: t.TempDir(), scratch: t.TempDir()}
	for name, text := range map[string]string{
		"go.mod": "module m",
		"m.go":   "package m; const ok = true",
		"m_test.go": `package m; import "testing"
			func TestSharp(t *testing.T) { if !ok { t.Fail() } }
			func TestBlind(t *testing.T) {}
			func TestBroken(t *testing.T) { t.Fail() }`,
	} {
		if err := os.WriteFile(filepath.Join(s.root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ test, value, want string }{
		{"TestSharp", "false", "<nil>"},
		{"TestSharp", "undefined", "did not run"},
		{"TestBlind", "false", "does not fail with the patch"},
		{"TestBroken", "false", "also fails without the patch"},
	} {
		changed := map[string]string{filepath.Join(s.root, "m.go"): "package m; const ok = " + c.value}
		_, err := s.findWithTest(t.Context(), namedTest{".", c.test}, changed)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s with ok = %s: got %v, want %q", c.test, c.value, err, c.want)
		}
	}
}
