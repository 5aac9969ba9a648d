package queuecmd

import (
	"context"
	"fmt"
	"slices"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
)

// noteLimits prints what a table of limits does not show. before has the limits before the command.
func (q *queueClient) noteLimits(ctx context.Context, std *cli.Streams, name string, before, after []queue.Limit) {
	for _, old := range before {
		if old.PerKey != "0" || limitOf(after, old.Group, old.Key).PerKey == "0" {
			continue
		}
		of := ""
		if old.Key != "" {
			of = fmt.Sprintf(" of key %.60q", old.Key)
		}
		if old.Key == "" || limitOf(before, old.Group, "").PerKey != "0" { // else it followed the group's limit
			fmt.Fprintf(std.Err, "%s: the limit of 0%s is lifted, and no longer holds messages back\n",
				operator.QueueFor(name, old.Group), of)
		}
	}
	noteLongerPeriods(std, name, before, after)
	paused := q.pausedGroups(ctx, name, after)
	if len(paused) > 0 {
		fmt.Fprintln(std.Err, pausedNote(name, paused...))
	}
	isPaused := func(l queue.Limit) bool { return slices.Contains(paused, l.Group) }
	noteZeroLimits(std, name, slices.DeleteFunc(slices.Clone(after), isPaused))
}

// noteLongerPeriods names the groups in which a rate has got a longer period. Brokers remember a
// delivery only for the period that held then.
func noteLongerPeriods(std *cli.Streams, name string, before, after []queue.Limit) {
	var groups []string
	for _, l := range slices.Concat(before, after) {
		old, _ := keylimit.ParseRate(limitOf(before, l.Group, l.Key).Rate) // brokers store only valid rates
		now, _ := keylimit.ParseRate(limitOf(after, l.Group, l.Key).Rate)
		if 0 < old.Per && old.Per < now.Per && !slices.Contains(groups, l.Group) {
			groups = append(groups, l.Group)
		}
	}
	if len(groups) > 0 {
		fmt.Fprintf(std.Err, "%s: the rate has a longer period now, but deliveries older than the earlier period "+
			"do not count for it\n", operator.QueueFor(name, groups...))
	}
}

// pausedGroups returns the groups with these limits that are paused in a queue.
func (q *queueClient) pausedGroups(ctx context.Context, name string, limits []queue.Limit) []string {
	var groups []string
	for _, l := range limits {
		if l.Key == "" {
			groups = append(groups, l.Group)
		}
	}
	states, _ := q.Describe(ctx, groups...) // only for a note
	return slices.DeleteFunc(groups, func(group string) bool { return !states[group][name][0].Paused })
}

// noteZeroLimits names the groups whose limit in flight is 0, and counts the keys that pass it.
func noteZeroLimits(std *cli.Streams, name string, limits []queue.Limit) {
	for _, l := range limits {
		if l.Key != "" || l.PerKey != "0" {
			continue
		}
		passing := int64(0)
		for _, other := range limits {
			if other.Group == l.Group && other.PerKey != "0" {
				passing++
			}
		}
		what := "its limit of 0 holds messages back until any command sets another"
		if passing > 0 {
			what = "messages are still delivered for " + human.Plural(passing, "key") + " with an override"
		}
		fmt.Fprintf(std.Err, "%s: %s; `balsa queue pause %s` stops all keys, and keeps the limits\n",
			operator.QueueFor(name, l.Group), what, name)
	}
}

// limitOf returns the limit that holds for a key of a group.
func limitOf(limits []queue.Limit, group, key string) queue.Limit {
	if i := slices.IndexFunc(limits, func(l queue.Limit) bool { return l.Group == group && l.Key == key }); i >= 0 {
		return limits[i]
	}
	if key != "" {
		return limitOf(limits, group, "")
	}
	return queue.Limit{}
}

// watchLimits reads the limits of a queue that may exist. The function that it returns reads them again,
// and prints noteLimits. Both are silent after an error, because the user may not see the configs.
func (q *queueClient) watchLimits(ctx context.Context, std *cli.Streams, name string) (note func()) {
	before, err := q.Limits(ctx, name, "")
	return func() {
		if err != nil {
			return
		}
		if after, err := q.Limits(ctx, name, ""); err == nil {
			q.noteLimits(ctx, std, name, before, after)
		}
	}
}
