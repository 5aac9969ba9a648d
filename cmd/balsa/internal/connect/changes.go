package connect

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// changeKeys are the requests with which a command changes a cluster. Produce is missing, because
// the commands that send records tell themselves which are stored.
var changeKeys = []kmsg.Key{
	kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.DeleteRecords,
	kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs, kmsg.CreateACLs, kmsg.DeleteACLs,
	kmsg.AlterUserSCRAMCredentials, kmsg.CreateDelegationToken, kmsg.ExpireDelegationToken,
	kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteGroups,
	kmsg.ShareAcknowledge, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets,
	kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.UpdateFeatures, kmsg.UnregisterBroker,
}

// Changes counts the changes that a command has sent, and to which no answer has come. Safe for
// concurrent use.
type Changes struct{ unanswered atomic.Int64 }

type changesKey struct{}

// WatchChanges returns the Changes of all clients that are dialled with the returned context.
func WatchChanges(ctx context.Context) (context.Context, *Changes) {
	changes := &Changes{}
	return context.WithValue(ctx, changesKey{}, changes), changes
}

// changeHooks returns the hooks of a client that is dialled with ctx.
func changeHooks(ctx context.Context) []kgo.Hook {
	if changes, ok := ctx.Value(changesKey{}).(*Changes); ok {
		return []kgo.Hook{changes}
	}
	return nil
}

// Unanswered says whether the outcome of a change is unknown.
func (c *Changes) Unanswered() bool { return c.unanswered.Load() > 0 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (c *Changes) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if written > 0 && slices.Contains(changeKeys, kmsg.Key(key)) {
		c.unanswered.Add(1)
	}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (c *Changes) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil && slices.Contains(changeKeys, kmsg.Key(key)) {
		c.unanswered.Add(-1)
	}
}
