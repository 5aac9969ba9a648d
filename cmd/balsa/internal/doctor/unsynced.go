package doctor

import (
	"slices"

	"balsa/protocol/client/operator"
)

// judgeUnsynced names the topics that acknowledge records before an fsync. Nodes with different settings
// name different topics. It says nothing if there are none.
func judgeUnsynced(all []node) (found []finding) {
	for _, f := range judgeEach(all, operator.Report.UnsyncedFindings) {
		if f.Check = "durability"; !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	return found
}
