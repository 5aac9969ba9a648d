package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/keylimit"
	"balsa/internal/priority"
	"balsa/internal/rules/queueing"
	"balsa/protocol/queue"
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

// configureNewGroup sets the configs for the group of a queue that is being created. As in SQS, a
// standard queue is fair. If brokers of an earlier release do not allow that, it does without.
func (c *call) configureNewGroup(ctx context.Context, name string, all change) error {
	if _, chosen := all.Group[keylimit.ConfigFair]; !chosen && !all.fifo {
		fair := maps.Clone(all.Group)
		fair[keylimit.ConfigFair] = "true"
		err := c.queues.Configure(ctx, name, queue.Settings{Group: fair})
		if code, _ := errors.AsType[*kerr.Error](err); !isOldBroker(err, code) {
			return err
		}
	}
	return c.queues.Configure(ctx, name, queue.Settings{Group: all.Group})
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

// checkTTL checks the attribute with a message's time to live.
func checkTTL(m *outgoing) *wire.Error {
	a, ok := m.MessageAttributes[queueing.TTLHeader]
	if !ok {
		return nil
	}
	if err := new(queueing.HeaderChecker).AddTyped(queueing.TTLHeader, a.StringValue); err != nil {
		return wire.InvalidParameterValue.With("A message attribute is invalid: %v.", err)
	}
	return nil
}

// checkPriority checks the attribute with a message's priority.
func (t *topic) checkPriority(m *outgoing) *wire.Error {
	a, ok := m.MessageAttributes[priority.Header]
	if !ok {
		return nil
	}
	if t.fifo {
		return wire.InvalidParameterValue.With("Message attribute %s is not for FIFO queues: they keep the order of a group.", priority.Header)
	}
	if new(queueing.HeaderChecker).AddTyped(priority.Header, a.StringValue) != nil || a.IsBinary() {
		return wire.InvalidParameterValue.With("Message attribute %s must be the String high, normal or low, not %.40q.", priority.Header, a.StringValue)
	}
	return nil
}

// ownDelay returns the delay that the attributes of a message ask for. ok is false if they do not.
func (t *topic) ownDelay(m *outgoing, now time.Time) (delay time.Duration, ok bool, refused *wire.Error) {
	name := delayAttribute
	_, relative := m.MessageAttributes[delayAttribute]
	_, absolute := m.MessageAttributes[deliverAtAttribute]
	if absolute {
		name = deliverAtAttribute
	}
	text, checker := m.MessageAttributes[name].StringValue, queueing.HeaderChecker{Now: now.UnixMilli()}
	err := checker.AddTyped(name, text)
	switch {
	case !relative && !absolute:
		return 0, false, nil
	case t.fifo:
		return 0, false, wire.InvalidParameterValue.With("Message attribute %s is not for FIFO queues: their messages have no delays of their own.", name)
	case relative && absolute, m.DelaySeconds != nil && *m.DelaySeconds != 0:
		return 0, false, wire.InvalidParameterValue.With("A message can have only one of DelaySeconds, %s and %s.", delayAttribute, deliverAtAttribute)
	case strings.HasPrefix(strings.TrimSpace(text), "-"): // as for DelaySeconds
		return 0, false, wire.InvalidParameterValue.With(
			"Message attribute %s cannot be negative: want a whole number of milliseconds, not %.40q.", name, text)
	case err != nil:
		return 0, false, wire.InvalidParameterValue.With("A message attribute is invalid: %v.", err)
	}
	return time.Duration(checker.Ahead()) * time.Millisecond, true, nil
}

// checkDelay refuses a message whose attributes ask for a delay that the brokers would not keep.
func (c *call) checkDelay(ctx context.Context, t *topic, m *outgoing) *wire.Error {
	delay, _, refused := t.ownDelay(m, c.now())
	if refused != nil || delay <= queue.MaxDelay {
		return refused
	}
	err := c.queues.CheckDelay(ctx, delay)
	if _, low := errors.AsType[*queue.LevelError](err); low || errors.Is(err, queue.ErrTooFar) {
		return wire.InvalidParameterValue.With("The delay of the message is too long: %v.", err)
	}
	if err != nil {
		return refusal(err)
	}
	return nil
}
