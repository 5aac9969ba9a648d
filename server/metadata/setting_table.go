package metadata

import (
	"math"
	"slices"
	"strings"
	"time"

	"balsa/protocol/acl"
	"balsa/server/config"
)

// Settings are values of cluster settings. A cluster setting is a setting of the nodes that the metadata
// remembers, and that holds for all nodes (ADR 53). The key is Kafka's name of the broker config, or
// balsa's name of the setting if Kafka has none.
type Settings map[string]string

// The keys that this package reads itself.
const (
	configAllowEveryone   = "allow.everyone.if.no.acl.found"
	configAutoCreate      = "auto.create.topics.enable"
	configCleanupPolicy   = "log.cleanup.policy"
	configDeleteTopics    = "delete.topic.enable"
	configNumPartitions   = "num.partitions"
	configOffsetRetention = "offsets.retention.minutes"
	configReplication     = "default.replication.factor"
	configSuperUsers      = "super.users"
	configTransactionalID = "transactional.id.expiration.ms"

	settingBackupRetention = "backup-retention"
	settingDeleteDelay     = "archive-delete-delay"
)

// The keys of the protections that this package reads. Package protection has all of them.
const (
	SettingSecure    = "secure"
	SettingAuthorize = "authorize"
	SettingLogin     = "login"
	SettingBackup    = "backup"
)

// setting describes a cluster setting.
type setting struct {
	name string // in the configuration; empty for an entry of topic-defaults
	// safer reports whether a keeps more or opens less than b. It is nil if no value does.
	safer func(a, b string) bool
}

// clusterSettings has the cluster settings by their keys, except the protections.
var clusterSettings = func() map[string]setting {
	all := map[string]setting{
		"log.retention.ms":            {"log-retention-ms", larger},
		"log.retention.bytes":         {"log-retention-bytes", larger},
		"log.flush.interval.messages": {"log-flush-interval-messages", smaller},
		"log.flush.interval.ms":       {"log-flush-interval-ms", smaller},
		"log.segment.bytes":           {"log-segment-bytes", nil},
		"log.roll.ms":                 {"log-roll-ms", nil},
		"message.max.bytes":           {"message-max-bytes", nil},
		"min.insync.replicas":         {"min-insync-replicas", larger},

		configCleanupPolicy:                 {"", fewerPolicies},
		"log.cleaner.delete.retention.ms":   {"", larger},
		"log.cleaner.max.compaction.lag.ms": {"", larger},
		"log.cleaner.min.compaction.lag.ms": {"", larger},
		"log.segment.delete.delay.ms":       {"", larger},

		configProducerIDExpiry: {"producer-id-expiration", larger},
		configOffsetRetention:  {"offsets-retention", larger},
		configTransactionalID:  {"transactional-id-expiration", larger},
		settingBackupRetention: {settingBackupRetention, larger},
		settingDeleteDelay:     {settingDeleteDelay, larger},

		configAutoCreate:    {"auto-create-topics", isOff},
		configDeleteTopics:  {"delete-topics", isOff},
		configNumPartitions: {"num-partitions", nil},
		configReplication:   {"default-replication-factor", nil},

		// Neither value is safer: true lets users in, and false can make groups lose messages.
		configAllowEveryone: {"allow-everyone-if-no-acl-found", nil},
		configSuperUsers:    {"super-users", nil},
	}
	for _, d := range topicConfigs.sorted {
		if _, listed := all[d.Broker]; !listed && TakesTopicDefault(d.Broker) {
			all[d.Broker] = setting{}
		}
	}
	return all
}()

// larger compares amounts, of which a negative one has no limit.
func larger(a, b string) bool {
	amount := func(value string) int64 {
		if n := mustNumber("of the cluster", value); n >= 0 {
			return n
		}
		return math.MaxInt64
	}
	return amount(a) > amount(b)
}

func smaller(a, b string) bool { return larger(b, a) }

func isOff(a, b string) bool { return !isTrue(a) && isTrue(b) }

// fewerPolicies compares cleanup policies. Without ack a queue would deliver by other rules, so that one
// cannot be left out.
func fewerPolicies(a, b string) bool {
	few, many := splitList(a), splitList(b)
	return len(few) < len(many) && slices.Contains(few, "ack") == slices.Contains(many, "ack") &&
		!slices.ContainsFunc(few, func(policy string) bool { return !slices.Contains(many, policy) })
}

// safest returns the value that is at least as safe as all others. ok is false if there is none.
func (s setting) safest(values []string) (value string, ok bool) {
	i := slices.IndexFunc(values, func(v string) bool {
		return !slices.ContainsFunc(values, func(other string) bool {
			return other != v && (s.safer == nil || !s.safer(v, other))
		})
	})
	if i < 0 {
		return "", false
	}
	return values[i], true
}

// IsClusterSetting reports whether the setting with this name in the configuration is in Declared.
func IsClusterSetting(name string) bool {
	for _, s := range clusterSettings {
		if s.name == name {
			return true
		}
	}
	return name == "topic-defaults"
}

// IsDefault reports whether a cluster setting has the value that it has if nobody sets it.
func IsDefault(key, value string) bool {
	return value == settingDefault[key] || key == configSuperUsers && value == firstSuperUser
}

// Declared returns the cluster settings that a node's configuration sets, except the protections.
func Declared(c *config.Config) Settings {
	values, declared := settingValues(c), Settings{}
	for key, s := range clusterSettings {
		if s.name != "" && c.Sets(s.name) {
			declared[key] = values[key]
		}
	}
	for _, entry := range c.TopicDefaults {
		if key, _ := cutTopicDefault(entry); values[key] != "" || key == configCleanupPolicy {
			declared[key] = values[key]
		}
	}
	// A secure node fills in its first user.
	if c.Secure && declared[configSuperUsers] == firstSuperUser && !slices.Contains(c.Explicit, "super-users") {
		delete(declared, configSuperUsers)
	}
	return declared
}

// firstSuperUser is the super user of a secure cluster that names none.
var firstSuperUser = acl.User("admin").String()

// settingValues returns the values of a configuration by the keys of Settings and of the static broker configs.
func settingValues(c *config.Config) map[string]string {
	values := staticDefaults(c)
	for _, s := range staticConfigs() {
		values[s.name] = s.value(c)
	}
	values[configReplication] = number(c.Replication) // 0: by the size of the cluster
	values[configOffsetRetention] = number(int64((c.OffsetsRetention + time.Minute - 1) / time.Minute))
	values[configSuperUsers] = joinUsers(slices.Clone(c.SuperUsers))
	values[settingBackupRetention] = millis(c.BackupRetention)
	values[settingDeleteDelay] = millis(c.ArchiveDeleteDelay)
	return values
}

// settingDefault has the value of each cluster setting in a cluster that has never set it.
var settingDefault = func() Settings {
	defaults, values := Settings{}, settingValues(new(config.Default()))
	for key := range clusterSettings {
		value, ok := values[key]
		if !ok {
			value = brokerConfigs.byName[key].Default
		}
		defaults[key] = value
	}
	return defaults
}()

// joinUsers sorts users, so that equal sets have equal texts.
func joinUsers(users []string) string {
	slices.Sort(users)
	return strings.Join(slices.Compact(users), ";")
}

func splitUsers(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ';' })
}
