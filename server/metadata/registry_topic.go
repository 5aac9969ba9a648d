package metadata

import (
	"maps"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/registering"
	"balsa/protocol/tagged"
)

// This file protects the log of the schema registry. Its replicas can be moved like any others.

// registryTopicRequest returns the only form in which the registry's topic is created.
func (d *Decider) registryTopicRequest(
	img *Image, asked *kmsg.CreateTopicsRequestTopic,
) (*kmsg.CreateTopicsRequestTopic, *failure) {
	// A node of the last release does not send the tag.
	foreign := img.Remembers() && !protocol.HasTag(&asked.UnknownTags, tagged.ByRegistry)
	if foreign || len(asked.Configs) > 0 {
		return nil, failf(kerr.InvalidRequest,
			"Topic '%s' cannot be created: the name is reserved for the schema registry.", asked.Topic)
	}
	t := &kmsg.CreateTopicsRequestTopic{
		Topic: asked.Topic, NumPartitions: 1, ReplicationFactor: int16(min(CoordinatorReplicas,
			len(d.knownBrokers(img)))),
	}
	for name, value := range registering.Configs() {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	return t, nil
}

// checkRegistryConfigs allows only the throttles of a reassignment to change.
func checkRegistryConfigs(configs map[string]string) *failure {
	others := maps.Clone(configs)
	maps.DeleteFunc(others, func(name, _ string) bool { return isReplicaThrottle(name) })
	if !maps.Equal(others, registering.Configs()) {
		return failf(kerr.InvalidConfig, "The configs of %s cannot be changed: it has the schemas of the registry.",
			registering.Topic)
	}
	return checkTopicConfigs(configs)
}
