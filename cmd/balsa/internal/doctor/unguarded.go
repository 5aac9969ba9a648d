package doctor

import (
	"maps"
	"slices"
	"strings"

	"balsa/internal/human"
	"balsa/protocol"
)

// judgeUnguarded names the nodes that have security in their data, but do not enforce it. It says
// nothing about other nodes.
func (e *examination) judgeUnguarded() (found []finding) {
	checkups := e.checkups()
	for _, id := range slices.Sorted(maps.Keys(checkups)) {
		h := checkups[id].health
		if h == nil || h.Unguarded == (protocol.Unguarded{}) {
			continue
		}
		var signs []string
		remedy := "start it with `balsa server --secure`, see docs/security.md"
		if h.Unguarded.WasSecure {
			signs = append(signs, "its data directory was made with --secure")
			remedy = "start it with --secure again; if it should be open, delete `security` in its data directory"
		}
		if n := h.Unguarded.ACLs; n > 0 {
			signs = append(signs, "it ignores "+human.Plural(int64(n), "ACL"))
		}
		if n := h.Unguarded.Users; n > 0 {
			signs = append(signs, "it has "+human.Plural(int64(n), "user")+" but asks for no login")
		}
		f := faultf(remedy, "node %d lets every client do everything: %s", id, strings.Join(signs, "; "))
		f.Check, f.Status = "security", isWarning
		found = append(found, f)
	}
	return found
}
