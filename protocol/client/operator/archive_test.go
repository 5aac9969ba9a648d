package operator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"balsa/protocol"
)

func TestJudgeArchive(t *testing.T) {
	type node = protocol.ArchiveHealth
	now := time.Unix(1_000_000, 0)
	fails := func(activity, subject string, age time.Duration) []protocol.ArchiveFailure {
		return []protocol.ArchiveFailure{{Activity: activity, Subject: subject, Cause: "503\nslow down", Since: now.Add(-age)}}
	}
	for name, test := range map[string]struct {
		change func(a, b *node)
		want   string // the beginnings of the problems
	}{
		"fine, with two spellings": {func(_, b *node) { b.Location = "/mnt/a/" }, ""},
		"lag at the limit":         {func(a, b *node) { a.BackupLag, b.BackupLag = maxBackupLag, maxBackupLag }, ""},
		"lag beyond it": {
			func(a, b *node) { a.BackupLag, b.BackupLag = time.Hour, maxBackupLag+time.Second },
			"warning: the backup is 31s behind",
		},
		"no node has proof": {
			func(a, b *node) { a.BackupUnconfirmed, b.BackupUnconfirmed, b.BackupLacking = true, true, "t-0" },
			"warning: the backup is not confirmed: no node has proof that a restore would be whole; it lacks t-0",
		},
		"one node's proof is about all": {func(a, b *node) { a.BackupPoint, b.BackupUnconfirmed, b.BackupLag = now, true, time.Hour }, ""},
		"a proof from before a loss": {
			func(a, b *node) { a.BackupPoint, b.BackupLoss = now, &protocol.BackupLoss{Objects: 2, To: now} },
			"fault: the backup is broken: the store has lost 2 objects",
		},
		"a loss that is mended": {
			func(a, _ *node) { a.BackupPoint, a.BackupLoss = now, &protocol.BackupLoss{Objects: 1} },
			"warning: the store has lost 1 object",
		},
		"copies": {
			func(a, b *node) {
				a.Copy, a.Failures, a.BackupUnconfirmed = "it is old", fails("lease", "", 0), true
				*b = *a
			},
			"fault: the archive is read-only for nodes 1, 2. Node 1 says: it is old",
		},
		"a notice": {func(a, b *node) { a.Notices, b.Notices = []string{"versions"}, []string{"versions"} }, "warning: versions"},
		"snapshots": {
			func(a, b *node) { a.BackupWaiting, b.BackupWaiting = 1, 2 },
			"warning: the backup still lacks the first snapshot of 3 partitions, on nodes 1, 2",
		},
		"no setting": {func(_, b *node) { *b = node{} }, "fault: the cluster has an archive, but the setting archive is missing on node 2"},
		"no backup":  {func(a, _ *node) { a.Backup, a.BackupRetention = false, 0 }, "fault: the setting backup is missing on node 1"},
		"retentions": {
			func(_, b *node) { b.BackupRetention = time.Minute },
			"warning: the nodes differ in backup-retention: 1 minute on node 2; 1 hour on node 1",
		},
		"one line for an activity, with its oldest failure": {
			func(a, b *node) {
				a.Failures, b.Failures = fails("read", "t-0", time.Second), fails("read", "t-1", time.Minute)
			},
			"fault: reading from the archive has failed on nodes 1, 2 for 1m0s: t-1: 503; slow down",
		},
		"deletion": {func(a, _ *node) { a.Failures = fails("delete", "", 0) }, "warning: deleting from the archive has failed on node 1 for 0s: 503"},
		"an activity of a later release": {
			func(a, _ *node) { a.Failures = fails("polish", "", 0) }, "fault: the archive's activity polish has failed on node 1",
		},
	} {
		a := node{Location: "/mnt/a", Backup: true, BackupRetention: time.Hour, BackupPoint: now}
		b := a
		test.change(&a, &b)
		// Node 3 does not answer, and node 4 does not know of the archive yet.
		got := JudgeArchive([]*protocol.Health{{Node: 2, Now: now, Archive: &b}, nil, {Node: 4}, {Node: 1, Now: now, Archive: &a}})
		var text string
		for _, p := range got.Problems {
			text += fmt.Sprintf("%s: %s", map[bool]string{true: "fault", false: "warning"}[p.Fault], p.Text)
		}
		if !strings.HasPrefix(text, test.want) || len(got.Problems) != min(len(test.want), 1) {
			t.Errorf("%s: %q, want %q", name, text, test.want)
		}
	}
	if got := JudgeArchive([]*protocol.Health{nil, {Node: 1}}); got != nil {
		t.Errorf("without an archive: %+v", got)
	}
}
