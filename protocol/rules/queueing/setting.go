package queueing

import (
	"slices"
	"strconv"
	"strings"
)

// Listing says when DescribeConfigs lists a topic config that only balsa has. The row then defines that
// config, with Default, Doc and the bounds.
type Listing uint8

// The listings.
const (
	DefinedElsewhere Listing = iota // in a table of package metadata
	Always
	IfSet
)

// Setting is a row of Settings. A name that the setting lacks is empty.
type Setting struct {
	Flag string // of `balsa queue create` and `alter`
	Help string // for people; it fits beside the flag

	Config  string
	OfGroup bool // Config belongs to a group, not to the topic
	Listing Listing
	Default string
	Doc     string

	Argument string     // of AMQP's queue.declare
	ByPolicy bool       // a policy can set it: see PolicyKey
	Types    QueueTypes // that know the argument in RabbitMQ
	Wins     Winner

	Form        Form
	Least, Most int64    // of a number; a config of the form Limit also takes -1
	Choices     []string // of a Choice, or the values of a Toggle for off and on
}

// QueueTypes is a set of RabbitMQ's types of queues.
type QueueTypes uint8

// The types of queues.
const (
	Classic QueueTypes = 1 << iota
	Quorum
	Stream
)

// Winner says which value holds if both an argument and a policy have one. The rules are RabbitMQ's.
type Winner uint8

// The winners.
const (
	LowerWins Winner = iota
	ArgumentWins
	PolicyWins
	PolicyWinsInQuorum // in other types the argument wins
)

// Form is the kind of a setting's values.
type Form uint8

// The forms.
const (
	Number     Form = iota
	Limit           // a number; -1 or no value is unlimited
	Millis          // a duration in ms
	TTL             // Millis that hold only if cleanup.policy has delete; -1 is unlimited
	Age             // Millis whose argument is a text such as 7D; -1 is unlimited
	Deliveries      // a number whose argument counts only the repeated deliveries
	Ranks           // a number; 0 is off
	Segment         // a size whose argument is moved into the bounds
	Choice
	Toggle
	Name
	PerKey
	Rate
	Filter // its Config is a prefix, which the queue's name follows
)

// PolicyKey returns the name of the setting in a policy, if it can have one.
func (s *Setting) PolicyKey() string { return strings.TrimPrefix(s.Argument, "x-") }

// IsFor says whether a stream, or else a queue, has the setting. A classic queue also follows the
// arguments of quorum queues, and the other way round.
func (s *Setting) IsFor(stream bool) bool {
	if stream {
		return s.Types&Stream != 0
	}
	return s.Types != Stream
}

// The configs that make up a time to live.
const (
	configCleanup   = "cleanup.policy"
	configRetention = "retention.ms"
)

// Unlimited is the value of a config that turns a limit or a time to live off.
const Unlimited = "-1"

// Canonical returns the shortest spelling of a config's value.
func Canonical(value string) string {
	value = strings.TrimSpace(value)
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}
	return value
}

// ValueIn returns the setting's value in the configs of a topic or group, or "" if it is not set.
func (s *Setting) ValueIn(configs map[string]string) string {
	if s.Form == TTL && !strings.Contains(configs[configCleanup], "delete") {
		return Unlimited
	}
	return Canonical(configs[s.Config])
}

// Store changes configs so that ValueIn returns a value.
func (s *Setting) Store(configs map[string]string, value string) {
	if s.ValueIn(configs) == value {
		return
	}
	if configs[s.Config] = value; value == "" {
		delete(configs, s.Config)
	}
	if s.ValueIn(configs) != value {
		configs[configCleanup] += ",delete"
	}
}

// SettingOf returns the setting with a flag, or nil.
func SettingOf(flag string) *Setting {
	if i := slices.IndexFunc(Settings, func(s *Setting) bool { return s.Flag == flag && flag != "" }); i >= 0 {
		return Settings[i]
	}
	return nil
}

// The sources of a value. They are part of the JSON of `balsa queue describe`.
const (
	FromDefault        = "default"
	FromArgument       = "argument"
	FromPolicy         = "policy"
	FromOperatorPolicy = "operator policy"
	FromAlter          = "altered"
)

// Sourced is the value of a setting, with its source.
type Sourced struct {
	Value  string `json:"value"` // as in the config; empty: the config's default
	Source string `json:"source"`
	Policy string `json:"policy,omitempty"` // the name of that source, unless an import has left none
}

// ByPolicy says whether the source is a policy of either kind.
func (v Sourced) ByPolicy() bool { return v.Source == FromPolicy || v.Source == FromOperatorPolicy }

// SettingOrigin describes a setting of a queue that AMQP has declared. tagged.Origins has them by config.
type SettingOrigin struct {
	Sourced

	Unaltered string `json:"unaltered"` // the value that holds without an alteration
}
