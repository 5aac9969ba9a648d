package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// readsErrorTexts lists the files that may search the text of an error.
var readsErrorTexts = []string{
	"protocol/kafkaerr/frozen.go",
	// These read the errors of libraries, which export no values for them.
	"cmd/balsa/internal/connect/dial_tls.go", "server/platform/store/s3_credentials.go",
	"protocol/client/operator/probe.go", "protocol/kafkaerr/coordinators.go", "server/kafka/network/security.go",
	// These only lay out a message, and work with any wording.
	"cmd/balsa/internal/commands/config_initial.go", "cmd/balsa/internal/queuecmd/schedule_create.go",
	"protocol/kafkaerr/explained.go",
}

var (
	searches = regexp.MustCompile(
		`^strings\.(Contains|Has(Pre|Suf)fix|Cut(Prefix|Suffix)?|Index)$|\.(Match|Find)String`)
	errorText = regexp.MustCompile(`\.Error\(\)|ErrorMessage\b|\b(err|remote|refused)\.Text\b`)
)

// A program that decides by the words of a message breaks when somebody improves them. The check sees
// only a text that is searched or compared directly, not one in a variable.
func TestNoDecisionByTheTextOfAnError(t *testing.T) {
	for _, s := range product(t) {
		if slices.Contains(readsErrorTexts, s.path) {
			continue
		}
		for node := range ast.Preorder(s.file) {
			var read ast.Expr
			switch n := node.(type) {
			case *ast.CallExpr:
				if len(n.Args) > 0 && searches.MatchString(types.ExprString(n.Fun)) {
					read = n.Args[0]
				}
			case *ast.BinaryExpr:
				if to, ok := n.Y.(*ast.BasicLit); ok && to.Value != `""` && (n.Op == token.EQL || n.Op == token.NEQ) {
					read = n.X
				}
			}
			if read != nil && errorText.MatchString(types.ExprString(read)) {
				t.Errorf("%s reads the text of an error: use a kafkaerr.Reason", s.fileSet.Position(node.Pos()))
			}
		}
	}
}
