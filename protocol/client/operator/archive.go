package operator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol"
)

// Archive is the state of a cluster's archive, as far as its nodes answer.
type Archive struct {
	Location string `json:"location"` // as the first node spells it; empty: no node has the setting
	Segments int64  `json:"segments"`
	Bytes    int64  `json:"bytes"`
	// PendingBytes are due for the archive, and stay on the disks until it has them.
	PendingBytes int64 `json:"pending_bytes"`
	Backup       bool  `json:"backup"`
	// BackupConfirmed says that a node has proof that a restore to BackupPoint has all partitions of
	// the cluster. BackupLagSeconds is the age of that point; without proof it promises nothing.
	BackupConfirmed  bool      `json:"backup_confirmed"`
	BackupPoint      time.Time `json:"backup_point,omitzero"`
	BackupLagSeconds float64   `json:"backup_lag_seconds"`
	Timeline         int       `json:"timeline,omitzero"` // the highest that a node knows
	// Fenced says that a node is a copy, and only reads the archive.
	Fenced bool `json:"fenced"`
	// FrozenUntil is the time until which the cluster deletes nothing, because it may be a copy.
	FrozenUntil time.Time `json:"frozen_until,omitzero"`
	Problems    []Finding `json:"problems"`

	// Partial says that the segments and bytes lack partitions whose leader has not reported.
	Partial bool `json:"partial,omitzero"`

	// Reports are those of the nodes that have the setting archive, by id.
	Reports []*protocol.Health `json:"-"`
}

// ArchiveState says whether a cluster has an archive.
type ArchiveState string

// The values of ArchiveState.
const (
	ArchiveConfigured ArchiveState = "configured"
	ArchiveNone       ArchiveState = "none"
	ArchiveUnknown    ArchiveState = "unknown"
)

// setArchive judges the archive by the reports of h.Nodes, which may be nil. One report proves that
// there is none, because the metadata tells every node of an archive.
func (h *Health) setArchive(reports []*protocol.Health) {
	told := 0
	for _, r := range reports {
		if r != nil {
			told++
		}
	}
	switch h.Archive = JudgeArchive(reports); {
	case h.Archive != nil:
		h.ArchiveState, h.Archive.Partial = ArchiveConfigured, h.Leaderless > 0 || h.Isolated
		for i, r := range reports {
			if h.Nodes[i].Leaders > 0 && (r == nil || r.Archive == nil || r.Archive.Location == "") {
				h.Archive.Partial = true
			}
		}
	case told > 0:
		h.ArchiveState = ArchiveNone
	default:
		h.ArchiveState = ArchiveUnknown
	}
}

// JudgeArchive sums up the reports of nodes, and names the problems. It returns nil if no node
// knows of an archive.
func JudgeArchive(reports []*protocol.Health) *Archive {
	reports = slices.DeleteFunc(slices.Clone(reports), func(h *protocol.Health) bool { return h == nil || h.Archive == nil })
	if len(reports) == 0 {
		return nil
	}
	slices.SortFunc(reports, func(a, b *protocol.Health) int { return cmp.Compare(a.Node, b.Node) })
	a := &Archive{Problems: []Finding{}}
	if without := nodesWhere(reports, func(n *protocol.ArchiveHealth) bool { return n.Location == "" }); without != "" {
		a.add(true, "start every node with the same archive settings",
			"the cluster has an archive, but the setting archive is missing on %s: partitions that are led there are neither read from it nor written to it", without)
	}
	reports = slices.DeleteFunc(reports, func(h *protocol.Health) bool { return h.Archive.Location == "" })
	for _, h := range reports {
		n := h.Archive
		a.Location, a.Backup = cmp.Or(a.Location, n.Location), a.Backup || n.Backup
		a.Segments, a.Bytes, a.PendingBytes = a.Segments+n.Segments, a.Bytes+n.Bytes, a.PendingBytes+n.PendingBytes
		a.Timeline, a.Fenced = max(a.Timeline, n.Timeline), a.Fenced || n.Copy != ""
		if n.FrozenUntil.After(a.FrozenUntil) {
			a.FrozenUntil = n.FrozenUntil
		}
	}
	a.Reports = reports
	a.judgeCopies(reports)
	a.judgeFreezes(reports)
	a.judgeFailures(reports)
	a.judgeBackupSettings(reports)
	a.judgeBackup(reports)
	a.judgeNotices(reports)
	return a
}

// HasFault reports whether one of the problems is a fault. a may be nil.
func (a *Archive) HasFault() bool {
	return a != nil && slices.ContainsFunc(a.Problems, func(p Finding) bool { return p.Fault })
}

// Summary describes the archive and the backup in one line, without the problems.
func (a *Archive) Summary() string {
	if a.Location == "" {
		return "unknown: no node that answers has the setting"
	}
	text := a.Location
	if a.Timeline > 1 {
		text += fmt.Sprintf(" (timeline %d)", a.Timeline)
	}
	if a.Segments > 0 {
		text += " has " + a.Contents()
	} else if !a.Backup && !a.Partial {
		text += " has no segments yet"
	}
	if a.PendingBytes > 0 {
		text += ", and " + human.Bytes(a.PendingBytes) + " are due"
	}
	if !a.FrozenUntil.IsZero() {
		text += "; deletions wait until " + a.freezeEnd() + ", or for `balsa archive promote`"
	}
	if !a.Backup {
		return text + "; no backup"
	}
	return text + "; the backup is " + a.BackupState()
}

