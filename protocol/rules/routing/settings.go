package routing

import (
	"cmp"
	"slices"
	"strconv"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
)

// A declared queue keeps the sources of its settings apart: Arguments, Policy and Altered. The configs
// of its topic and group are the result of Effective, which the controller writes
// (docs/internals/adr/0046-settings.md).

const (
	// quorumRedeliveries is the default of ArgDeliveryLimit in a quorum queue.
	quorumRedeliveries = 20
	// noDeliveryLimit is a share.delivery.count.limit that stands for none.
	noDeliveryLimit = 1_000_000
)

// settingsWhere returns the settings with an argument that meet a condition.
func settingsWhere(wanted func(*queueing.Setting) bool) []*queueing.Setting {
	return slices.DeleteFunc(slices.Clone(queueing.Settings), func(s *queueing.Setting) bool {
		return s.Argument == "" || !wanted(s)
	})
}

var (
	queueSettings  = settingsWhere(func(s *queueing.Setting) bool { return s.Config != "" && s.IsFor(false) })
	streamSettings = settingsWhere(func(s *queueing.Setting) bool { return s.Config != "" && s.IsFor(true) })
	ttlSetting     = queueing.SettingOf("ttl")
)

// Settings returns the queue's settings that have both an argument and a config. They are read-only.
func (q *Queue) Settings() []*queueing.Setting {
	if q.IsStream() {
		return streamSettings
	}
	return queueSettings
}

// Effective returns the value of one of q.Settings. An alteration overrides the argument and the
// policy, and nothing exceeds an operator policy.
func (t Topology) Effective(q *Queue, s *queueing.Setting) queueing.Sourced {
	v, ceiling := q.declared(s), t.ceiling(q, s)
	if v.Source == queueing.FromPolicy && v.Value == ceiling.Value {
		v = ceiling
	}
	altered, ok := amqp.Lookup[string](q.Altered, s.Config)
	switch {
	case !ok:
		return v
	case s.Form == queueing.Choice && v == ceiling, s.Form != queueing.Choice && Lower(ceiling.Value, altered):
		return ceiling
	}
	return queueing.Sourced{Value: altered, Source: queueing.FromAlter}
}

// SourceOf returns the source of a setting that has an argument but no config, without its value.
func (t Topology) SourceOf(q *Queue, argument string) queueing.Sourced {
	v := t.Effective(q, settingsWhere(func(s *queueing.Setting) bool { return s.Argument == argument })[0])
	v.Value = ""
	return v
}

// declared returns the value that the argument and the policies give a setting.
func (q *Queue) declared(s *queueing.Setting) queueing.Sourced {
	own, declared := configValue(s, q.Arguments)
	given, governed := configValue(s, q.Policy)
	policyWins := s.Wins == queueing.PolicyWins || s.Wins == queueing.PolicyWinsInQuorum && q.Quorum() ||
		s.Wins == queueing.LowerWins && Lower(given, own)
	v := queueing.Sourced{Source: queueing.FromDefault}
	switch {
	case governed && (policyWins || !declared):
		return queueing.Sourced{Value: given, Source: queueing.FromPolicy, Policy: q.Applied.Policy}
	case declared:
		return queueing.Sourced{Value: own, Source: queueing.FromArgument}
	case s.Form == queueing.Deliveries && q.Quorum():
		v.Value = strconv.Itoa(quorumRedeliveries + 1)
	case s.Form == queueing.Deliveries:
		v.Value = strconv.Itoa(noDeliveryLimit)
	case s.Form == queueing.TTL:
		v.Value = queueing.Unlimited
	case q.IsStream(): // the defaults of topics would delete its messages
		v.Value = s.Default
	}
	return v
}

// ceiling returns the value of a setting in the queue's operator policy. Its Value is empty if there is none.
func (t Topology) ceiling(q *Queue, s *queueing.Setting) queueing.Sourced {
	v := queueing.Sourced{Source: queueing.FromOperatorPolicy, Policy: q.Applied.OperatorPolicy}
	if v.Policy == "" {
		return v
	}
	if p := t.Policy(q.Name.Sibling(v.Policy), true); p != nil {
		v.Value, _ = configValue(s, p.arguments(q.kind()))
	}
	return v
}

