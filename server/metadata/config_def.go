package metadata

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/human"
	"balsa/internal/jsonform"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/filter"
)

// ConfigDef describes one config.
type ConfigDef struct {
	Name    string
	Type    kmsg.ConfigType
	Default string
	Doc     string
	// Broker is the broker config with the default of this topic or group config. It is empty if
	// there is none, and for broker configs.
	Broker string
	// Dynamic means that a broker config can be changed while the broker runs.
	Dynamic bool
	// Unset is the config that is in effect while this broker config is not set. Then clients see
	// null as this config's value. Default is the default of Unset, converted to the unit of this
	// config.
	Unset string
	// Prefix makes this a family: all names that begin with it are configs with this definition.
	// They are shown only if they are set. Name stands for all of them in the documentation.
	Prefix string
	// Hidden configs are shown only if they are set.
	Hidden bool
	// check returns an error for a value that has the right Type and is still wrong; nil if there
	// is no further condition.
	check func(value string) error
	// bound is the limit for which the configs of a family count.
	bound bounds.Kind
}

// maxConfigValueLen is the longest config value in bytes, as in Kafka.
const maxConfigValueLen = 1<<15 - 1

// Validate returns an error for clients if value is invalid.
func (d *ConfigDef) Validate(value string) error {
	if len(value) > maxConfigValueLen {
		return fmt.Errorf("The value of configuration %s is longer than %d bytes", d.Name, maxConfigValueLen) //nolint:staticcheck // shown to clients
	}
	value = strings.TrimSpace(value)
	err := wellFormed(d.Type, value)
	if err == nil && d.check != nil {
		err = d.check(value)
	}
	if err == nil {
		return nil
	}
	if part := (*partError)(nil); errors.As(err, &part) {
		value = part.part
	}
	return fmt.Errorf("Invalid value %s for configuration %s: %w", value, d.Name, err) //nolint:staticcheck // shown to clients as Kafka words it
}

// partError is the error for a part of a value.
type partError struct {
	part string
	err  error
}

func (e *partError) Error() string { return e.err.Error() }
func (e *partError) Unwrap() error { return e.err }

func wellFormed(t kmsg.ConfigType, value string) error {
	switch t {
	case kmsg.ConfigTypeBoolean:
		if !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false") {
			return fmt.Errorf("Expected value to be either true or false") //nolint:staticcheck // shown to clients as Kafka words it
		}
	case kmsg.ConfigTypeShort:
		return parsesAs(t, value, 16)
	case kmsg.ConfigTypeInt:
		return parsesAs(t, value, 32)
	case kmsg.ConfigTypeLong:
		return parsesAs(t, value, 64)
	case kmsg.ConfigTypeDouble:
		if f, err := strconv.ParseFloat(value, 64); err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
			return notANumber(t)
		}
	default: // any text is a string or a list
	}
	return nil
}

func parsesAs(t kmsg.ConfigType, value string, bits int) error {
	if _, err := strconv.ParseInt(value, 10, bits); err != nil {
		return notANumber(t)
	}
	return nil
}

func notANumber(t kmsg.ConfigType) error {
	return fmt.Errorf("Not a number of type %s", t) //nolint:staticcheck // shown to clients as Kafka words it
}

// atLeast and between return checks for whole numbers.
func atLeast(least int64) func(string) error { return between(least, math.MaxInt64) }

func between(least, most int64) func(string) error {
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 64)
		switch {
		case err != nil:
			return err
		case n < least:
			return fmt.Errorf("Value must be at least %d", least) //nolint:staticcheck // shown to clients as Kafka words it
		case n > most:
			return fmt.Errorf("Value must be no more than %d", most) //nolint:staticcheck // as above
		}
		return nil
	}
}

// betweenOr returns a check that accepts one number besides a range.
func betweenOr(least, most, also int64) func(string) error {
	check := between(least, most)
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 64)
		if err == nil && n != also && check(value) != nil {
			return fmt.Errorf("Value must be between %d and %d or equal to %d", least, most, also) //nolint:staticcheck // shown to clients as Kafka words it
		}
		return err
	}
}

func betweenFloats(least, most float64) func(string) error {
	return func(value string) error {
		f, err := strconv.ParseFloat(value, 64)
		switch {
		case err != nil:
			return err
		case f < least:
			return fmt.Errorf("Value must be at least %v", least) //nolint:staticcheck // shown to clients as Kafka words it
		case f > most:
			return fmt.Errorf("Value must be no more than %v", most) //nolint:staticcheck // as above
		}
		return nil
	}
}

func oneOf(allowed ...string) func(string) error {
	return func(value string) error {
		if !slices.Contains(allowed, value) {
			return fmt.Errorf("String must be one of: %s", strings.Join(allowed, ", "))
		}
		return nil
	}
}

