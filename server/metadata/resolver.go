package metadata

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/config"
)

// Resolver finds the effective configs of one broker. It is immutable.
type Resolver struct {
	node   raft.NodeID
	static map[string]string // by Kafka's names: the static broker configs that differ from their defaults
	// declared has this node's cluster settings.
	declared       Settings
	initialBrokers int
	// tiersAll makes topics tiered unless they say otherwise: see config.Archive.ArchiveAfter.
	tiersAll bool
}

// NewResolver returns the resolver of the broker with the configuration c.
func NewResolver(c *config.Config) *Resolver {
	r := &Resolver{
		node: raft.NodeID(c.NodeID), static: map[string]string{}, declared: Declared(c), tiersAll: c.ArchiveAfter > 0,
		initialBrokers: len(c.Brokers()),
	}
	for name, value := range settingValues(c) {
		standard, shared := settingDefault[name]
		if !shared {
			standard = brokerConfigs.byName[name].Default
		}
		if value != standard {
			r.static[name] = value
		}
	}
	return r
}

// level is a value that a config has on one level, such as the topic or the broker. A value
// overrides those of lower levels.
type level struct {
	// name is the config's name on this level: retention.ms of a topic is log.retention.ms of a
	// broker. If it is empty, clients do not see the level among the synonyms.
	name   string
	value  string
	shown  string // the value for clients, if its unit is another one
	source kmsg.ConfigSource
}

// topicValue returns the effective value of a topic config. It runs for every topic when broker
// configs change, so it allocates nothing.
func (r *Resolver) topicValue(img *Image, t *Topic, name string) string {
	if v, ok := t.Configs[name]; ok {
		return v
	}
	d := topicConfigs.byName[name]
	if d.Broker != "" {
		if v, ok := r.topicDefault(img, d.Broker); ok {
			return v
		}
	}
	return d.Default
}

// topicLevels returns the values of a topic config on all levels, the effective one first. If t is
// nil, the topic's own level is left out.
func (r *Resolver) topicLevels(img *Image, t *Topic, d *ConfigDef) []level {
	var levels []level
	if t != nil && !neverShown(d.Name) {
		if v, ok := t.Configs[d.Name]; ok {
			levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceDynamicTopicConfig})
		} else if v, ok := offsetsTopicConfig(d.Name); ok && t.Internal() {
			levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceDynamicTopicConfig})
		}
	}
	if d.Name == configTiered && t != nil && r.isTieredByDefault(img, t) {
		levels = append(levels, level{value: "true", source: kmsg.ConfigSourceStaticBrokerConfig})
	}
	if d.Broker == "" {
		return append(levels, level{value: d.Default, source: kmsg.ConfigSourceDefaultConfig})
	}
	ofBroker := r.brokerLevels(img, brokerConfigs.byName[d.Broker])
	if v, ok := r.topicDefault(img, d.Broker); ok && v != ofBroker[0].value { // another broker's is safer
		levels = append(levels, level{value: v, source: kmsg.ConfigSourceDynamicBrokerConfig})
	}
	return append(levels, ofBroker...)
}

// brokerLevels returns the values of a config of this broker on all levels, the effective one
// first.
func (r *Resolver) brokerLevels(img *Image, d *ConfigDef) []level {
	var levels []level
	if v, ok := img.BrokerConfigs[r.node][d.Name]; ok {
		levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceDynamicBrokerConfig})
	}
	if v, ok := img.BrokerConfigs[raft.NoNode][d.Name]; ok {
		levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceDynamicDefaultBrokerConfig})
	}
	v, ok := r.staticValue(img, d.Name)
	if d.Name == configReplication && !ok {
		v = strconv.Itoa(r.DefaultReplicas(img, max(len(img.Brokers), r.initialBrokers)))
		ok = v != d.Default
	}
	if ok {
		levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceStaticBrokerConfig})
	}
	last := level{name: d.Name, value: d.Default, source: kmsg.ConfigSourceDefaultConfig}
	switch {
	case d.Unset != "" && len(levels) == 0:
		last.name = "" // as in Kafka, the default is no synonym then
	case d.Unset != "":
		last.name, last.shown = d.Unset, brokerConfigs.byName[d.Unset].Default
	}
	return append(levels, last)
}

// BrokerValue returns the effective value of a config of this broker. It panics if there is no
// config with that name.
func (r *Resolver) BrokerValue(img *Image, name string) string {
	d := brokerConfigs.byName[name]
	invariant.Check(d != nil, "no broker config is called %q", name)
	return r.brokerLevels(img, d)[0].value
}

// GroupValue returns the effective value of a group config. It panics if there is no config with
// that name.
func (r *Resolver) GroupValue(img *Image, group, name string) string {
	d := groupConfigs.byName[name]
	invariant.Check(d != nil, "no group config is called %q", name)
	return r.groupLevels(img, group, d)[0].value
}

// groupLevels returns the values of a group config on all levels, the effective one first.
func (r *Resolver) groupLevels(img *Image, group string, d *ConfigDef) []level {
	var levels []level
	if v, ok := img.GroupConfigs(group)[d.Name]; ok {
		levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceGroupConfig})
	}
	if d.Broker != "" {
		levels = append(levels, r.brokerLevels(img, brokerConfigs.byName[d.Broker])...)
		if t := img.Topic(group); d.Name == shareMaxLocks && t != nil && r.TopicConfig(img, t).CleanupAck {
			levels[len(levels)-1].value = strconv.Itoa(queueing.QueueMaxInFlight)
		}
		return levels
	}
	last := level{name: d.Name, value: d.Default, source: kmsg.ConfigSourceDefaultConfig}
	if t := img.Topic(group); d.Name == shareAutoOffsetReset && t != nil && r.TopicConfig(img, t).CleanupAck {
		last.value = "earliest" // a queue has the name of its group; see ShareConfig
	}
	return append(levels, last)
}

// metricsLevels returns the values of a config of a subscription to client metrics, the effective
// one first.
func metricsLevels(img *Image, subscription string, d *ConfigDef) []level {
	var levels []level
	if v, ok := img.ClientMetrics[subscription][d.Name]; ok {
		levels = append(levels, level{name: d.Name, value: v, source: kmsg.ConfigSourceClientMetricsConfig})
	}
	return append(levels, level{value: d.Default, source: kmsg.ConfigSourceDefaultConfig})
}

// unsetValue returns the value of a config without its dynamic levels.
func (r *Resolver) unsetValue(img *Image, d *ConfigDef) string {
	name := d.Name
	if d.Broker != "" {
		name = d.Broker
	}
	if v, ok := r.staticValue(img, name); ok {
		return v
	}
	return d.Default
}