// Lower compares two values of a limit. One that is empty or negative is unlimited.
func Lower(value, than string) bool {
	a, err := strconv.ParseInt(value, 10, 64)
	b, unlimited := strconv.ParseInt(than, 10, 64)
	return err == nil && a >= 0 && (unlimited != nil || b < 0 || a < b)
}

// configValue returns the argument of a setting in the form of its config.
func configValue(s *queueing.Setting, arguments amqp.Table) (_ string, ok bool) {
	n, ok := arguments.Int(s.Argument)
	switch text, isText := amqp.Lookup[string](arguments, s.Argument); {
	case s.Form == queueing.Choice, s.Form == queueing.Name:
		return text, isText
	case s.Form == queueing.Age:
		age, valid := ParseAge(text)
		n, ok = age.Milliseconds(), valid
	case s.Form == queueing.Deliveries && n < 0:
		n = noDeliveryLimit
	case s.Form == queueing.Deliveries:
		n = min(n, noDeliveryLimit-1) + 1
	case s.Form == queueing.Ranks:
		ok = n > 0
	case s.Form == queueing.Segment:
		n = min(max(n, s.Least), s.Most)
	}
	if !ok {
		return "", false
	}
	return strconv.FormatInt(n, 10), true
}

// ArgumentValue returns the value of a setting's config in the form of its argument. ok is false if
// the setting is off.
func ArgumentValue(s *queueing.Setting, value string) (_ any, ok bool) {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case s.Form == queueing.Choice:
		return cmp.Or(value, s.Default), true
	case s.Form == queueing.Age:
		return strconv.FormatInt((n+999)/1000, 10) + "s", err == nil && n >= 0
	case s.Form == queueing.Deliveries:
		return n - 1, err == nil && n < noDeliveryLimit
	}
	return n, err == nil && n >= 0
}

// ConfigValue returns the value that the config of a setting must have. That is the effective one,
// except that a policy's time to live goes on each message: see MessageTTL.
func (t Topology) ConfigValue(q *Queue, s *queueing.Setting) string {
	if s.Form == queueing.TTL {
		q = edited(q, func(q *Queue) { q.Policy, q.Applied = nil, Applied{} })
	}
	return t.Effective(q, s).Value
}

// MessageTTL returns the time to live, in ms, that a policy gives each message that enters a topic
// now. It is negative if there is none. As retention.ms, it would also change the time of the
// messages that wait.
func (t Topology) MessageTTL(topic string) int64 {
	if q := t.Queue(topic); q != nil && len(q.Policy) > 0 && !q.IsStream() {
		if v := t.Effective(q, ttlSetting); v.ByPolicy() {
			ms, _ := strconv.ParseInt(v.Value, 10, 64)
			return ms
		}
	}
	return -1
}

// Configs returns the configs that make a new topic and its share group behave as declared.
func (q *Queue) Configs() (topic, group map[string]string) {
	topic = map[string]string{"cleanup.policy": "delete"}
	if !q.IsStream() {
		topic, group = queueing.ImpliedConfigs(q.Name.Topic())
		topic["cleanup.policy"], group["share.auto.offset.reset"] = "ack", "earliest"
		if _, expires := q.Arguments.Int(ArgMessageTTL); expires {
			topic["retention.bytes"] = queueing.Unlimited // a broker's default must not delete messages
		}
	}
	topic["max.message.bytes"] = strconv.Itoa(maxRecordBytes)
	for _, s := range q.Settings() {
		configs := topic
		if s.OfGroup {
			configs = group
		}
		s.Store(configs, Topology{}.ConfigValue(q, s))
	}
	return topic, group
}

// argumentsInEffect returns those arguments that a queue of another front end follows already. config
// returns a config of its topic or group.
func (q *Queue) argumentsInEffect(config func(name string) string) (found amqp.Table) {
	for _, s := range q.Settings() {
		have := s.ValueIn(map[string]string{s.Config: config(s.Config), "cleanup.policy": config("cleanup.policy")})
		if value, ok := q.Arguments.Get(s.Argument); ok && have == cmp.Or(q.declared(s).Value, s.Default) {
			found = found.With(s.Argument, value)
		}
	}
	return found
}
