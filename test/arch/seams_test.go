package arch

import (
	"go/ast"
	"testing"
)

// seams lists the interfaces by which a large part of the broker sees another one, and how many
// methods each may have. A part that needs much more of another is in the wrong place.
var seams = []struct {
	pkg, name string
	most      int
}{
	{"server/queue/delivery", "Log", 9},
	{"server/queue/delivery", "Proposal", 3},
}

func TestSeamsStayNarrow(t *testing.T) {
	methods := map[[2]string]int{}
	for _, s := range load(t) {
		ast.Inspect(s.file, func(node ast.Node) bool {
			spec, ok := node.(*ast.TypeSpec)
			if !ok {
				return true
			}
			if i, ok := spec.Type.(*ast.InterfaceType); ok && !s.test {
				methods[[2]string{s.pkg, spec.Name.Name}] = i.Methods.NumFields()
			}
			return true
		})
	}
	for _, seam := range seams {
		switch n, found := methods[[2]string{seam.pkg, seam.name}]; {
		case !found:
			t.Errorf("%s has no interface %s any more: change the list of seams", seam.pkg, seam.name)
		case n > seam.most:
			t.Errorf("%s.%s has %d methods, more than %d", seam.pkg, seam.name, n, seam.most)
		}
	}
}
