package routing

import (
	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
)

// Alteration returns the value that somebody has set in the config of a setting, if it is stored.
func (q *Queue) Alteration(s *queueing.Setting) (_ string, ok bool) {
	return amqp.Lookup[string](q.Altered, s.Config)
}

// WithAlteration returns the queue with a value for the config of a setting.
func (q *Queue) WithAlteration(s *queueing.Setting, value string) *Queue {
	return edited(q, func(q *Queue) { q.Altered = q.Altered.With(s.Config, queueing.Canonical(value)).Sorted() })
}

// WithoutAlteration returns the queue with a setting that follows its argument and policies again.
func (q *Queue) WithoutAlteration(s *queueing.Setting) *Queue {
	return edited(q, func(q *Queue) { q.Altered = q.Altered.Without(s.Config) })
}

// IsAlteredIn says whether the configs of the queue's topic or group have an alteration that the queue
// does not store. Stored metadata may have such.
func (t Topology) IsAlteredIn(configs map[string]string, q *Queue, s *queueing.Setting) bool {
	return s.ValueIn(configs) != t.ConfigValue(q, s)
}

// Origin returns the value that holds for a setting, by the configs of the queue's topic or group.
func (t Topology) Origin(configs map[string]string, q *Queue, s *queueing.Setting) queueing.SettingOrigin {
	o := queueing.SettingOrigin{Sourced: t.Effective(q, s), Unaltered: t.Effective(q.WithoutAlteration(s), s).Value}
	have := s.ValueIn(configs)
	onMessages := s.Form == queueing.TTL && (o.ByPolicy() && Lower(o.Value, have) || q.HasImportedTTL(configs))
	if t.IsAlteredIn(configs, q, s) && !onMessages {
		o.Sourced = queueing.Sourced{Value: have, Source: queueing.FromAlter}
	}
	return o
}

// HasImportedTTL says whether the retention.ms in a topic's configs comes from the queue's policy.
// Stored metadata may have an imported time to live in that form, together with retention.bytes.
func (q *Queue) HasImportedTTL(configs map[string]string) bool {
	_, declared := q.Arguments.Get(ArgMessageTTL)
	_, altered := q.Alteration(ttlSetting)
	given, governed := configValue(ttlSetting, q.Policy)
	return governed && !declared && !altered && configs["retention.bytes"] == queueing.Unlimited &&
		!Lower(ttlSetting.ValueIn(configs), given)
}
