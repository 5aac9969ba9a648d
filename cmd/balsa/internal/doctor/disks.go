package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/internal/client/operator"
	"balsa/internal/human"
	"balsa/internal/rules/nodestate"
)

// judgeDisks looks at the disks that hold the records.
func (e *examination) judgeDisks() []finding {
	remedy := spaceRemedy(e.archive())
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
			switch dir := operator.DiskOf(&c.disks[i]); {
			case dir.Failed:
				found = append(found, faultf("replace the disk; the log of the node says what failed", "%s of node %d has failed", dir.Dir, id))
			case dir.Total <= 0: // Kafka before 3.3 does not tell
			case dir.Full():
				found = append(found, faultf(remedy, "the disk of node %d is full (%s): producing there is refused", id, dir.Dir))
			case least < 0 || dir.Free < least:
				least = dir.Free
			}
		}
		if h := c.health; h != nil && h.DiskFullIn > 0 && h.DiskFullIn < minDiskTime {
			found = append(found, warningf(remedy, "the disk of node %d will be full in %s, if it goes on like this", id, human.Roughly(h.DiskFullIn)))
		}
	}
	if least < 0 && len(found) == 0 {
		return []finding{{Check: "disks", Status: isUnknown, Text: "no node tells its free space"}}
	}
	return conclude("disks", fmt.Sprintf("at least %s free on each", human.Bytes(least)), found)
}

// judgeKeptLogs names the logs that the metadata does not explain. It says nothing if there are none,
// because nodes of earlier releases do not tell.
func judgeKeptLogs(all []node) []finding {
	const remedy = "if topics are missing, stop the node and put its latest `metadata` folder back; " +
		"if nobody needs these records, delete the folders while the node runs"
	var found []finding
	for _, n := range all {
		if n.Kept == nil {
			continue
		}
		dirs := strings.Join(n.Kept.Largest, ", ")
		if more := n.Kept.Count - len(n.Kept.Largest); more > 0 {
			dirs += fmt.Sprintf(", and %d more that its log names", more)
		}
		found = append(found, warningf(remedy, "node %d keeps %s (%s) that its metadata does not explain: %s",
			n.id, human.Plural(int64(n.Kept.Count), "log"), human.Bytes(n.Kept.Bytes), dirs))
	}
	if len(found) == 0 {
		return nil
	}
	return conclude("logs", "", found)
}

// spaceRemedy says how to make space on a disk. A shorter retention is the last choice with an
// archive, because it deletes the archived records too.
func spaceRemedy(archive *operator.Archive) string {
	switch {
	case archive == nil:
		return "delete topics, shorten their retention (`balsa topic alter NAME --config retention.ms=...`), or add space"
	case archive.PendingBytes > 0 && len(archive.Problems) > 0:
		return "mend the archive: " + human.Bytes(archive.PendingBytes) + " stay on the disks until it has them; or delete topics, or add space"
	}
	return "move old records to the archive sooner (`balsa topic alter NAME --archive-after ...`), delete topics, or add space"
}

func (e *examination) judgePartitions() []finding {
	var found []finding
	if problems := e.cluster.PartitionProblems(); len(problems) > 0 {
		remedy := e.majorityRemedy("start the nodes that are down") + "; `balsa cluster status` names the partitions"
		found = append(found, faultf(remedy, "%s", strings.Join(problems, "; ")))
	}
	if n := e.cluster.Unreplicated; n > 0 && len(e.cluster.Nodes) >= 3 {
		found = append(found, warningf("give their topics three replicas with `balsa topic reassign`",
			"%s with only one replica: the loss of one disk loses records", human.Plural(int64(n), "partition")))
	}
	if n := e.cluster.Paired; n > 0 {
		found = append(found, warningf("give their topics three replicas with `balsa topic reassign`; that needs three nodes",
			"%s with two replicas: %s", human.Plural(int64(n), "partition"), operator.TwoReplicas))
	}
	if e.cluster.ThinInternal > 0 && len(e.cluster.Nodes) >= 3 {
		found = append(found, warningf("`balsa topic reassign __consumer_offsets --replicas 3`",
			"__consumer_offsets has fewer than three replicas: groups and transactions stop with one node"))
	}
	all := human.Plural(int64(e.cluster.Partitions+e.cluster.Hidden), "partition")
	return conclude("partitions", all+", and none lacks a leader or a replica", found)
}
