package queue

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/keylimit"
)

// ConfigFilter begins the names of the group configs that say which messages of a topic a group
// gets; the name of the topic follows. Kafka does not have them.
const ConfigFilter = "share.filter."

// filters returns the filters of groups, by group and topic. Groups whose configs the client may not
// see are left out.
func (q *Queues) filters(ctx context.Context, groups ...string) (map[string]map[string]string, error) {
	return q.someGroupConfigs(ctx, groups, func(name string) (string, bool) { return strings.CutPrefix(name, ConfigFilter) })
}

// someGroupConfigs returns the configs that choose accepts, by group and by the name that choose gives
// them. Groups whose configs the client may not see are left out.
func (q *Queues) someGroupConfigs(ctx context.Context, groups []string, choose func(name string) (string, bool)) (map[string]map[string]string, error) {
	found := make(map[string]map[string]string, len(groups))
	if len(groups) == 0 {
		return found, nil
	}
	resources, err := q.describeConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, groups, nil)
	if err != nil {
		return nil, err
	}
	for _, r := range resources {
		err := kerr.ErrorForCode(r.ErrorCode)
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read the configs of group %s: %w", r.ResourceName, err)
		}
		found[r.ResourceName] = map[string]string{}
		for _, c := range r.Configs {
			if name, ok := choose(c.Name); ok && c.Value != nil {
				found[r.ResourceName][name] = *c.Value
			}
		}
	}
	return found, nil
}

// topicConfigsOf returns the alterations that remove the filters and pauses of groups for a topic.
func (q *Queues) topicConfigsOf(ctx context.Context, topic string, groups []string) (all []alteration, _ error) {
	found, err := q.someGroupConfigs(ctx, groups, func(name string) (string, bool) {
		return name, name == ConfigFilter+topic || name == keylimit.PausedPrefix+topic
	})
	for _, group := range groups {
		for name := range found[group] {
			found[group][name] = ""
		}
		all = append(all, ofGroup(group, found[group]))
	}
	return withConfigs(all), err
}
