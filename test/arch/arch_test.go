// Package arch checks the structure of the code: which package may import which, the exported
// names, and the size of files and lines. It also checks the manual's links and names.
package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"balsa/internal/testenv"
)

const module = "balsa"

// only lists dependencies that just a few packages may import. Tests may import them anywhere.
var only = []struct {
	prefix  string
	allowed []string
	why     string
}{
	{
		"github.com/hashicorp/raft",
		[]string{"raft", "raft/internal/library", "raft/internal/metastore"},
		"the library is an implementation detail of package raft",
	},
	{
		"github.com/twmb/franz-go/pkg/kgo",
		[]string{
			"cmd/balsa", "protocol/client/loadgen", "protocol/client/schemas", "protocol/queue",
			"server/sqs", "server/console", "protocol/kafkaerr", "server/amqp",
			"protocol/rules/routing", "server/control/remote", "protocol/rules/acquired", "server/queue/push",
			"protocol/client/mirror",
		},
		"the broker is no client of itself; front ends share only the type of records with package queue",
	},
	{
		"github.com/twmb/franz-go/pkg/kadm",
		[]string{"cmd/balsa", "protocol/client/mirror"},
		"it needs a kgo.Client, which front ends in the process do not have",
	},
	{
		"github.com/prometheus",
		[]string{"server/monitor/metrics", "cmd/balsa"},
		"the rest of the broker counts with atomics and package histogram",
	},
	{
		"go.opentelemetry.io",
		[]string{"server/trace"},
		"the rest of the broker only says what it did with which records",
	},
	{
		"balsa/server/queue/delivery",
		[]string{"server", "server/kafka/handler", "server/partition", "server/queue/push"},
		"share groups are reached by way of their partition (Partition.Delivery)",
	},
	{
		"balsa/server/access",
		[]string{
			"server", "server/monitor/admin", "server/kafka/gateway", "server/kafka/handler", "server/sqs",
			"server/console", "server/amqp", "server/queue/push", "server/amqp/management",
			"server/registry",
			"server/sqs/bridge",
		},
		"requests are allowed or refused in the front ends, not behind them",
	},
}

const (
	softLines     = 400 // reported
	hardLines     = 500 // refused
	hardTestLines = 650 // tables of cases may be long
)

// source is one Go file of the module.
type source struct {
	path    string // relative to the module, with slashes
	pkg     string // its directory, likewise
	test    bool
	file    *ast.File
	fileSet *token.FileSet
	text    string
	lines   int
}

// load returns every Go file of the module.
func load(t *testing.T) []source {
	t.Helper()
	sources, err := parsed()
	if err != nil {
		t.Fatal(err)
	}
	if len(sources) < 50 {
		t.Fatalf("found only %d Go files: the test looks in the wrong place", len(sources))
	}
	return sources
}

// product returns the Go files that are no tests, and not below test/.
func product(t *testing.T) []source {
	t.Helper()
	return slices.DeleteFunc(slices.Clone(load(t)), func(s source) bool {
		return s.test || strings.HasPrefix(s.pkg, "test/")
	})
}

// parsed reads the files once. Directories with a go.mod of their own are other modules.
var parsed = sync.OnceValues(func() ([]source, error) {
	root := filepath.Join("..", "..")
	var sources []source
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative := filepath.ToSlash(strings.TrimPrefix(name, root+string(filepath.Separator)))
		if entry.IsDir() {
			if name == root {
				return nil
			}
			_, err := os.Stat(filepath.Join(name, "go.mod"))
			if err == nil || strings.HasPrefix(entry.Name(), ".") || entry.Name() == "testdata" || entry.Name() == "data" {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		fileSet := token.NewFileSet()
		file, err := parser.ParseFile(fileSet, relative, text, parser.ParseComments)
		if err != nil {
			return err
		}
		sources = append(sources, source{
			path: relative, pkg: path.Dir(relative), test: strings.HasSuffix(name, "_test.go"), file: file,
			fileSet: fileSet, text: string(text), lines: strings.Count(string(text), "\n"),
		})
		return nil
	})
	return sources, err
})

func (s *source) imports() []string {
	var paths []string
	for _, spec := range s.file.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		if err == nil {
			paths = append(paths, name)
		}
	}
	return paths
}

func TestTheCoreKnowsNoMessages(t *testing.T) {
	core := regexp.MustCompile(`^(internal|log|raft|server/(partition|queue))(/|$)`)
	for _, s := range product(t) {
		if core.MatchString(s.pkg) && slices.Contains(s.imports(), "github.com/twmb/franz-go/pkg/kmsg") {
			t.Errorf("%s imports kmsg: the log, replication, partitions and queues know no protocol messages", s.path)
		}
	}
}

