package routing

import (
	"strconv"

	"balsa/protocol/rules/queueing"
)

// Discards says whether the change from t to after can make an existing queue discard messages that it
// has. It can do so only if the queue has more than spared messages.
func (t Topology) Discards(after Topology, topic string) (spared int64, ok bool) {
	old, q := t.Queue(topic), after.Queue(topic)
	if old == nil || q == nil {
		return 0, false
	}
	if q.Expires() > 0 && (old.Expires() == 0 || q.Expires() < old.Expires()) {
		return 0, true
	}
	overflow := queueing.SettingOf("overflow")
	dropsHead := func(t Topology, q *Queue) bool {
		mode := t.Effective(q, overflow).Value
		return mode == "" || mode == queueing.DropHead
	}
	for _, s := range q.Settings() {
		limit, was := after.Effective(q, s).Value, t.Effective(old, s).Value
		if s.Form == queueing.Limit && !dropsHead(t, old) {
			was = "" // the queue may be longer
		}
		if ceiling := after.ceiling(q, s).Value; !Lower(limit, was) {
			limit, was = ceiling, t.ceiling(old, s).Value // an alteration that is not stored may be higher
		}
		switch {
		case !Lower(limit, was), s.Form == queueing.Limit && !dropsHead(after, q):
		case s.Config == queueing.ConfigMaxMessages:
			spared, _ = strconv.ParseInt(limit, 10, 64)
			ok = true
		case s.Form == queueing.Limit, s.Form == queueing.Age, s.Form == queueing.Deliveries:
			return 0, true
		}
	}
	return spared, ok
}
