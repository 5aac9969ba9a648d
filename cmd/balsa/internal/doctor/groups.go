package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/queueing"
)

// idleGroup is a consumer group or queue without members for which records wait.
type idleGroup struct {
	name  string
	lag   int64 // negative: it could not be read
	share bool  // a share group, whose members are workers
	dead  bool  // the group of a dead-letter queue
}

// findIdleGroups returns an error if there may be more of them.
func findIdleGroups(ctx context.Context, cluster *operator.Cluster, queues *queue.Queues) (idle []idleGroup, err error) {
	groups, unlisted := cluster.Groups(ctx)
	groups = slices.DeleteFunc(groups, func(g operator.Group) bool {
		return g.State != operator.EmptyGroup || g.Name == mirroring.NotesGroup
	})
	if slices.ContainsFunc(groups, func(g operator.Group) bool { return g.Type == operator.ShareGroup }) {
		exclusive := cluster.ExclusiveQueues(ctx) // no operator can start their workers
		groups = slices.DeleteFunc(groups, func(g operator.Group) bool { return exclusive[g.Name] })
	}
	topics, err := cluster.Topics(ctx)
	if err == nil {
		err = cluster.Measure(ctx, groups, topics)
	}
	ignoreMirrors(ctx, cluster, groups)
	stats := queueStats(ctx, queues, groups)
	for _, g := range groups {
		lag := g.Lag()
		if waiting, ok := unattended(g.Name, stats); ok && g.Type == operator.ShareGroup {
			lag = waiting
		}
		if err != nil || g.Err != nil {
			lag = queueing.UnknownLag
		}
		if lag != 0 {
			dead := slices.ContainsFunc(stats, func(s queue.Stats) bool {
				return s.Queue == g.Name && s.HoldsDeadLetters
			})
			idle = append(idle, idleGroup{g.Name, lag, g.Type == operator.ShareGroup, dead})
		}
	}
	return idle, unlisted
}

// ignoreMirrors drops the progress of groups in mirrors: until the promotion, their consumers read the source.
func ignoreMirrors(ctx context.Context, cluster *operator.Cluster, groups []operator.Group) {
	var lagging []string
	for _, g := range groups {
		for i := range g.Progress {
			if g.Progress[i].Lag > 0 && g.Type != operator.ShareGroup {
				lagging = append(lagging, g.Progress[i].Topic)
			}
		}
	}
	slices.Sort(lagging)
	mirrors := cluster.Mirrors(ctx, slices.Compact(lagging)...)
	for i := range groups {
		if g := &groups[i]; g.Type != operator.ShareGroup {
			g.Progress = slices.DeleteFunc(g.Progress, func(p operator.Progress) bool {
				return mirrors[p.Topic].ReadOnly()
			})
		}
	}
}

// queueStats returns the numbers of the topics in which share groups have a lag; none after an error.
func queueStats(ctx context.Context, queues *queue.Queues, groups []operator.Group) []queue.Stats {
	var topics []string
	for _, g := range groups {
		if g.Type == operator.ShareGroup && g.Lag() > 0 {
			for i := range g.Progress {
				topics = append(topics, g.Progress[i].Topic)
			}
		}
	}
	if slices.Sort(topics); len(topics) == 0 {
		return nil
	}
	stats, _ := queues.Stats(ctx, slices.Compact(topics)...)
	return stats
}

// unattended returns how many messages wait only because a share group has no worker. balsa's workers
// and SQS clients do not join the group, but a message in flight shows that one runs. Messages that are
// delayed, paused or held back by a limit need no worker yet. ok is false if stats lack the group's numbers.
func unattended(group string, stats []queue.Stats) (waiting int64, ok bool) {
	stats = slices.DeleteFunc(slices.Clone(stats), func(s queue.Stats) bool { return s.Group != group })
	if i := slices.IndexFunc(stats, func(s queue.Stats) bool { return s.Queue == group }); i >= 0 {
		stats = stats[i : i+1] // it includes the queue's subscriptions
	}
	for _, s := range stats {
		if needsNone := s.InFlight > 0 || s.Paused; needsNone || s.Waiting < 0 {
			return 0, needsNone
		}
		held := cmp.Or(s.Held, &queue.Held{})
		waiting += max(s.Waiting-held.ByInFlight-held.ByRate-held.ByOrder, 0)
	}
	return waiting, len(stats) > 0
}

// judgeGroups only warns: a group may belong to a job that runs once a day.
func (e *examination) judgeGroups() []finding {
	const shown = 3
	slices.SortFunc(e.idle, func(a, b idleGroup) int { return cmp.Or(cmp.Compare(b.lag, a.lag), cmp.Compare(a.name, b.name)) })
	var waiting, dead, names []string
	for _, g := range e.idle {
		if count := fmt.Sprintf("%s (%d)", e.names.Label(g.name), g.lag); g.lag > 0 && g.dead {
			dead = append(dead, count)
		} else if g.lag > 0 {
			waiting = append(waiting, count)
		}
		if g.lag > 0 && !g.share && len(names) < shown {
			names = append(names, g.name)
		}
	}
	switch {
	case len(e.idle) == 0 && e.moreIdle:
		return []finding{{Check: "groups", Status: isUnknown, Text: "not all nodes tell their groups"}}
	case len(e.idle) == 0 && e.cluster.Hidden > 0:
		return []finding{{Check: "groups", Status: isUnknown, Text: "records may wait in topics that this user may not describe"}}
	case len(e.idle) == 0:
		return conclude("groups", "no records wait for a group without consumers", nil)
	case len(waiting)+len(dead) == 0:
		text := "cannot read how many records wait for " + e.names.Label(e.idle[0].name)
		return []finding{{Check: "groups", Status: isUnknown, Text: text}}
	}
	var warnings []finding
	warn := func(text, remedy string, counts []string) {
		if more := len(counts) - shown; more > 0 {
			counts = append(counts[:shown], fmt.Sprintf("and %d more", more))
		}
		if len(counts) > 0 {
			warnings = append(warnings, warningf(remedy, "%s: %s", text, strings.Join(counts, ", ")))
		}
	}
	remedy := "start their workers; `balsa queue stats` shows the messages that wait"
	if len(names) > 0 {
		remedy = "start their consumers; `balsa group describe " + safetext.Arguments(names...) + "` shows where they stopped"
	}
	warn("records wait for groups without consumers", remedy, waiting)
	warn("dead letters wait",
		"`balsa queue dead-letters QUEUE` shows why, and `balsa queue redrive QUEUE` sends them back", dead)
	return conclude("groups", "", warnings)
}
