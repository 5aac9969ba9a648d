package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/human"
)

// CutPair splits name=value. If a space stands before the sign, as in "type = invoice", the spaces
// on both sides of it are layout. Otherwise the value is taken as it is.
func CutPair(pair string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(pair, "=")
	if strings.TrimRight(name, " \t") != name {
		value = strings.TrimLeft(value, " \t")
	}
	name = strings.TrimSpace(name)
	return name, value, ok && name != ""
}

// ParseConfigs turns name=value pairs into the map that kadm wants.
func ParseConfigs(pairs []string) (map[string]*string, error) {
	configs := make(map[string]*string, len(pairs))
	for _, pair := range pairs {
		name, value, ok := CutPair(pair)
		if !ok {
			return nil, exit.Usagef("for example --config retention.ms=7d", "config %q is not name=value", pair)
		}
		value, err := plainNumber(name, value)
		if err != nil {
			// Not a usage error: scripts know exit code 1 for a value that the broker refuses.
			return nil, exit.Failf(noLimitHint(name), "config %s: %w", name, err)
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

// plainNumber writes 7d for a config in milliseconds, and 1GiB for one in bytes, as the number that
// brokers take. Other configs are left to the broker, whose error names the valid values.
func plainNumber(config, value string) (string, error) {
	read := human.Size
	switch {
	case value == "":
		return value, nil
	case strings.HasSuffix(config, ".ms"):
		read = human.Millis
	case !strings.HasSuffix(config, ".bytes"):
		return value, nil
	}
	n, err := read(value)
	return strconv.FormatInt(n, 10), err
}

// TellRetention says how the limits among the configs were understood, because they delete records.
func TellRetention(std *stdio.Streams, configs map[string]*string) {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		switch n, err := strconv.ParseInt(*configs[name], 10, 64); {
		case err != nil || n < 0:
		case name == "retention.ms" && millisOfRetention(n) > 0:
			fmt.Fprintf(std.Err, "records are deleted after %s\n", human.Words(millisOfRetention(n)))
		case name == "retention.bytes":
			fmt.Fprintf(std.Err, "the oldest records are deleted when a partition exceeds %s\n", show.ByteSize(n))
		}
	}
}

// millisOfRetention converts retention.ms. The result is 0 for no limit, and for a limit of centuries.
func millisOfRetention(millis int64) time.Duration {
	if millis < 0 || millis > (200*365*human.Day).Milliseconds() {
		return 0
	}
	return time.Duration(max(millis, 1)) * time.Millisecond
}

// ConfigValues are the configs of a topic.
type ConfigValues struct {
	All map[string]string // also the broker's defaults
	Own map[string]string // set on the topic itself
}

func TopicConfigs(ctx context.Context, admin *kadm.Client, topic string) (ConfigValues, error) {
	described, err := admin.DescribeTopicConfigs(ctx, topic)
	var found kadm.ResourceConfig
	if err == nil {
		found, err = described.On(topic, func(c *kadm.ResourceConfig) error { return WithMessage(c.Err, c.ErrMessage) })
	}
	if err != nil {
		return ConfigValues{}, fmt.Errorf("describe configs of %s: %w", topic, err)
	}
	return newConfigValues(found), nil
}

func newConfigValues(resource kadm.ResourceConfig) ConfigValues {
	values := ConfigValues{All: map[string]string{}, Own: map[string]string{}}
	for _, config := range resource.Configs {
		values.All[config.Key] = config.MaybeValue()
		if config.Source == kmsg.ConfigSourceDynamicTopicConfig {
			values.Own[config.Key] = config.MaybeValue()
		}
	}
	return values
}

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
func (c ConfigValues) Retention() time.Duration { return millisOfRetention(c.Limit("retention.ms")) }

// AlterConfigs sets the configs that have a value, and returns the others to their defaults.
func AlterConfigs(ctx context.Context, admin *kadm.Client, topic string, configs map[string]*string) error {
	var changes []kadm.AlterConfig
	for name, value := range configs {
		change := kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: value}
		if value == nil {
			change.Op = kadm.DeleteConfig
		}
		changes = append(changes, change)
	}
	responses, err := admin.AlterTopicConfigs(ctx, changes, topic)
	if err == nil {
		_, err = responses.On(topic, func(r *kadm.AlterConfigsResponse) error { return WithMessage(r.Err, r.ErrMessage) })
	}
	if err != nil {
		return fmt.Errorf("alter configs of %s: %w", topic, err)
	}
	return nil
}
