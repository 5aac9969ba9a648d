package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/backlog"
	"balsa/internal/operator"
	"balsa/internal/safetext"
)

// idleGroup is a consumer group or queue without members for which records wait.
type idleGroup struct {
	name  string
	lag   int64 // negative: it could not be read
	share bool  // a share group, whose members are workers
}

// findIdleGroups returns an error if there may be more of them.
func findIdleGroups(ctx context.Context, cluster *operator.Cluster) (idle []idleGroup, err error) {
	groups, unlisted := cluster.Groups(ctx)
	groups = slices.DeleteFunc(groups, func(g operator.Group) bool { return g.State != operator.EmptyGroup })
	topics, err := cluster.Topics(ctx)
	if err == nil {
		err = cluster.Measure(ctx, groups, topics)
	}
	for _, g := range groups {
		lag := g.Lag()
		if err != nil || g.Err != nil {
			lag = backlog.Unknown
		}
		if lag != 0 {
			idle = append(idle, idleGroup{g.Name, lag, g.Type == operator.ShareGroup})
		}
	}
	return idle, unlisted
}

// judgeGroups only warns: a group may belong to a job that runs once a day.
func (e *examination) judgeGroups() []finding {
	const shown = 3
	slices.SortFunc(e.idle, func(a, b idleGroup) int { return cmp.Or(cmp.Compare(b.lag, a.lag), cmp.Compare(a.name, b.name)) })
	var waiting, names []string
	for _, g := range e.idle {
		if g.lag > 0 {
			waiting = append(waiting, fmt.Sprintf("%s (%d)", g.name, g.lag))
		}
		if g.lag > 0 && !g.share && len(names) < shown {
			names = append(names, g.name)
		}
	}
	switch {
	case len(e.idle) == 0 && e.moreIdle:
		return []finding{{Check: "groups", Status: isUnknown, Text: "not all nodes tell their groups"}}
	case len(e.idle) == 0:
		return conclude("groups", "no records wait for a group without consumers", nil)
	case len(waiting) == 0:
		return []finding{{Check: "groups", Status: isUnknown, Text: "cannot read how many records wait for " + e.idle[0].name}}
	}
	if more := len(waiting) - shown; more > 0 {
		waiting = append(waiting[:shown], fmt.Sprintf("and %d more", more))
	}
	remedy := "start their workers; `balsa queue stats` shows the messages that wait"
	if len(names) > 0 {
		remedy = "start their consumers; `balsa group describe " + safetext.Arguments(names...) + "` shows where they stopped"
	}
	return conclude("groups", "", []finding{warningf(remedy, "records wait for groups without consumers: %s", strings.Join(waiting, ", "))})
}
