package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/nodestate"
)

// judgeDisks looks at the disks that hold the records.
func (e *examination) judgeDisks() []finding {
	archive := e.archive()
	var found []finding
	least := int64(-1) // free bytes; -1: unknown
	for _, n := range e.nodes {
		if disk := n.seen.Disk; disk != nodestate.Healthy {
			found = append(found, faultf(disk.Remedy(), "%s", disk.Problem(n.id)))
		}
	}
	checkups := e.checkups()
	for _, id := range slices.Sorted(maps.Keys(checkups)) {
		c := checkups[id]
		for i := range c.disks {
			dir := operator.DiskOf(&c.disks[i])
			faults := adopt(dir.Findings(id, archive))
			told := dir.Total > 0 // Kafka before 3.3 does not tell
			if found = append(found, faults...); len(faults) == 0 && told && (least < 0 || dir.Free < least) {
				least = dir.Free
			}
		}
		if c.health != nil {
			found = append(found, adopt(operator.Report{ID: id, Health: c.health}.SpaceFindings(archive))...)
		}
	}
	if least < 0 && len(found) == 0 {
		return []finding{{Check: "disks", Status: isUnknown, Text: "no node tells its free space"}}
	}
	return conclude("disks", fmt.Sprintf("at least %s free on each", human.Bytes(least)), found)
}

// judgeKeptLogs names the logs that the metadata does not explain. It says nothing if there are none.
func judgeKeptLogs(all []node) []finding {
	found := judgeEach(all, operator.Report.KeptLogFindings)
	if len(found) == 0 {
		return nil
	}
	return conclude("logs", "", found)
}

func (e *examination) judgePartitions() []finding {
	var found []finding
	if problems := e.cluster.PartitionProblems(); len(problems) > 0 {
		remedy := e.quorum().PartitionRemedy() + "; `balsa cluster status` names the partitions"
		found = append(found, faultf(remedy, "%s", strings.Join(problems, "; ")))
	}
	found = append(found, adopt(e.cluster.ReplicaFindings())...)
	all := human.Plural(int64(e.cluster.Partitions+e.cluster.Hidden), "partition")
	return conclude("partitions", all+", and none lacks a leader or a replica", found)
}
