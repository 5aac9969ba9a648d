package queue

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/keylimit"
)

// NoLimit is the value of Limit.PerKey and Limit.Rate that does not limit.
const NoLimit = keylimit.None

// Limit says how many messages with the same key a group gets. The messages of a partition that have
// no key count as one key.
type Limit struct {
	Group string `json:"group"`
	// Key makes this an override for one key. Empty: the limit of all other keys.
	Key string `json:"key,omitempty"`
	// PerKey is how many messages of a key can be in flight, such as "5", or NoLimit. With "0" they wait.
	PerKey string `json:"per_key"`
	// Rate is how many messages of a key are delivered in any period, such as "100/1m", or NoLimit.
	Rate string `json:"rate"`
}

// Limits returns the limits of a group, or of all groups of a queue if group is empty. The limit of
// each group comes before its overrides, which are sorted by key. An override has the group's
// value for a limit that it does not set. Errors: *NotFoundError, *NotQueueError, *GroupError.
func (q *Queues) Limits(ctx context.Context, queue, group string) ([]Limit, error) {
	groups, err := q.groupsOf(ctx, queue, group)
	if err != nil {
		return nil, err
	}
	var all []Limit
	for _, group := range groups {
		configs, err := q.settings(ctx, kmsg.ConfigResourceTypeGroupConfig, group)
		if err != nil {
			return nil, err
		}
		limits := cmp.Or(keylimit.Read(configs), &keylimit.Limits{Default: keylimit.Limit{InFlight: keylimit.Unlimited}})
		add := func(key string, l keylimit.Limit) {
			all = append(all, Limit{group, key, keylimit.FormatInFlight(l.InFlight), l.Rate.String()})
		}
		add("", limits.Default)
		for _, key := range slices.Sorted(maps.Keys(limits.Exceptions)) {
			add(key, limits.Exceptions[key])
		}
	}
	return all, nil
}

// SetLimit changes a limit while workers run. An empty Group means all groups of the queue, or none
// if one is refused. An empty PerKey or Rate stays as it is. Errors: those of Limits, and *ConfigError.
func (q *Queues) SetLimit(ctx context.Context, queue string, l Limit) error {
	if l.PerKey == "" && l.Rate == "" {
		return errors.New("a limit needs a number of messages in flight, or a rate")
	}
	configs := limitConfigs(l)
	maps.DeleteFunc(configs, func(_, value string) bool { return value == "" })
	return q.configureGroups(ctx, queue, l.Group, configs)
}

// ResetLimit removes the override for a key. With an empty key it removes the limit of the group,
// and leaves its overrides. For group and the errors see SetLimit.
func (q *Queues) ResetLimit(ctx context.Context, queue, group, key string) error {
	return q.configureGroups(ctx, queue, group, limitConfigs(Limit{Key: key}))
}

func limitConfigs(l Limit) map[string]string {
	suffix := ""
	if l.Key != "" {
		suffix = keylimit.For + l.Key
	}
	return map[string]string{keylimit.ConfigInFlight + suffix: l.PerKey, keylimit.ConfigRate + suffix: l.Rate}
}

// configureGroups sets configs of the groups that groupsOf returns.
func (q *Queues) configureGroups(ctx context.Context, queue, group string, configs map[string]string) error {
	groups, err := q.groupsOf(ctx, queue, group)
	if err != nil {
		return err
	}
	var all []alteration
	for _, group := range groups {
		all = append(all, ofGroup(group, configs))
	}
	return q.alterTogether(ctx, all...)
}

// groupsOf returns group if it reads a queue. If group is empty, it returns all groups of the queue
// that the client may describe.
func (q *Queues) groupsOf(ctx context.Context, queue, group string) ([]string, error) {
	if _, err := q.queue(ctx, queue); err != nil {
		return nil, err
	}
	if group == "" {
		all, err := q.shareGroups(ctx, queue)
		if groups := all.of(queue); err != nil || len(groups) > 0 {
			return groups, err
		}
		group = queue // Reads says why there is none
	}
	return []string{group}, q.Reads(ctx, group, queue)
}
