package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"balsa/protocol/client/operator"
)

// ParseConfigs turns name=value pairs into the values that brokers take.
func ParseConfigs(pairs []string) (map[string]*string, error) {
	configs := make(map[string]*string, len(pairs))
	for _, pair := range pairs {
		name, value, ok := operator.CutPair(pair)
		if !ok {
			return nil, Usagef("for example --config retention.ms=7d", "config %q is not name=value", pair)
		}
		value, err := operator.ConfigValue(name, value)
		if err != nil {
			// Not a usage error: scripts know exit code 1 for a value that the broker refuses.
			return nil, Failf(noLimitHint(name), "%w", err)
		}
		configs[name] = &value
	}
	return configs, nil
}

func noLimitHint(config string) string {
	if strings.HasPrefix(config, "retention.") {
		return config + "=-1 means no limit"
	}
	return ""
}

// TellRetention says how the limits among the configs were understood, because they delete records.
func TellRetention(std *Streams, configs map[string]*string) {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if effect := operator.RetentionEffect(name, *configs[name]); effect != "" {
			fmt.Fprintln(std.Err, effect)
		}
	}
}

// ConfigValues are the configs of a topic.
type ConfigValues struct {
	All map[string]string // also the broker's defaults
	Own map[string]string // set on the topic itself
}

// TopicConfigs reads the configs of a topic.
func TopicConfigs(ctx context.Context, cluster *operator.Cluster, topic string) (ConfigValues, error) {
	configs, err := cluster.Configs(ctx, topic)
	values := ConfigValues{All: map[string]string{}, Own: map[string]string{}}
	for _, config := range configs {
		if values.All[config.Name] = config.Value; config.Own {
			values.Own[config.Name] = config.Value
		}
	}
	return values, err
}

// HasPolicy reports whether cleanup.policy names a policy.
func (c ConfigValues) HasPolicy(policy string) bool {
	return strings.Contains(c.All["cleanup.policy"], policy)
}

// Limit returns retention.ms or retention.bytes, or -1 if the topic deletes nothing because of it.
func (c ConfigValues) Limit(config string) int64 {
	n, err := strconv.ParseInt(c.All[config], 10, 64)
	if err != nil || !c.HasPolicy("delete") {
		return -1
	}
	return n
}

// Retention returns the age at which the topic deletes records, or 0 if it does not.
func (c ConfigValues) Retention() time.Duration { return operator.Retention(c.Limit("retention.ms")) }
