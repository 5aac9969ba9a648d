package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// forPrograms are the packages that the manual offers to programs.
var forPrograms = []string{"broker", "server", "server/config", "protocol/queue"}

// forTests lists exported names that only the tests of other packages use, with the reason for each.
var forTests = map[string]string{
	"log/vfs.Call": faults, "log/vfs.Changes": faults, "log/vfs.Delay": faults, "log/vfs.Fail": faults,
	"log/vfs.Hold": faults, "log/vfs.Injected": faults, "log/vfs.Injection.Nth": faults,
	"log/vfs.Injection.On": faults, "log/vfs.Injection.Under": faults, "log/vfs.Mem.Crash": faults,
	"log/vfs.Mem.DropCache": faults, "log/vfs.Mem.Kill": faults,

	"protocol/rules/bounds.Kinds":            "tests try each limit",
	"server.Server.Led":                      "the simulation checks the archive of each leader",
	"server/control/leadership.View.Suspect": "the test of the probes needs replicas that are behind",
}

const faults = "tests and the simulation make the disk fail"

// An exported name escapes the linter's search for unused code.
func TestExportedNamesAreUsed(t *testing.T) {
	all := typeChecked(t)
	u := usesIn(all)
	manual := wordsIn(t, "README.md", "docs/*.md", "examples/*/*.go", "test/compat/testdata/program/*.go",
		"protocol/queue/doc.go")
	templates := wordsIn(t, "server/console/templates/*")
	excused := map[string]bool{}
	for _, p := range all {
		folder := strings.TrimPrefix(p.PkgPath, module+"/")
		for name, o := range exportedBy(p) {
			switch name = folder + "." + name; {
			case u.has(o), slices.Contains(forPrograms, folder) && manual[o.Name()]:
			case templates[o.Name()] && o.Parent() == nil: // a method
			case forTests[name] != "":
				excused[name] = true
			default:
				t.Errorf("%s: neither the product nor the manual uses %s", p.Fset.Position(o.Pos()), name)
			}
		}
	}
	for name := range forTests {
		if !excused[name] {
			t.Errorf("%s needs no exception: remove it from forTests", name)
		}
	}
}

// typeChecked returns the packages of the product, without the helpers of tests.
func typeChecked(t *testing.T) []*packages.Package {
	t.Helper()
	folders := map[string]bool{}
	for _, s := range product(t) {
		if !strings.HasSuffix(s.pkg, "test") && s.pkg != "internal/testenv" {
			folders["./"+s.pkg] = true
		}
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	// Reading the libraries without the bodies of their functions is faster than compiling the product.
	parse := func(files *token.FileSet, name string, text []byte) (*ast.File, error) {
		file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
		for i := 0; err == nil && i < len(file.Decls) && !strings.HasPrefix(name, root); i++ {
			if f, ok := file.Decls[i].(*ast.FuncDecl); ok {
				f.Body = nil
			}
		}
		return file, err
	}
	config := &packages.Config{Dir: root, Mode: packages.LoadAllSyntax, ParseFile: parse}
	all, err := packages.Load(config, slices.Sorted(maps.Keys(folders))...)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range all {
		if len(p.Errors) > 0 {
			t.Fatal(p.Errors)
		}
	}
	return all
}

// exportedBy returns the exported declarations of a package, and the exported methods of its types.
func exportedBy(p *packages.Package) map[string]types.Object {
	found := map[string]types.Object{}
	for _, name := range p.Types.Scope().Names() {
		o := p.Types.Scope().Lookup(name)
		if o.Exported() {
			found[name] = o
		}
		named, ok := o.Type().(*types.Named)
		if !ok || named.Obj() != o {
			continue
		}
		methods := named.Methods()
		if i, ok := named.Underlying().(*types.Interface); ok {
			methods = i.ExplicitMethods()
		}
		for m := range methods {
			if m.Exported() {
				found[name+"."+m.Name()] = m
			}
		}
	}
	return found
}

// uses has the objects that code refers to, outside their own declarations.
type uses struct {
	objects map[types.Object]bool
	// dynamic has the names of the methods that may be called through an interface, by us or by a library.
	dynamic map[string][]*types.Func
}

func usesIn(all []*packages.Package) uses {
	u := uses{map[types.Object]bool{}, map[string][]*types.Func{}}
	libraries := map[*types.Package]bool{}
	for _, p := range all {
		for _, file := range p.Syntax {
			for _, d := range file.Decls {
				u.add(p.TypesInfo, d)
			}
		}
		for _, imported := range p.Types.Imports() {
			libraries[imported] = !strings.HasPrefix(imported.Path(), module+"/")
		}
	}
	for library, foreign := range libraries {
		for _, name := range library.Scope().Names() {
			if i, ok := library.Scope().Lookup(name).Type().Underlying().(*types.Interface); ok && foreign {
				for m := range i.Methods() {
					u.dynamic[m.Name()] = append(u.dynamic[m.Name()], m)
				}
			}
		}
	}
	return u
}

func (u uses) add(info *types.Info, d ast.Decl) {
	f, _ := d.(*ast.FuncDecl)
	ast.Inspect(d, func(node ast.Node) bool {
		name, _ := node.(*ast.Ident)
		o := info.Uses[name]
		if m, ok := o.(*types.Func); ok {
			if o = m.Origin(); !u.objects[o] && isAbstract(m) {
				u.dynamic[m.Name()] = append(u.dynamic[m.Name()], m)
			}
		}
		if o != nil && (f == nil || o != info.Defs[f.Name]) {
			u.objects[o] = true
		}
		return f == nil || f.Recv == nil || node != f.Recv // its methods are no use of a type
	})
}

func isAbstract(m *types.Func) bool {
	return m.Signature().Recv() != nil && types.IsInterface(m.Signature().Recv().Type())
}

// byConvention are methods that libraries call through interfaces without a name, or by reflection.
var byConvention = []string{
	"Error", "Unwrap", "Is", "MarshalText", "UnmarshalText",
	"Run", "Validate", "Help", "BeforeReset", "BeforeApply", "AfterApply", // of commands
}

func (u uses) has(o types.Object) bool {
	m, ok := o.(*types.Func)
	if u.objects[o] || !ok || m.Signature().Recv() == nil {
		return u.objects[o]
	}
	alike := func(called *types.Func) bool { // types may differ by type parameters, so only their numbers count
		a, b := m.Signature(), called.Signature()
		return a.Params().Len() == b.Params().Len() && a.Results().Len() == b.Results().Len()
	}
	return slices.Contains(byConvention, m.Name()) || slices.ContainsFunc(u.dynamic[m.Name()], alike)
}

// wordsIn returns the words that follow a dot, a backtick or a bracket, in the files that match some patterns.
func wordsIn(t *testing.T, patterns ...string) map[string]bool {
	t.Helper()
	words, word := map[string]bool{}, regexp.MustCompile("[.`[](\\w+)")
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join("..", "..", pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, file := range files {
			for _, match := range word.FindAllStringSubmatch(readFile(t, file), -1) {
				words[match[1]] = true
			}
		}
	}
	return words
}
