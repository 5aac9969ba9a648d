package doctor

import (
	"maps"
	"slices"

	"balsa/protocol/client/operator"
)

// judgeUnguarded names the nodes that have security in their data, but do not enforce it, and those
// with a setting that is not in effect. It says nothing about other nodes.
func (e *examination) judgeUnguarded() (found []finding) {
	checkups := e.checkups()
	for _, id := range slices.Sorted(maps.Keys(checkups)) {
		h := checkups[id].health
		if h == nil {
			continue
		}
		for _, f := range adopt(operator.Report{ID: id, Health: h}.UnguardedFindings()) {
			f.Check = "security"
			found = append(found, f)
		}
		for _, f := range adopt(operator.Report{ID: id, Health: h}.OverruledFindings()) {
			f.Check = "settings"
			found = append(found, f)
		}
	}
	return found
}
