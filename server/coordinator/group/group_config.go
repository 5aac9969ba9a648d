package group

import (
	"strconv"
	"time"
)

// sessionTimeout returns the session timeout of a group: consumer.session.timeout.ms,
// share.session.timeout.ms or streams.session.timeout.ms. otherwise is the broker's value, for
// groups without their own.
func (l *Leader) sessionTimeout(group, groupType string, otherwise time.Duration) time.Duration {
	return l.groupMillis(group, groupType+".session.timeout.ms", otherwise)
}

// heartbeatInterval returns the heartbeat interval of a group: consumer.heartbeat.interval.ms,
// share.heartbeat.interval.ms or streams.heartbeat.interval.ms. interval and session are the
// broker's values, for groups without their own. An interval that would let every session expire is
// shortened.
func (l *Leader) heartbeatInterval(group, groupType string, interval, session time.Duration) time.Duration {
	interval = l.groupMillis(group, groupType+".heartbeat.interval.ms", interval)
	if session = l.sessionTimeout(group, groupType, session); interval >= session {
		return session / 3
	}
	return interval
}

// groupMillis returns a config of a group that is a time in milliseconds, or otherwise if it is not
// set.
func (l *Leader) groupMillis(group, name string, otherwise time.Duration) time.Duration {
	if ms, ok := l.groupNumber(group, name); ok && ms > 0 {
		return millis(ms)
	}
	return otherwise
}

// groupNumber returns a config of a group that is a number; ok is false if it is not set.
func (l *Leader) groupNumber(group, name string) (n int32, ok bool) {
	value, ok := l.env.GroupConfig(group, name)
	if !ok {
		return 0, false
	}
	parsed, err := strconv.ParseInt(value, 10, 32)
	return int32(parsed), err == nil && parsed >= 0 // values were validated when they were set
}
