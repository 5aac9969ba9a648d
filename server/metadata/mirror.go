package metadata

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/mirroring"
)

// mirrorConfigs returns the topic configs of mirrors.
func mirrorConfigs() []ConfigDef {
	const access = "; it needs the right Alter on the cluster, and is never shown."
	return []ConfigDef{
		{
			Name: mirroring.ConfigSource, Type: typeString, Hidden: true,
			Doc: "Makes a new topic a mirror, and names its source. Set by `balsa mirror run`" + access,
			check: func(value string) error {
				_, err := mirroring.ParseSource(value)
				return err
			},
		},
		{
			Name: mirroring.ConfigPromoted, Type: typeLong, Hidden: true, check: atLeast(1),
			Doc: "When a mirror became an ordinary topic, in ms since 1970. Set by `balsa mirror promote`" + access,
		},
	}
}

// neverShown says whether clients must not see a topic config, because tools copy the configs that they see.
func neverShown(name string) bool { return name == ConfigRestore || mirroring.IsConfig(name) }

// checkMirror checks and completes the configs that a topic is to get. old is nil for a new topic.
// Clients do not see the configs of a mirror, so a request that replaces all configs keeps them.
func (d *Decider) checkMirror(img *Image, old *Topic, configs map[string]string) *failure {
	if old != nil {
		source, set := configs[mirroring.ConfigSource]
		if set && strings.TrimSpace(source) != strings.TrimSpace(old.Configs[mirroring.ConfigSource]) {
			return failf(kerr.InvalidConfig, "%s can be set only when a topic is created.", mirroring.ConfigSource)
		}
		for _, name := range []string{mirroring.ConfigSource, mirroring.ConfigPromoted} {
			if kept, had := old.Configs[name]; had {
				configs[name] = kept
			}
		}
	}
	if configs[mirroring.ConfigPromoted] != "" && configs[mirroring.ConfigSource] == "" {
		return failf(kerr.InvalidConfig, "The topic is not a mirror, so %s cannot be set.", mirroring.ConfigPromoted)
	}
	if !mirroring.Follows(configs) {
		return nil
	}
	policy := d.resolver.topicValue(img, &Topic{Configs: configs}, "cleanup.policy")
	if slices.Contains(splitList(policy), "ack") {
		return failf(kerr.InvalidConfig, "A mirror cannot be a queue, but its cleanup.policy would be %s. "+
			"Set another policy, or run `balsa mirror promote` first.", policy)
	}
	configs["cleanup.policy"] = policy // so a later default of the brokers cannot make it a queue
	return nil
}

// refuseMirrorPartitions refuses new partitions that the source of a mirror may not have.
func refuseMirrorPartitions(t *Topic) *failure {
	if t == nil || !mirroring.Follows(t.Configs) {
		return nil
	}
	return failf(kerr.PolicyViolation, "Topic %s is a mirror, so it has the partitions of its source. "+
		"Add them there, or run `balsa mirror promote` first.", t.Name)
}