// Every request takes the same way to its handler, past the guards. So Broker.startProduce and the
// column answer of the API table are called in one file.
func TestHandlersAreCalledInOnePlace(t *testing.T) {
	calls := 0
	for _, s := range load(t) {
		if s.pkg != "server/kafka/handler" || s.test {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			called, ok := node.(*ast.CallExpr)
			if !ok {
				return true
			}
			method, ok := called.Fun.(*ast.SelectorExpr)
			if !ok || method.Sel.Name != "startProduce" && method.Sel.Name != "answer" {
				return true
			}
			if table, ok := method.X.(*ast.SelectorExpr); method.Sel.Name == "startProduce" || ok && table.Sel.Name == "api" {
				if calls++; s.path != "server/kafka/handler/call.go" {
					t.Errorf("%s: a handler is called past the guards", s.fileSet.Position(called.Pos()))
				}
			}
			return true
		})
	}
	if calls != 2 {
		t.Errorf("found %d calls of handlers, want 2", calls)
	}
}

func TestDependenciesStayInTheirPackages(t *testing.T) {
	for _, s := range product(t) {
		for _, imported := range s.imports() {
			for _, rule := range only {
				ours := strings.HasPrefix(imported, module+"/") // then the rule is about one package
				if (imported == rule.prefix || !ours && strings.HasPrefix(imported, rule.prefix)) &&
					!slices.Contains(rule.allowed, withoutParts(s.pkg)) {
					t.Errorf("%s imports %s: %s", s.path, imported, rule.why)
				}
			}
		}
	}
}

// withoutParts counts the packages below cmd/balsa/internal, and the test helper beside it, as the
// command line.
func withoutParts(pkg string) string {
	if strings.HasPrefix(pkg, "cmd/balsa/internal/") || pkg == "cmd/balsa/consumetest" {
		return "cmd/balsa"
	}
	return pkg
}

// Only the partition log is called log. A file may import the standard package only because hclog's
// interface has a method that returns its logger.
func TestStandardLogIsBanned(t *testing.T) {
	for _, s := range load(t) {
		for _, imported := range s.imports() {
			if imported == "log" && s.path != "raft/internal/library/hclog.go" {
				t.Errorf("%s imports the standard log: use log/slog", s.path)
			}
		}
	}
}

func TestNothingIsCalledLog(t *testing.T) {
	for _, s := range load(t) {
		check := func(name *ast.Ident) {
			if name != nil && name.Name == "log" {
				t.Errorf("%s: log is the name of a package; call a logger logger and a partition log plog or l", s.fileSet.Position(name.Pos()))
			}
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.AssignStmt:
				if n.Tok != token.DEFINE {
					break
				}
				for _, left := range n.Lhs {
					if name, ok := left.(*ast.Ident); ok {
						check(name)
					}
				}
			case *ast.ValueSpec:
				for _, name := range n.Names {
					check(name)
				}
			case *ast.FuncType:
				for _, field := range n.Params.List {
					for _, name := range field.Names {
						check(name)
					}
				}
			}
			return true
		})
	}
}

func TestPackagesAreDocumented(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range load(t) {
		if strings.HasSuffix(s.file.Name.Name, "_test") {
			continue // an external test package needs no doc comment
		}
		documented[s.pkg] = documented[s.pkg] || s.file.Doc.Text() != ""
	}
	for pkg, has := range documented {
		if !has {
			t.Errorf("package %s has no doc comment", pkg)
		}
	}
}

func TestNoInitFunctions(t *testing.T) {
	for _, s := range load(t) {
		for _, declaration := range s.file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil && f.Name.Name == "init" {
				t.Errorf("%s: init runs unseen; wire by hand", s.fileSet.Position(f.Pos()))
			}
		}
	}
}

// A plain skip would be missing from the summary of CI.
func TestSkipsGoThroughTestenv(t *testing.T) {
	skips := []string{"t.Skip", "t.Skipf", "t.SkipNow", "b.Skip", "tb.Skip"}
	for _, s := range load(t) {
		if s.pkg == "internal/testenv" || !slices.Contains(s.imports(), "testing") {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && slices.Contains(skips, types.ExprString(call.Fun)) {
				t.Errorf("%s: call testenv.Skip, or testenv.Missing for a tool", s.fileSet.Position(call.Pos()))
			}
			return true
		})
	}
}

func TestFilesStaySmall(t *testing.T) {
	for _, s := range load(t) {
		switch {
		case s.lines > hardTestLines, s.lines > hardLines && !s.test:
			t.Errorf("%s has %d lines: split it", s.path, s.lines)
		case s.lines > softLines && !s.test:
			t.Logf("%s has %d lines, more than %d", s.path, s.lines, softLines)
		}
	}
}

// Ignore files made from templates match log/ and *.log, and the partition log would silently never
// be committed.
func TestSourceIsNotIgnored(t *testing.T) {
	if err := exec.CommandContext(t.Context(), "git", "-C", "../..", "rev-parse", "--git-dir").Run(); err != nil {
		testenv.Missing(t, "not a git checkout")
	}
	for _, name := range []string{"log", "log/log.go", "cmd/balsa", "bin.go"} {
		// check-ignore fails with code 1 if nothing ignores the path.
		out, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "check-ignore", "--verbose", "--no-index", name).CombinedOutput()
		if err == nil {
			t.Errorf("%s is ignored: %s", name, out)
		}
	}
}