func listOf(allowed ...string) func(string) error {
	check := oneOf(allowed...)
	return func(value string) error {
		for _, item := range splitList(value) {
			if err := check(item); err != nil {
				return &partError{item, err}
			}
		}
		return nil
	}
}

// throttledReplicas returns a check for the named config, as Kafka's ThrottledReplicaListValidator.
// It accepts * or a list of partition:broker.
func throttledReplicas(name string) func(string) error {
	return func(value string) error {
		if value == "*" {
			return nil
		}
		items := splitList(value)
		for _, item := range items {
			partition, broker, ok := strings.Cut(item, ":")
			if !ok || parsesAs(typeInt, partition, 32) != nil || parsesAs(typeInt, broker, 32) != nil {
				return &partError{"[" + strings.Join(items, ", ") + "]", fmt.Errorf( //nolint:staticcheck // shown to clients as Kafka words it
					"%s must be the literal '*' or a list of replicas in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],...", name)}
			}
		}
		return nil
	}
}

// isoDuration matches the ISO 8601 durations that Java's Duration.parse accepts, except those with
// a sign.
var isoDuration = regexp.MustCompile(`^P(?:\d+D)?(?:T(?:\d+H)?(?:\d+M)?(?:\d+(?:\.\d{1,9})?S)?)?$`)

// shareOffsetReset accepts latest, earliest and by_duration:<ISO 8601 duration> (KIP-932,
// KIP-1106).
func shareOffsetReset(value string) error {
	if value == "latest" || value == "earliest" {
		return nil
	}
	d, ok := strings.CutPrefix(value, "by_duration:")
	if ok && isoDuration.MatchString(d) && !strings.HasSuffix(d, "T") && d != "P" {
		return nil
	}
	return fmt.Errorf("it must be latest, earliest, or by_duration:<duration>, such as by_duration:PT1H")
}

// deadLetterTopic accepts an empty value or a valid topic name. The topic need not exist.
func deadLetterTopic(value string) error {
	if value == "" {
		return nil
	}
	return ValidateTopicName(value)
}

// filterPolicy accepts what package filter accepts.
func filterPolicy(value string) error {
	_, err := filter.Parse(value)
	return err
}

// jsonObject accepts an empty value or a JSON object.
func jsonObject(value string) error {
	var object map[string]jsontext.Value
	if value != "" && (json.Unmarshal([]byte(value), &object, jsonform.Lenient) != nil || object == nil) {
		return fmt.Errorf("it must be a JSON object")
	}
	return nil
}

// splitList splits a LIST value at commas and trims the items. An empty value has no items.
func splitList(value string) []string {
	if strings.TrimSpace(value) == "" {
		return nil
	}
	items := strings.Split(value, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// configTable is a set of definitions.
type configTable struct {
	sorted []*ConfigDef
	byName map[string]*ConfigDef
}

func newConfigTable(defs []ConfigDef) *configTable {
	t := &configTable{byName: make(map[string]*ConfigDef, len(defs))}
	for i := range defs {
		t.sorted = append(t.sorted, &defs[i])
		t.byName[defs[i].Name] = &defs[i]
	}
	slices.SortFunc(t.sorted, func(a, b *ConfigDef) int { return strings.Compare(a.Name, b.Name) })
	return t
}

// find returns the definition of a config, or nil if the name is unknown. A config of a family gets a
// copy of the definition with its own name.
func (t *configTable) find(name string) *ConfigDef {
	if d := t.byName[name]; d != nil && d.Prefix == "" {
		return d
	}
	for _, d := range t.sorted {
		if d.Prefix != "" && len(name) > len(d.Prefix) && strings.HasPrefix(name, d.Prefix) {
			member := *d
			member.Name = name
			return &member
		}
	}
	return nil
}

// unknown returns the error for an unknown config name. It suggests the most similar known name.
func (t *configTable) unknown(what, name string) error {
	nearest, best := "", len(name)/2+1 // a name that differs in more than half of its letters is no suggestion
	for _, d := range t.sorted {
		n := editDistance(name, d.Name)
		if d.Prefix == name+"." { // the name lacks its last part
			n = 0
		}
		if n < best {
			nearest, best = d.Name, n
		}
	}
	if nearest == "" {
		return fmt.Errorf("Unknown %s config name: %s", what, name) //nolint:staticcheck // shown to clients as Kafka words it
	}
	return fmt.Errorf("Unknown %s config name: %s (did you mean %s?)", what, name, nearest) //nolint:staticcheck // as above
}

// maxSuggestLen bounds the work that a long name causes.
const maxSuggestLen = 64

// editDistance returns the Levenshtein distance of a and b, or the larger length if one of them is
// too long.
func editDistance(a, b string) int {
	if len(a) > maxSuggestLen || len(b) > maxSuggestLen {
		return max(len(a), len(b))
	}
	return human.EditDistance(a, b)
}
