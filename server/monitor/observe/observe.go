// Package observe is the view of a node's partitions for metrics, history and health.
//
// A look hurries no election, is no use of a queue, and leaves no file open and no goroutine running. So an
// operator may scrape as often as they like. Some numbers first bring a share group up to date with the
// clock, as its timer would: a lock that has expired then ends a moment earlier.
package observe

import (
	"iter"
	"time"

	"balsa/log"
	"balsa/protocol/rules/keylimit"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/queue/share"
)

// Partition is a local replica of a partition. It is safe for concurrent use.
type Partition struct {
	Topic string
	ID    raft.GroupID
	replica
	shareGroups

	whole *partition.Partition
}

// replica has the methods of partition.Partition that only read.
type replica interface {
	TopicPartition() metadata.TopicPartition
	Leadership() raft.Leadership
	Leads() bool
	Offsets() (start, hw, end log.Offset)
	Size() int64
	Misplaced() *keylimit.Misplaced
}

// shareGroups has those of delivery.Engine.
type shareGroups interface {
	Report(group string, maxKeys int) (keylimit.Report, error)
	DueSince(group string) (since time.Time, ok bool)
	Overflow() string
}

// Depth is delivery.Depth: how many records of a partition a share group has in each state.
type Depth struct {
	Group                                               string
	Start                                               log.Offset
	Waiting, InFlight, Delayed, DeadLettering, Finished int64
	Epoch                                               share.Epoch
}

// Depths returns the depth of each share group, if this replica leads. Until the deadline it reads the
// records that no group has read yet, to see which are delayed or filtered out. After it they count as
// waiting, so a zero deadline costs no read.
func (p Partition) Depths(deadline time.Time) (depths []Depth) {
	for _, d := range p.whole.Delivery().CountDepths("", true, deadline) {
		depths = append(depths, Depth(d))
	}
	return depths
}

// Progress returns how many records a group has not finished, and how many of those are delayed.
func (p Partition) Progress(group string) (lag, delayed int64, err error) {
	progress, err := p.whole.Delivery().Progress(group, 0)
	return progress.Lag, progress.Delayed, err
}

// All returns the partitions that have an open replica on this node.
func All(m *partition.Manager) iter.Seq[Partition] { return views(m.Partitions(), false) }

// Led returns the partitions that this node leads.
func Led(m *partition.Manager) iter.Seq[Partition] { return views(m.Partitions(), true) }

// Queues returns the partitions of queues that this node leads and that have records.
func Queues(m *partition.Manager) iter.Seq[Partition] { return views(m.Queues(), true) }

func views(all []*partition.Partition, onlyLed bool) iter.Seq[Partition] {
	return func(yield func(Partition) bool) {
		for _, p := range all {
			if (!onlyLed || p.Leads()) && !yield(Partition{p.Topic, p.ID, p, p.Delivery(), p}) {
				return
			}
		}
	}
}
