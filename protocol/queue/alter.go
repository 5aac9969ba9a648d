package queue

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// ErrConflict means that a config does not have the value that Settings.IfTopic asks for.
var ErrConflict = errors.New("somebody else has changed the configs meanwhile")

// alteration sets configs of a topic or group. An empty value stands for the default.
type alteration struct {
	kind     kmsg.ConfigResourceType
	name     string
	configs  map[string]string
	expected map[string]string // see tagged.Expected
}

func ofTopic(name string, configs map[string]string) alteration {
	return alteration{kind: kmsg.ConfigResourceTypeTopic, name: name, configs: configs}
}

func ofGroup(name string, configs map[string]string) alteration {
	return alteration{kind: kmsg.ConfigResourceTypeGroupConfig, name: name, configs: configs}
}

// alterTogether makes all alterations or none. The controller commits a request as one entry, but
// judges each resource by itself. So a first request only validates.
func (q *Queues) alterTogether(ctx context.Context, all ...alteration) error {
	if all = withConfigs(all); len(all) > 1 {
		if err := q.alter(ctx, true, all...); err != nil {
			return err
		}
	}
	return q.alter(ctx, false, all...)
}

func withConfigs(all []alteration) []alteration {
	return slices.DeleteFunc(slices.Clone(all), func(a alteration) bool { return len(a.configs) == 0 })
}

// alter sends alterations in one request, and returns the first refusal.
func (q *Queues) alter(ctx context.Context, validateOnly bool, all ...alteration) error {
	if len(all) == 0 {
		return nil
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	for _, a := range all {
		req.Resources = append(req.Resources, a.resource())
	}
	resp, err := request[*kmsg.IncrementalAlterConfigsResponse](ctx, q.client, req)
	if err != nil {
		return all[0].failed(err)
	}
	for _, answer := range resp.Resources {
		if err := kafkaerr.FromCode(answer.ErrorCode, answer.ErrorMessage); err != nil {
			named := func(a alteration) bool { return a.kind == answer.ResourceType && a.name == answer.ResourceName }
			return all[max(slices.IndexFunc(all, named), 0)].refused(err)
		}
	}
	return nil
}

func (a alteration) resource() kmsg.IncrementalAlterConfigsRequestResource {
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = a.kind, a.name
	for _, name := range slices.Sorted(maps.Keys(a.configs)) {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Op = name, kmsg.IncrementalAlterConfigOpDelete
		if value := a.configs[name]; value != "" {
			config.Op, config.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		resource.Configs = append(resource.Configs, config)
	}
	if len(a.expected) > 0 {
		value, _ := json.Marshal(a.expected, jsonform.Stable) // strings cannot fail
		resource.UnknownTags.Set(tagged.Expected, value)
	}
	return resource
}

func (a alteration) failed(err error) error {
	if a.kind == kmsg.ConfigResourceTypeTopic {
		return fmt.Errorf("set configs of queue %s: %w", a.name, err)
	}
	return fmt.Errorf("set configs of group %s: %w", a.name, err)
}

// refused returns the error for a broker's answer.
func (a alteration) refused(err error) error {
	switch {
	case errors.Is(err, kerr.InvalidUpdateVersion):
		return a.failed(ErrConflict)
	case a.kind == kmsg.ConfigResourceTypeTopic:
		return a.failed(err)
	}
	for _, name := range slices.Sorted(maps.Keys(a.configs)) {
		if kafkaerr.NamesConfig(err, name) {
			return &ConfigError{a.name, name, err}
		}
	}
	return &ConfigError{Group: a.name, Err: err}
}

// setGroupConfigs sets configs of a group; an empty value returns one to its default.
func (q *Queues) setGroupConfigs(ctx context.Context, group string, configs map[string]string, validate bool) error {
	return q.alter(ctx, validate, ofGroup(group, configs))
}
