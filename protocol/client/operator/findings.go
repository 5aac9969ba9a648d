package operator

import (
	"fmt"
	"slices"

	"balsa/internal/human"
	"balsa/protocol/rules/nodestate"
	"balsa/protocol/rules/registering"
)

// Finding is one thing that is wrong with a cluster. `balsa doctor` and the console show the same ones.
// Commands in the texts stand between backquotes.
type Finding struct {
	Text   string `json:"text"`
	Remedy string `json:"remedy"`
	// Fault means that clients are not served, or that records are not kept safe. Other findings can
	// wait a while.
	Fault bool `json:"fault"`
}

func faultf(remedy, format string, args ...any) Finding {
	return Finding{Text: fmt.Sprintf(format, args...), Remedy: remedy, Fault: true}
}

func warningf(remedy, format string, args ...any) Finding {
	return Finding{Text: fmt.Sprintf(format, args...), Remedy: remedy}
}

// The remedies for a node that does not serve.
const (
	StoppedRemedy      = "start it; its log says why it stopped. If its disk is lost, see docs/lost-disk.md"
	UnregisteredRemedy = "start it, with --join if it was removed; or run `balsa cluster drain`"
	UnlinkedRemedy     = "open the ports for brokers (`--peer-listen`) between these two"
)

// Quorum says why Raft groups lack replicas.
type Quorum struct {
	Stopped    bool // some node does not run
	Leaderless bool // some group has lost its majority
}

// ControllerRemedy is the remedy for a cluster without a controller.
func (q Quorum) ControllerRemedy() string { return q.remedy("start a majority of the nodes") }

// PartitionRemedy is the remedy for Health.PartitionProblems.
func (q Quorum) PartitionRemedy() string { return q.remedy("start the nodes that are down") }

func (q Quorum) remedy(start string) string {
	const lost = "if disks are lost, see `balsa cluster recover --help`"
	switch {
	case q.Stopped && q.Leaderless:
		return start + "; " + lost
	case q.Stopped:
		return start
	case q.Leaderless:
		return "mend the other faults here, or read the nodes' logs; " + lost
	}
	return "mend the other faults here, or wait until the replicas have caught up"
}

// isolationRemedy is the remedy at a node that cannot tell a stopped node from a cut network.
func isolationRemedy() string {
	return "if the other nodes run, use one of them, and open the ports for brokers (`--peer-listen`) to this one. " +
		"Otherwise " + Quorum{Stopped: true, Leaderless: true}.ControllerRemedy()
}

// spaceRemedy says how to make space on a disk. A shorter retention is the last choice with an
// archive, because it deletes the archived records too. archive may be nil.
func spaceRemedy(archive *Archive) string {
	switch {
	case archive == nil:
		return "delete topics, shorten their retention (`balsa topic alter NAME --config retention.ms=...`), " +
			"or add space"
	case archive.PendingBytes > 0 && len(archive.Problems) > 0:
		return "mend the archive: " + human.Bytes(archive.PendingBytes) +
			" stay on the disks until it has them; or delete topics, or add space"
	}
	return "move old records to the archive sooner (`balsa topic alter NAME --archive-after ...`), " +
		"delete topics, or add space"
}

// Findings returns the fault of a disk that takes no records, or nothing. archive may be nil.
func (d Disk) Findings(node int32, archive *Archive) []Finding {
	switch {
	case d.Failed:
		return []Finding{faultf("replace the disk; the log of the node says what failed",
			"%s of node %d has failed", d.Dir, node)}
	case d.Full():
		return []Finding{faultf(spaceRemedy(archive),
			"the disk of node %d is full (%s): producing there is refused", node, d.Dir)}
	}
	return nil
}

// LeadershipFindings warns of a node that serves, but is kept from leading.
func LeadershipFindings(node int32, seen nodestate.State) []Finding {
	switch {
	case seen.Demoted:
		undo := fmt.Sprintf("after its maintenance: `balsa cluster demote %d --undo`", node)
		return []Finding{warningf(undo, "node %d is demoted", node)}
	case !seen.LeadsFrom.IsZero():
		return []Finding{warningf("look for restarts, pauses and disk faults in its log",
			"node %d was away repeatedly, so it does not lead yet", node)}
	}
	return nil
}

// ReplicaFindings warns of partitions that have too few replicas for this cluster.
func (h *Health) ReplicaFindings() (found []Finding) {
	const remedy = "give their topics three replicas with `balsa topic reassign`"
	if n := h.Unreplicated; n > 0 && len(h.Nodes) >= 3 {
		found = append(found, warningf(remedy,
			"%s with only one replica: the loss of one disk loses records", human.Plural(int64(n), "partition")))
	}
	if n := h.Paired; n > 0 {
		found = append(found, warningf(remedy+"; that needs three nodes",
			"%s with two replicas: %s", human.Plural(int64(n), "partition"), TwoReplicas))
	}
	if h.ThinInternal > 0 && len(h.Nodes) >= 3 {
		found = append(found, warningf("`balsa topic reassign __consumer_offsets --replicas 3`",
			"__consumer_offsets has fewer than three replicas: groups and transactions stop with one node"))
	}
	if h.thinSchemas && len(h.Nodes) >= 3 {
		found = append(found, warningf("`balsa topic reassign "+registering.Topic+" --replicas 3`",
			"%s has fewer than three replicas: the loss of one disk can lose all schemas", registering.Topic))
	}
	return found
}

// Findings returns the Problems of a judged Health with their remedies, and the findings in the
// archive and in the nodes' reports. The faults come first.
func (h *Health) Findings() []Finding {
	found := slices.Clone(h.faults)
	if h.Archive != nil {
		found = append(found, h.Archive.Problems...)
	}
	releases := Releases{}
	for i := range h.Nodes {
		n := &h.Nodes[i]
		if !n.Down() {
			found = append(found, LeadershipFindings(n.ID, n.Seen)...)
		}
		if n.Report != nil {
			found = append(found, Report{n.ID, n.Report}.findings(h.Archive)...)
			releases.Add("balsa "+n.Report.Version, n.ID)
		}
	}
	var faults, warnings []Finding
	for _, f := range slices.Concat(found, releases.Findings(), h.ReplicaFindings()) {
		if f.Fault {
			faults = append(faults, f)
		} else if !slices.Contains(warnings, f) { // several nodes report the same topics
			warnings = append(warnings, f)
		}
	}
	return append(faults, warnings...)
}
