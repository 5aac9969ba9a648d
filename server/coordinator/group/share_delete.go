package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/routing"
)

// shareDeletion is a request that waits until share partitions are deleted.
type shareDeletion struct {
	pending map[SharePartition]bool // not deleted yet
	failed  map[topicID]*kerr.Error
	done    func(failed map[topicID]*kerr.Error, err *kerr.Error)
}

// deletePartitions deletes the share partitions of a group in some topics. done gets the error of
// each topic in which a deletion failed, or an error for all. The Leader tries failed deletions
// again until they succeed, because the state shareDeleting is stored.
func (l *Leader) deletePartitions(g *shareGroup, topics []topicID, done func(failed map[topicID]*kerr.Error, err *kerr.Error)) {
	c := l.shareChange(g)
	doomed := assignment{}
	for _, topic := range topics {
		for _, state := range []sharePartitionState{shareInitializing, shareAdding, shareInitialized} {
			if partitions := g.partitions[state][topic]; len(partitions) > 0 {
				doomed = doomed.with(assignment{topic: partitions})
			}
		}
	}
	c.move(doomed, shareDeleting)
	l.commit(g.id, c.records, func(err *kerr.Error) {
		d := &shareDeletion{pending: map[SharePartition]bool{}, failed: map[topicID]*kerr.Error{}, done: done}
		switch {
		case err == nil && l.closed != nil:
			err = l.closed
		case err == nil && l.shares[g.id] != g:
			err = kerr.GroupIDNotFound
		}
		if err != nil {
			done(nil, err)
			return
		}
		for _, topic := range topics {
			for _, partition := range g.partitions[shareDeleting][topic] {
				p := SharePartition{topic, partition}
				d.pending[p] = true
				delete(g.failed, p) // try again at once
			}
		}
		if len(d.pending) == 0 {
			done(d.failed, nil)
			return
		}
		g.deletions = append(g.deletions, d)
		l.requestTasks(g)
	})
}

// partitionsDeleted handles the result of a DeleteShare task.
func (l *Leader) partitionsDeleted(g *shareGroup, now time.Time, t *ShareTask, errs []*kerr.Error) {
	for i, p := range t.Partitions {
		if l.isDeleted(p.Topic) {
			errs[i] = nil // the share partition was deleted with the partition
		}
	}
	c := l.shareChange(g)
	gone, wanted := inTopics(l.succeeded(g, now, t, errs)), assignment{}
	for topic, partitions := range gone {
		if len(g.partitions[shareInitializing][topic])+len(g.partitions[shareInitialized][topic]) > 0 {
			wanted[topic] = partitions // the group has used the topic again since: initialize these as partitions of a known topic, see isGrowth
			delete(gone, topic)
		}
	}
	c.move(gone, shareAbsent)
	c.move(wanted, shareInitializing)
	g.version = 0 // the next heartbeat adds the share partitions that members need again
	over := g.finishDeletions(t.Partitions, errs)
	c.commit(func(err *kerr.Error) {
		for _, d := range over {
			d.done(d.failed, err)
		}
	})
}

// finishDeletions passes the results for some partitions to the deletions that wait for them. It
// returns the deletions that are complete.
func (g *shareGroup) finishDeletions(partitions []SharePartition, errs []*kerr.Error) (over []*shareDeletion) {
	for _, d := range g.deletions {
		for i, p := range partitions {
			if d.pending[p] {
				delete(d.pending, p)
				if errs[i] != nil {
					d.failed[p.Topic] = errs[i]
				}
			}
		}
		if len(d.pending) == 0 {
			over = append(over, d)
		}
	}
	g.deletions = slices.DeleteFunc(g.deletions, func(d *shareDeletion) bool { return len(d.pending) == 0 })
	return over
}

// deleteShareGroup deletes a group without members. It deletes the share partitions first: without
// the group nothing would know of them.
func (l *Leader) deleteShareGroup(id string, done func(err *kerr.Error)) {
	g := l.shares[id]
	switch {
	case g == nil:
		done(kerr.GroupIDNotFound)
	case len(g.members) > 0:
		done(kerr.NonEmptyGroup)
	case !g.hasPartitions():
		l.removeGroup(id, func(_ time.Time, err *kerr.Error) { done(err) })
	default:
		l.deletePartitions(g, g.topics(), func(failed map[topicID]*kerr.Error, err *kerr.Error) {
			for _, topic := range sortedTopics(failed) {
				err = failed[topic]
			}
			// The progress is gone, so it is too late to refuse. A member that has joined meanwhile has
			// begun the group anew.
			if err != nil || len(g.members) > 0 {
				done(err)
				return
			}
			l.deleteShareGroup(id, done)
		})
	}
}

// DeleteQueueGroup deletes the share group with the name of a deleted queue, unless it has members or
// the queue exists again.
func (l *Leader) DeleteQueueGroup(queue string) {
	if _, _, exists := l.env.Topics().ByName(queue); !exists && !l.metadataLags() {
		l.deleteShareGroup(queue, func(*kerr.Error) {})
	}
}

// deleteLeftGroups makes up for calls of DeleteQueueGroup that have found no leader of the shard. The names of
// deleted topics are not stored. So it deletes each share group without members that has read only deleted
// topics, or that belongs to a server-named AMQP queue.
func (l *Leader) deleteLeftGroups(now time.Time) {
	var left []string
	for id, g := range sorted(l.shares) {
		remains := func(topic topicID) bool { return !l.isDeleted(topic) || !l.knowsDeleted(topic) }
		if len(g.members) == 0 && !slices.ContainsFunc(g.topics(), remains) &&
			(g.hasPartitions() || strings.Contains(id, routing.GeneratedPrefix)) {
			left = append(left, id)
		}
	}
	if len(left) > 0 {
		l.DeleteOrphans(now)
	}
	for _, id := range left {
		l.DeleteQueueGroup(id)
	}
}

// topics returns the topics in which the group may have share partitions.
func (g *shareGroup) topics() []topicID {
	all := assignment{}
	for _, partitions := range g.partitions {
		all = all.with(partitions)
	}
	return sortedTopics(all)
}

// hasOrphans reports whether the group has a share partition of a topic that does not exist.
func (g *shareGroup) hasOrphans(topics Topics) bool {
	for _, partitions := range g.partitions {
		for topic := range partitions {
			if _, _, ok := topics.ByID(topic); !ok {
				return true
			}
		}
	}
	return false
}

// deleteOrphanedShares removes the share partitions of deleted topics from the group's state. The
// partitions' logs, which held them, are gone.
func (l *Leader) deleteOrphanedShares(g *shareGroup, topics Topics) {
	orphans := assignment{}
	for _, topic := range g.topics() {
		if _, _, ok := topics.ByID(topic); ok || !l.knowsDeleted(topic) {
			continue
		}
		for _, a := range g.partitions {
			if partitions := a[topic]; len(partitions) > 0 {
				orphans = orphans.with(assignment{topic: partitions})
			}
		}
	}
	if len(orphans) == 0 {
		return
	}
	l.env.Logger.Debug("share partitions of deleted topics are forgotten", "group", g.id, "partitions", orphans.count())
	c := l.shareChange(g)
	c.move(orphans, shareAbsent)
	var gone []SharePartition
	for topic, partitions := range orphans {
		for _, partition := range partitions {
			gone = append(gone, SharePartition{topic, partition})
		}
	}
	over := g.finishDeletions(gone, make([]*kerr.Error, len(gone)))
	c.commit(func(err *kerr.Error) {
		for _, d := range over {
			d.done(d.failed, err)
		}
	})
}
