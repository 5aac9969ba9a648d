package work

import (
	"time"

	"balsa/server/config"
	"balsa/test/sim/internal/plan"
)

// BrokerConfig returns the settings that a plan gives a node, without its addresses, its
// directory and the location of its archive.
func BrokerConfig(p *plan.Plan, node int32) config.Config {
	c, s := config.Default(), p.Settings
	c.NodeID, c.AutoCreate = node, false
	c.RetentionCheck, c.CleanerBackoff, c.CleanerBuffer = s.Housekeeping, s.Housekeeping, 1<<20
	c.MinSessionTimeout, c.ConsumerSession, c.ConsumerHeartbeat = time.Second, s.Session, time.Second
	if p.HasAMQP() && p.Replicas > 3 { // a declaration cannot choose
		c.Replication = int16(p.Replicas)
	}
	if p.HasSlips() {
		c.RetentionMs = (365 * 24 * time.Hour).Milliseconds()
	}
	if s.ACLs {
		c.Authorize, c.AllowIfNoACL, c.PeerTLS = true, true, config.PeerTLSOff
	}
	if s.FollowerReads {
		c.Rack, c.ReplicaSelector = Rack(node), config.RackAwareReplicaSelector
	}
	if a := p.Archive; a != nil {
		const leastCache = 4 << 20
		c.ArchiveCacheBytes, c.Backup, c.BackupRetention = leastCache, p.HasBackup(), a.BackupRetention
		c.ArchiveDeleteDelay = plan.DeleteDelay
		if a.ByDefault {
			c.ArchiveAfter = a.LocalRetention
		}
	}
	return c
}
