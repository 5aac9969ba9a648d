package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxRecordsPerWrite splits large deletions into several log entries.
const maxRecordsPerWrite = 1000

// checkRetention deletes expired offsets, and empty groups without offsets.
func (l *Leader) checkRetention(now time.Time) {
	l.timers.Schedule(&l.retention, now.Add(l.env.Config.OffsetsRetentionCheckInterval))
	l.deleteLeftGroups(now)
	l.DeleteOrphans(now)
	if !l.env.ClockAgreed.Holds(now) {
		return
	}
	l.expireProducers(now)
	for id := range sorted(l.state.groups) {
		// The write in progress may be a new commit. The next check looks again.
		if l.writing[id] > 0 {
			continue
		}
		if g := l.epochGroup(id); g != nil {
			since, reads := g.emptyAt(now), g.subscribes(l.env.Topics(), now)
			l.expireOffsets(id, g.memberCount() == 0, func(topic string, o Offset) bool {
				return !reads(topic) && l.retentionOver(o, max(o.CommitTime, since), now)
			})
		} else if g := l.findClassic(id); g != nil {
			unused := g.state == stateEmpty && len(g.pending) == 0
			l.expireOffsets(id, unused, func(topic string, o Offset) bool { return l.expired(g, topic, o, now) })
		}
	}
	for id := range l.keepers {
		l.forgetKeepers(id)
	}
	for id, g := range sorted(l.classics) {
		// An empty group need not stay in memory: State has it unless it never had a member.
		if g.state == stateEmpty && len(g.pending) == 0 && l.writing[id] == 0 {
			l.dropClassicGroup(g)
		}
	}
}

// expireOffsets deletes the expired offsets of a group. It deletes the group if none are left and
// it is unused.
func (l *Leader) expireOffsets(id string, unused bool, expired func(topic string, o Offset) bool) {
	s := l.state.groups[id]
	var records []record
	kept := len(s.pending) > 0
	for topic, partitions := range sorted(s.offsets) {
		for partition, o := range sorted(partitions) {
			if expired(topic, o) && !s.unstable(topic, partition) {
				records = append(records, offsetDeleted{id, topic, partition})
			} else {
				kept = true
			}
		}
	}
	if !kept && unused {
		l.env.Logger.Info("group expired", "group", id, "offsets", len(records))
		l.removeGroup(id, func(time.Time, *kerr.Error) {})
		return
	}
	if len(records) > 0 {
		l.env.Logger.Info("group offsets expired", "group", id, "offsets", len(records))
		l.deleteRecords(id, records)
	}
}

// expired reports whether the retention time of an offset is over (KIP-211). In a group without
// members it starts when the last member left, or with a later commit. An administrator may commit
// for a group that has been empty for long; Kafka deletes such an offset at its next check. In a
// group with members it starts with the commit, and only offsets of topics without a subscriber
// expire.
func (l *Leader) expired(g *classicGroup, topic string, o Offset, now time.Time) bool {
	base := o.CommitTime
	switch {
	case g.protocolType == "": // simple
	case g.state == stateEmpty:
		base = max(base, g.stateTime)
	case g.state != stateStable || g.subscribed == nil || g.isSubscribed(topic):
		return false
	}
	return l.retentionOver(o, base, now)
}

// retentionOver reports whether the retention time of an offset is over, if it started at base
// (ms).
func (l *Leader) retentionOver(o Offset, base int64, now time.Time) bool {
	if o.ExpireTime != noTime {
		return now.UnixMilli() >= o.ExpireTime
	}
	retention := l.env.Config.OffsetsRetention
	if l.env.OffsetsRetention != nil {
		retention = l.env.OffsetsRetention()
	}
	return now.UnixMilli()-base >= retention.Milliseconds()
}

// DeleteOrphans deletes the offsets of deleted topics, also if a topic with the same name exists
// again. It does nothing while this node's metadata is older than that of an earlier leader.
func (l *Leader) DeleteOrphans(_ time.Time) {
	if l.metadataLags() {
		return
	}
	topics := l.env.Topics()
	orphaned := map[string]*shareGroup{} // each deleted topic comes here, so only these are sorted
	for id, g := range l.shares {
		if g.hasOrphans(topics) {
			orphaned[id] = g
		}
	}
	for _, g := range sorted(orphaned) {
		l.deleteOrphanedShares(g, topics)
	}
	for id, s := range sorted(l.state.groups) {
		if l.writing[id] > 0 {
			continue
		}
		records := s.orphans(id, topics, l.knowsDeleted)
		if len(records) > 0 {
			l.env.Logger.Debug("offsets of deleted topics are deleted", "group", id, "offsets", len(records))
			l.deleteRecords(id, records)
		}
	}
}

// orphans returns records that delete the offsets of deleted topics, including pending ones.
// Deleting an offset also drops all pending offsets of the partition. So an offset stays while a
// pending one belongs to an existing topic.
func (g *stored) orphans(id string, topics Topics, deleted func([16]byte) bool) (records []record) {
	orphan := func(topic string, o Offset) bool {
		topicID, _, exists := topics.ByName(topic)
		return (!exists || o.TopicID != topicID) && deleted(o.TopicID)
	}
	for topic, partitions := range sorted(g.offsets) {
		for partition, o := range sorted(partitions) {
			if orphan(topic, o) && !g.unstable(topic, partition) {
				records = append(records, offsetDeleted{id, topic, partition})
			}
		}
	}
	for topic, partitions := range sorted(g.pending) {
		for partition, pending := range sorted(partitions) {
			if orphan(topic, pending[len(pending)-1].offset) {
				records = append(records, offsetDeleted{id, topic, partition})
			}
		}
	}
	return records
}

func (l *Leader) deleteRecords(group string, records []record) {
	for len(records) > 0 {
		n := min(len(records), maxRecordsPerWrite)
		l.write(group, records[:n], true, func(time.Time, *kerr.Error) {})
		records = records[n:]
	}
}