// Contents says how much the archive holds.
func (a *Archive) Contents() string {
	text := human.Bytes(a.Bytes) + " in " + human.Plural(a.Segments, "segment")
	switch {
	case a.Segments > 0 && a.Partial:
		return "at least " + text
	case a.Segments > 0:
		return text
	case a.Partial || a.Location == "":
		return "unknown"
	}
	return "no segments yet"
}

// BackupState describes the backup in a few words, such as "3s behind".
func (a *Archive) BackupState() string {
	switch {
	case a.Location == "":
		return "unknown"
	case !a.Backup:
		return "none configured"
	case !a.BackupConfirmed:
		return "not confirmed"
	}
	return a.backupLag() + " behind"
}

func (a *Archive) add(fault bool, remedy, format string, args ...any) {
	a.Problems = append(a.Problems, Finding{Text: fmt.Sprintf(format, args...), Remedy: remedy, Fault: fault})
}

// nodesWhere names the nodes whose reports match, such as "nodes 1, 3". It is empty if none
// matches.
func nodesWhere(reports []*protocol.Health, matches func(*protocol.ArchiveHealth) bool) string {
	var ids []string
	for _, h := range reports {
		if matches(h.Archive) {
			ids = append(ids, fmt.Sprint(h.Node))
		}
	}
	switch len(ids) {
	case 0:
		return ""
	case 1:
		return "node " + ids[0]
	}
	return "nodes " + strings.Join(ids, ", ")
}

// judgeFailures adds one problem for each activity that fails, with its oldest failure. A store
// that is away fails on all nodes and for many partitions, and one line should say so.
func (a *Archive) judgeFailures(reports []*protocol.Health) {
	type failure struct {
		protocol.ArchiveFailure
		age time.Duration // by the clock of its node
	}
	oldest := map[string]failure{}
	for _, h := range reports {
		for _, f := range h.Archive.Failures {
			if f.Activity == "lease" && h.Archive.Copy != "" {
				continue // judgeCopies names it
			}
			if first, known := oldest[f.Activity]; !known || h.Now.Sub(f.Since) > first.age {
				oldest[f.Activity] = failure{f, max(h.Now.Sub(f.Since), 0)}
			}
		}
	}
	for _, activity := range slices.Sorted(maps.Keys(oldest)) {
		nodes := nodesWhere(reports, func(n *protocol.ArchiveHealth) bool {
			return slices.ContainsFunc(n.Failures, func(f protocol.ArchiveFailure) bool { return f.Activity == activity })
		})
		first := oldest[activity]
		if first.Subject != "" {
			first.Cause = first.Subject + ": " + first.Cause
		}
		work, effect := describeActivity(activity)
		a.add(activity != "delete", effect+"see docs/archive.md#when-the-store-fails",
			"%s has failed on %s for %s: %s", work, nodes, human.Roughly(first.age), strings.ReplaceAll(first.Cause, "\n", "; "))
	}
}

// describeActivity names an activity of protocol.ArchiveFailure, and begins the remedy of its
// failure.
func describeActivity(activity string) (work, remedy string) {
	const mend = "mend the store, or the nodes' access to it; "
	switch activity {
	case "open":
		return "opening the archive", "check the archive settings, and that the nodes reach the store; "
	case "lease":
		return "renewing the archive's lease", mend + "nothing is written to the archive until then; "
	case "read":
		return "reading from the archive", mend + "readers of archived records wait until then; "
	case "upload":
		return "uploading to the archive", mend + "the records stay on the disks until then; "
	case "check":
		return "checking the archive", "mend the store if it does not answer, or put a missing object back from a copy; "
	case "delete":
		return "deleting from the archive", "let the nodes delete objects; the archive grows until then; "
	case "backup":
		return "writing the backup", mend + "a restore lacks the newest records until then; "
	case "restore":
		return "restoring a topic", "check the backup with `balsa backup verify`; "
	}
	return "the archive's activity " + activity, "" // of a later release
}

// judgeCopies adds one problem for all fenced nodes.
func (a *Archive) judgeCopies(reports []*protocol.Health) {
	isCopy := func(n *protocol.ArchiveHealth) bool { return n.Copy != "" }
	if i := slices.IndexFunc(reports, func(h *protocol.Health) bool { return isCopy(h.Archive) }); i >= 0 {
		a.add(true, "a test copy can stay as it is. If it is meant to go on in place of the original, "+
			"run `balsa archive promote`; see docs/archive.md#copies-of-a-node",
			"the archive is read-only for %s. Node %d says: %s",
			nodesWhere(reports, isCopy), reports[i].Node, reports[i].Archive.Copy)
	}
}

// judgeFreezes warns of a cluster that has taken the lease from another host or path. After a reboot
// only the summary names the freeze.
func (a *Archive) judgeFreezes(reports []*protocol.Health) {
	i := slices.IndexFunc(reports, func(h *protocol.Health) bool { return h.Archive.MovedFrom != "" })
	if i >= 0 && !a.Fenced {
		a.add(false, "if it is a test copy, stop it, and run `balsa archive promote` on the original. "+
			"If it was moved, that command ends the wait here; see docs/archive.md#copies-of-a-node",
			"this cluster has taken the archive over from %s, and may be a copy: it deletes nothing there until %s",
			reports[i].Archive.MovedFrom, a.freezeEnd())
	}
}

func (a *Archive) freezeEnd() string { return a.FrozenUntil.UTC().Format(time.RFC3339) }

func (a *Archive) judgeNotices(reports []*protocol.Health) {
	var notices []string
	for _, h := range reports {
		notices = append(notices, h.Archive.Notices...)
	}
	for _, notice := range slices.Compact(slices.Sorted(slices.Values(notices))) {
		a.add(false, "see docs/archive.md", "%s", notice)
	}
}
