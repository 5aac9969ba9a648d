package bubble

import (
	"balsa/server/config"
	"balsa/test/sim/internal/plan"
)

// slip restarts a node with settings that the operator has got wrong. The healer restarts it with the right ones.
func (n *node) slip(kind plan.StepKind) healer {
	n.restartWith(func() { n.slipped.Store(&kind) })
	return then(true, func() { n.restartWith(func() { n.slipped.Store(nil) }) })
}

func (n *node) hasSlipped(kind plan.StepKind) bool {
	slipped := n.slipped.Load()
	return slipped != nil && *slipped == kind
}

// applySlips changes the settings of a node as the operator has.
func (n *node) applySlips(c *config.Config) {
	standard := config.Default()
	joiner := n.world.plan.HasSlips() && int(n.id) > n.world.plan.Founders()
	switch {
	case n.hasSlipped(plan.MistypedSettings):
		c.RetentionMs = max(365, c.ArchiveAfter.Milliseconds()) // less would be invalid
		c.RetentionBytes, c.TopicDefaults = 1, []string{"log.cleanup.policy=compact"}
		c.Authorize, c.Backup, c.Explicit = false, false, []string{"authorize", "backup"}
	case n.hasSlipped(plan.InvalidSettings):
		c.TopicDefaults = []string{"log.retention.mss=365d"}
	case n.hasSlipped(plan.ForgottenSettings), joiner:
		c.RetentionMs, c.AutoCreate, c.Replication = standard.RetentionMs, standard.AutoCreate, standard.Replication
		c.Authorize, c.AllowIfNoACL, c.Backup = false, false, false
		c.BackupRetention, c.ArchiveDeleteDelay = standard.BackupRetention, standard.ArchiveDeleteDelay
	}
}
