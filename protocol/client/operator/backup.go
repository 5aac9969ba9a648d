package operator

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"balsa/internal/human"
	"balsa/protocol"
)

// maxBackupLag is three times the lag that the backup promises. The alert in deploy/monitoring has
// the same limit.
const maxBackupLag = 30 * time.Second

func (a *Archive) backupLag() string {
	return human.Roughly(time.Duration(a.BackupLagSeconds * float64(time.Second)))
}

func (a *Archive) judgeBackupSettings(reports []*protocol.Health) {
	without := nodesWhere(reports, func(n *protocol.ArchiveHealth) bool { return !n.Backup })
	if a.Backup && without != "" {
		a.add(true, "start every node with the setting backup, or none",
			"the setting backup is missing on %s: the backup lacks the partitions that are led there", without)
	}
	retentions := map[time.Duration]bool{}
	for _, h := range reports {
		if h.Archive.Backup {
			retentions[h.Archive.BackupRetention] = true
		}
	}
	if len(retentions) < 2 {
		return
	}
	var values []string
	for _, retention := range slices.Sorted(maps.Keys(retentions)) {
		nodes := nodesWhere(reports, func(n *protocol.ArchiveHealth) bool {
			return n.Backup && n.BackupRetention == retention
		})
		values = append(values, human.Words(retention)+" on "+nodes)
	}
	a.add(false, "start every node with the same backup-retention; rely only on the shortest until then",
		"the nodes differ in backup-retention: %s", strings.Join(values, "; "))
}

// findPoint takes the best proof, because each is about the whole cluster. A proof from before a
// known loss does not count. Without a proof the worst lag counts.
func (a *Archive) findPoint(reports []*protocol.Health, loss *protocol.BackupLoss) {
	var lag time.Duration
	var best *protocol.ArchiveHealth
	for _, h := range reports {
		n := h.Archive
		lag = max(lag, n.BackupLag)
		proves := !n.BackupUnconfirmed && !n.BackupPoint.IsZero() && (loss == nil || n.BackupPoint.After(loss.To))
		if proves && (best == nil || n.BackupLag < best.BackupLag) {
			best = n
		}
	}
	if best != nil {
		lag, a.BackupPoint = best.BackupLag, best.BackupPoint
	}
	a.BackupConfirmed, a.BackupLagSeconds = best != nil, lag.Round(time.Millisecond).Seconds()
}

func (a *Archive) judgeBackup(reports []*protocol.Health) {
	if !a.Backup {
		return
	}
	var loss *protocol.BackupLoss
	var lacking string
	var waiting int64
	for _, h := range reports {
		n := h.Archive
		loss, lacking = cmp.Or(loss, n.BackupLoss), cmp.Or(lacking, n.BackupLacking)
		waiting += int64(n.BackupWaiting)
	}
	a.findPoint(reports, loss)
	remedy := "each partition needs a leader that can write to the store, the store must keep up, " +
		"and the nodes' clocks must agree; see docs/archive.md#how-far-it-is-behind"
	if lacking != "" {
		lacking = "; it lacks " + lacking
		remedy += ". Meanwhile no round since that partition's last snapshot expires, so the store grows"
	}
	switch {
	case loss != nil:
		a.judgeLoss(loss)
	case !a.BackupConfirmed && !a.Fenced:
		a.add(false, "wait ten seconds after a start; "+remedy,
			"the backup is not confirmed: no node has proof that a restore would be whole%s", lacking)
	}
	if a.BackupConfirmed && a.BackupLagSeconds > maxBackupLag.Seconds() {
		a.add(false, remedy, "the backup is %s behind: a restore may lack the records since then%s",
			a.backupLag(), lacking)
	}
	if waiting > 0 {
		a.add(false, "wait: a large partition takes a while; if the number does not fall, look at the logs of the nodes",
			"the backup still lacks the first snapshot of %s, on %s", human.Plural(waiting, "partition"),
			nodesWhere(reports, func(n *protocol.ArchiveHealth) bool { return n.BackupWaiting > 0 }))
	}
}

func (a *Archive) judgeLoss(loss *protocol.BackupLoss) {
	objects := human.Plural(int64(loss.Objects), "object")
	from, to := loss.From.UTC().Format(time.RFC3339), loss.To.UTC().Format(time.RFC3339)
	if !a.BackupConfirmed {
		a.add(true, "the nodes write new snapshots: keep all of them running, and find out why the store loses objects",
			"the backup is broken: the store has lost %s from %s to %s", objects, from, to)
		return
	}
	a.add(false, "find out why the store loses objects, and put them back if you have a copy",
		"the store has lost %s of the backup from %s to %s. New snapshots have mended the latest point, "+
			"but times from the loss until those snapshots cannot be restored whole", objects, from, to)
}
