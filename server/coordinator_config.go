package server

import (
	"errors"
	"strings"

	"balsa/server/config"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
)

func checkCoordinatorConfig(c *config.Config) error {
	return errors.Join(groupConfig(c.Groups, c.Log).Validate(), transactionConfig(c.Transactions).Validate())
}

// groupConfig returns the settings of consumer groups.
func groupConfig(c config.Groups, l config.Log) group.Config {
	g := group.DefaultConfig()
	g.ProducerIDExpiration = l.ProducerIDExpiry
	g.InitialRebalanceDelay = c.InitialRebalanceDelay
	g.MinSessionTimeout, g.MaxSessionTimeout = c.MinSessionTimeout, c.MaxSessionTimeout
	g.MaxSize, g.OffsetsRetention = int32(c.MaxGroupSize), c.OffsetsRetention
	g.OffsetMetadataMaxBytes = c.OffsetMetadataMax
	g.ConsumerSessionTimeout, g.ConsumerHeartbeatInterval = c.ConsumerSession, c.ConsumerHeartbeat
	g.ConsumerMaxSize, g.ConsumerMigration = int32(c.ConsumerMaxSize), migrationPolicy(c.ConsumerMigration)
	g.ShareMaxSize = int32(c.ShareMaxSize)
	return g
}

func migrationPolicy(name string) group.MigrationPolicy {
	switch strings.ToLower(name) {
	case "upgrade":
		return group.MigrateUpgrade
	case "downgrade":
		return group.MigrateDowngrade
	case "disabled":
		return group.MigrateNever
	}
	return group.MigrateBoth
}

// transactionConfig returns the settings of transactions.
func transactionConfig(c config.Transactions) txn.Config {
	t := txn.DefaultConfig()
	t.MaxTimeout, t.IDExpiration = c.MaxTransactionTimeout, c.TransactionalIDExpiry
	return t
}
