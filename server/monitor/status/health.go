package status

import (
	"math"
	"time"

	"balsa/internal/safetext"
	"balsa/protocol"
	"balsa/server/metadata"
	"balsa/server/platform/resources"
)

// Health returns the state of this node, for `balsa doctor` and `balsa cluster status`.
func (n *Node) Health() protocol.Health {
	left, _ := n.config.Disk.TimeLeft()
	h := protocol.Health{
		Node:           int32(n.id),
		Version:        n.config.Version(),
		Sync:           n.syncs.Quantile(0.99),
		DiskFullIn:     left,
		OpenFiles:      resources.OpenDescriptors(),
		MaxOpenFiles:   int(min(resources.DescriptorLimit(), math.MaxInt32)),
		Connections:    n.config.Kafka.Connections(),
		MaxConnections: n.config.MaxConnections(),
		ClockAhead:     n.config.Nodes.ClockAhead(time.Now()),
		Unguarded:      n.unguarded(),
		Overruled:      n.overruled(),
		Archive:        n.archiveHealth(),
		Queues:         n.queueHealth(),
		Routing:        n.routingHealth(),
		Unsynced:       nameSome(n.unsyncedTopics(n.image())),
		Kept:           n.keptLogs(),
	}
	if routed := n.config.Nodes.Routed(time.Now()); len(routed) > 0 {
		h.Unheard = new(int32(routed[0]))
	}
	replicas := n.replicaCounts()
	h.Partitions = protocol.PartitionHealth{Leaderless: replicas.Leaderless, UnderReplicated: replicas.UnderReplicated}
	image := n.image()
	for _, t := range image.Topics() {
		if !isExclusive(image, t) {
			h.Partitions.All += len(t.Partitions)
		}
	}
	if reached := n.config.Bounds.Reached(); reached != nil {
		h.Limits = &protocol.LimitHealth{Reached: reached}
	}
	if all := n.certificates(); len(all) > 0 {
		h.TLS = &protocol.TLSHealth{Certificates: all}
	}
	return dated(h, time.Now())
}

// namedLogs is the number of kept logs that a report names. The node's log names all.
const namedLogs = 10

func (n *Node) keptLogs() *protocol.KeptLogs {
	all := n.config.Replicas.KeptLogs()
	if len(all) == 0 {
		return nil
	}
	kept := &protocol.KeptLogs{Count: len(all)}
	for i, k := range all {
		if kept.Bytes += k.Bytes; i < namedLogs {
			kept.Largest = append(kept.Largest, k.Dir)
		}
	}
	return kept
}

// dated sets the time of a report. Clients subtract the backup's lag from it, and a restore to a
// moment before the point would lack the point's whole round. So both come from one reading.
func dated(h protocol.Health, now time.Time) protocol.Health {
	if h.Now = now; h.Archive != nil && !h.Archive.BackupPoint.IsZero() {
		h.Archive.BackupLag = max(now.Sub(h.Archive.BackupPoint), 0)
	}
	return h
}

// archiveHealth returns nil if neither this node nor its cluster has an archive.
func (n *Node) archiveHealth() *protocol.ArchiveHealth {
	if n.config.Archive == nil && n.image().Feature(metadata.FeatureArchive) == 0 {
		return nil
	}
	status := n.config.Archive.Status()
	h := &protocol.ArchiveHealth{
		Location: status.Location, Segments: status.Segments, Bytes: status.Bytes, PendingBytes: status.PendingBytes,
		Timeline: status.Lease.Timeline, Leased: status.Lease.Held, Copy: status.Lease.Copy, Rival: status.Lease.Rival,
		FrozenUntil: status.FrozenUntil, MovedFrom: status.MovedFrom,
		Notices: status.Notices, Backup: status.Backup, BackupRetention: status.BackupRetention,
		BackupPoint: status.BackupPoint, BackupLag: status.BackupLag, BackupUnconfirmed: status.BackupUnconfirmed,
		BackupLacking: status.BackupLacking, BackupWaiting: status.BackupWaiting,
	}
	if a := status.Audit; a.Lost > 0 {
		h.BackupLoss = &protocol.BackupLoss{Objects: a.Lost, From: time.UnixMilli(a.From), To: time.UnixMilli(a.To)}
	}
	for _, p := range status.Problems {
		h.Failures = append(h.Failures, protocol.ArchiveFailure{
			Activity: string(p.Activity), Subject: p.Subject, Cause: safetext.WithoutSecrets(p.Cause), Since: p.Since,
		})
	}
	return h
}
