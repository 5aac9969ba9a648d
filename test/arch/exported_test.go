package arch

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"

	"balsa/internal/testenv"
)

// A name that other modules can import stays for good once it is released. The list makes each new
// one show in a diff. `make compat` checks the types.
func TestExportedNames(t *testing.T) {
	var lines []string
	for _, s := range product(t) {
		if s.file.Name.Name == "main" || slices.Contains(strings.Split(s.pkg, "/"), "internal") {
			continue
		}
		for _, name := range declaredNames(s.file) {
			owner, member, isMember := strings.Cut(name, ".")
			if ast.IsExported(owner) && (!isMember || ast.IsExported(member)) {
				lines = append(lines, s.pkg+"."+name+"\n")
			}
		}
	}
	slices.Sort(lines)
	testenv.Golden(t, "testdata/exported.txt", strings.Join(slices.Compact(lines), ""))
}

// declaredNames returns the top-level names of a file, and its methods and fields as "Type.Name".
func declaredNames(file *ast.File) (names []string) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			if n.Recv == nil {
				names = append(names, n.Name.Name)
			} else {
				names = append(names, typeName(n.Recv.List[0].Type)+"."+n.Name.Name)
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				names = append(names, name.Name)
			}
		case *ast.TypeSpec:
			names = append(names, n.Name.Name)
			for _, member := range members(n.Type) {
				names = append(names, n.Name.Name+"."+member)
			}
		}
		return false
	})
	return names
}

// members returns the fields of a struct or the methods of an interface, with the embedded types.
func members(typ ast.Expr) (names []string) {
	var fields []*ast.Field
	switch typ := typ.(type) {
	case *ast.StructType:
		fields = typ.Fields.List
	case *ast.InterfaceType:
		fields = typ.Methods.List
	}
	for _, field := range fields {
		if len(field.Names) == 0 {
			names = append(names, typeName(field.Type))
		}
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// typeName returns T for *pkg.T[K].
func typeName(typ ast.Expr) string {
	name, _, _ := strings.Cut(types.ExprString(typ), "[")
	return name[strings.LastIndexAny(name, "*.")+1:]
}
