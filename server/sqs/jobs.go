package sqs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// SQS has no fields for per-key limits, priorities and long delays. Clients reach them by
// attributes that have the names of balsa's configs and headers.

// ownConfig is a config that is a queue attribute, too.
type ownConfig struct {
	ofTopic bool // otherwise it is one of the group
	initial string
	// canonical checks a value, and returns its usual spelling.
	canonical func(value string) (string, error)
}

// ownConfigOf returns the config for the name of a queue attribute.
func ownConfigOf(name string) (config ownConfig, ok bool) {
	if key, isOverride := keylimit.KeyOf(name); isOverride && key != "" {
		config, ok = ownConfigOf(strings.TrimSuffix(name, keylimit.For+key))
		config.initial = "" // an override that is not set has no value
		return config, ok
	}
	switch name {
	case keylimit.ConfigFair:
		return ownConfig{initial: "false", canonical: choice("true", "false")}, true
	case keylimit.ConfigInFlight:
		return ownConfig{initial: keylimit.None, canonical: func(value string) (string, error) {
			n, err := keylimit.ParseInFlight(value)
			return keylimit.FormatInFlight(n), err
		}}, true
	case keylimit.ConfigRate:
		return ownConfig{initial: keylimit.None, canonical: func(value string) (string, error) {
			rate, err := keylimit.ParseRate(value)
			return rate.String(), err
		}}, true
	case queue.ConfigDeduplication:
		return ownConfig{ofTopic: true, initial: "none", canonical: choice("none", queue.DeduplicateID, queue.DeduplicateContent)}, true
	case queue.ConfigUntil:
		return ownConfig{ofTopic: true, initial: "window", canonical: choice("window", "done")}, true
	}
	return config, false
}

func choice(values ...string) func(string) (string, error) {
	return func(value string) (string, error) {
		if lower := strings.ToLower(strings.TrimSpace(value)); slices.Contains(values, lower) {
			return lower, nil
		}
		return "", fmt.Errorf("%.100q: must be %s", value, strings.Join(values, " or "))
	}
}

// in returns the configs that this one belongs to.
func (o ownConfig) in(s queue.Settings) map[string]string {
	if o.ofTopic {
		return s.Topic
	}
	return s.Group
}

// setOwn sets an attribute that is a config. An empty value removes it.
func (c *change) setOwn(name, value string, config ownConfig) *wire.Error {
	if c.fifo && name == queue.ConfigDeduplication {
		return wire.InvalidAttributeName.With("A FIFO queue has %s in place of %s.", attrContentBased, name)
	}
	if value != "" {
		var err error
		if value, err = config.canonical(value); err != nil {
			return wire.InvalidAttributeValue.With("%.200s: %v", name, err)
		}
	}
	config.in(c.Settings)[name] = value
	return nil
}

// effective returns the value of a config in a form that can be compared. Brokers leave out some
// configs that are not set, and other tools may spell a value differently.
func effective(name, value string) string {
	config, ok := ownConfigOf(name)
	if !ok {
		return value
	}
	if canonical, err := config.canonical(value); err == nil {
		return canonical
	}
	return cmp.Or(value, config.initial)
}

// addOwn adds the attributes that are configs, if the client names them. All does not include them,
// because some SDKs have a fixed list of names.
func addOwn(attributes map[string]string, s queue.Settings, names []string) {
	for _, name := range names {
		if config, ok := ownConfigOf(name); ok && config.in(s) != nil {
			if value := effective(name, config.in(s)[name]); value != "" {
				attributes[name] = value
			}
		}
	}
}

// Message attributes that hold a message back. ReceiveMessage does not return them.
const (
	delayAttribute     = queueing.DelayHeader
	deliverAtAttribute = queueing.DeliverAtHeader // ms since 1970
)

// isTiming says whether an attribute sets a delay or a time to live.
func isTiming(attribute string) bool {
	return attribute == delayAttribute || attribute == deliverAtAttribute || attribute == queueing.TTLHeader
}

// checkJobAttributes checks the attributes that ask for a delay, a priority or a time to live. delayed
// says whether one of them is a delay.
func (t *topic) checkJobAttributes(m *outgoing, now time.Time) (delayed bool, _ *wire.Error) {
	invalid := wire.InvalidParameterValue
	var headers []kgo.RecordHeader
	for _, name := range []string{delayAttribute, deliverAtAttribute, priority.Header, queueing.TTLHeader} {
		a, ok := m.MessageAttributes[name]
		delays := name == delayAttribute || name == deliverAtAttribute
		switch {
		case !ok:
			continue
		case t.fifo && name != queueing.TTLHeader:
			return false, invalid.With("Message attribute %s is not for FIFO queues: they keep the order.", name)
		case delays && (delayed || m.DelaySeconds != nil && *m.DelaySeconds != 0):
			return false, invalid.With("A message can have only one of DelaySeconds, %s and %s.",
				delayAttribute, deliverAtAttribute)
		case delays && strings.HasPrefix(strings.TrimSpace(a.StringValue), "-"): // as for DelaySeconds
			return false, invalid.With("Message attribute %s cannot be negative: "+
				"want a whole number of milliseconds, not %.40q.", name, a.StringValue)
		}
		delayed = delayed || delays
		headers = append(headers, kgo.RecordHeader{Key: name, Value: []byte(a.StringValue)})
	}
	if err := queueing.CheckTyped(now, headers...); err != nil {
		return false, invalid.With("A message attribute is invalid: %v.", err)
	}
	return delayed, nil
}
