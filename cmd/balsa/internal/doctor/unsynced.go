package doctor

import "slices"

// judgeUnsynced names the topics that acknowledge records before an fsync. Nodes with different settings
// name different topics. It says nothing if there are none.
func judgeUnsynced(all []node) (found []finding) {
	for _, n := range all {
		f := warningf("if that is not intended, `balsa topic alter TOPIC --config flush.messages=1`; "+
			"unlike in Kafka, a higher value removes fsyncs",
			"a power cut can lose acknowledged records, because flush.messages is above 1: %s", n.Unsynced)
		if f.Check = "durability"; n.Unsynced != "" && !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	return found
}
