package operator

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/protocol/kafkaerr"
)

// Config is a config of a topic.
type Config struct {
	Name    string
	Value   string
	Default string // the value if the topic had none of its own
	Own     bool   // the topic has a value of its own
	Help    string
	Source  kmsg.ConfigSource
	Null    bool // the broker tells no value

	Relevance Relevance
	NoEffect  string // the reason why the config has no effect on this topic; empty: it may have one
}

// Configs returns all configs of a topic, the most relevant first.
func (c *Cluster) Configs(ctx context.Context, topic string) ([]Config, error) {
	req := describeConfigs([]string{topic})
	req.IncludeSynonyms, req.IncludeDocumentation = true, true
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, fmt.Errorf("describe configs of %s: %w", topic, err)
	}
	var configs []Config
	for _, r := range resp.Resources {
		if err := kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, fmt.Errorf("describe configs of %s: %w", topic, err)
		}
		for i := range r.Configs {
			configs = append(configs, configOf(&r.Configs[i]))
		}
	}
	rankConfigs(configs)
	return configs, nil
}

// describeConfigs returns a request for the named configs of topics, or for all their configs.
func describeConfigs(topics []string, names ...string) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names,
		})
	}
	return req
}

func configOf(c *kmsg.DescribeConfigsResponseResourceConfig) Config {
	found := Config{
		Name: c.Name, Value: text(c.Value), Own: c.Source == kmsg.ConfigSourceDynamicTopicConfig, Help: strings.TrimSpace(text(c.Documentation)),
		Source: c.Source, Null: c.Value == nil,
	}
	if !found.Own {
		found.Default = found.Value
		return found
	}
	for _, s := range c.ConfigSynonyms {
		if s.Source != kmsg.ConfigSourceDynamicTopicConfig {
			found.Default = text(s.Value)
			break
		}
	}
	return found
}

// AlterConfigs sets the configs of a topic that have a value. Configs with nil return to their
// defaults.
func (c *Cluster) AlterConfigs(ctx context.Context, topic string, configs map[string]*string) error {
	resp, err := alterConfigs(kmsg.ConfigResourceTypeTopic, topic, configs).RequestWith(ctx, c.Client)
	if err == nil {
		err = alterError(resp)
	}
	if err != nil {
		return fmt.Errorf("alter configs of %s: %w", topic, err)
	}
	return nil
}

// SetClusterConfig sets a broker config for all nodes.
func (c *Cluster) SetClusterConfig(ctx context.Context, name, value string) error {
	req := alterConfigs(kmsg.ConfigResourceTypeBroker, "", map[string]*string{name: &value})
	resp, err := req.RequestWith(ctx, c.Client)
	if err == nil {
		err = alterError(resp)
	}
	if err != nil {
		return fmt.Errorf("set %s: %w", name, err)
	}
	return nil
}

func alterConfigs(kind kmsg.ConfigResourceType, name string, configs map[string]*string) *kmsg.IncrementalAlterConfigsRequest {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, config := range slices.Sorted(maps.Keys(configs)) {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: config, Op: kmsg.IncrementalAlterConfigOpSet, Value: configs[config]}
		if change.Value == nil {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		resource.Configs = append(resource.Configs, change)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	return req
}

func alterError(resp *kmsg.IncrementalAlterConfigsResponse) error {
	for _, r := range resp.Resources {
		if err := kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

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

// ConfigValue writes 7d for a config in milliseconds, and 1GiB for one in bytes, as the number that
// brokers take. It also reads the words of ConfigWords, such as "no limit". It leaves other configs
// to the broker, whose error names the valid values.
func ConfigValue(config, typed string) (string, error) {
	for n, words := range specialValues(config) {
		if strings.EqualFold(typed, words) {
			return strconv.FormatInt(n, 10), nil
		}
	}
	read := human.Size
	switch {
	case typed == "":
		return typed, nil
	case strings.HasSuffix(config, ".ms"):
		read = human.Millis
	case !strings.HasSuffix(config, ".bytes"):
		return typed, nil
	}
	n, err := read(typed)
	if err != nil {
		return "", fmt.Errorf("config %s: %w", config, err)
	}
	return strconv.FormatInt(n, 10), nil
}

// Retention converts retention.ms. The result is 0 for no limit, and for a limit of centuries.
func Retention(millis int64) time.Duration {
	if millis < 0 || millis > (200*365*human.Day).Milliseconds() {
		return 0
	}
	return time.Duration(max(millis, 1)) * time.Millisecond
}

// RetentionEffect says which records a limit of retention deletes. It is empty for other configs,
// and for no limit.
func RetentionEffect(config, value string) string {
	switch n, err := strconv.ParseInt(value, 10, 64); {
	case err != nil || n < 0:
	case config == "retention.ms" && Retention(n) > 0:
		return "records are deleted after " + human.Words(Retention(n))
	case config == "retention.bytes":
		return "the oldest records are deleted when a partition exceeds " + human.Bytes(n)
	}
	return ""
}
