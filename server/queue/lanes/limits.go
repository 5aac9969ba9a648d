package lanes

import (
	"maps"
	"math"

	"balsa/protocol/rules/keylimit"
	"balsa/server/queue/share"
)

// limits are keylimit.Limits by the hashes of keys.
type limits struct {
	usual     keylimit.Limit
	overrides map[uint64]keylimit.Limit
}

func (l *limits) of(key uint64) keylimit.Limit {
	if limit, ok := l.overrides[key]; ok {
		return limit
	}
	return l.usual
}

// SetLimits sets the limits of an index with Rules.Limited. They apply at once. Records that are in
// flight stay so, even if they exceed the new limits. It returns false if the index has these already.
func (x *Index) SetLimits(all *keylimit.Limits, now int64) (changed bool) {
	next := limits{usual: all.Default, overrides: make(map[uint64]keylimit.Limit, len(all.Exceptions))}
	for key, limit := range all.Exceptions {
		next.overrides[KeyHash([]byte(key))] = limit
	}
	if changed = next.usual != x.limits.usual || !maps.Equal(next.overrides, x.limits.overrides); changed {
		x.limits = next
		x.RefreshAll(now)
	}
	return changed
}

// ChargeShift returns how far to move a charge whose key has got a rate with a shorter period. Its time
// was rounded up by the longer one, and would hold the key back for many of the new periods.
func (x *Index) ChargeShift(c share.Charge, now int64) int64 {
	rate := x.limits.of(c.Key).Rate
	if period := rate.Per.Milliseconds(); rate.Count > 0 && period < c.Until-c.At {
		return min(share.ChargeTime(period, now)-c.At, 0)
	}
	return 0
}

// hold is why a lane is not open.
type hold uint8

const (
	notHeld hold = iota
	byOrder
	byInFlight
	byRate
)

// holdOf says why a lane cannot be open, and arranges that it is refreshed when that may have
// changed. first is the state of its first record.
func (x *Index) holdOf(l *lane, first share.Run, now int64) hold {
	if !x.rules.holdsKeys() {
		return notHeld
	}
	if x.keepsOrder(l.key) && x.inFlight[l.key] > 0 {
		return byOrder
	}
	if first.Until != 0 {
		x.watched.ReplaceOrInsert(watched{offset: l.first().First, key: l.key})
		return byOrder
	}
	_, held, until := x.room(l.key, now)
	if held == byRate && until != l.alarm {
		l.alarm = until
		x.alarms.push(alarm{until, l.key})
	}
	return held
}

// chargesPause is how long keys wait beyond the end of the oldest charge, at Bounds.Charges. Otherwise
// each charge that ends would wake them all.
const chargesPause = 1000

// room returns how many more records of a key its limits allow. If none, held says why, and until
// when the rate allows one.
func (x *Index) room(key uint64, now int64) (n int, held hold, until int64) {
	limit := x.limits.of(key)
	if n = math.MaxInt32; limit.InFlight != keylimit.Unlimited {
		if n = limit.InFlight - int(x.inFlight[key]); n <= 0 {
			return 0, byInFlight, 0
		}
	}
	if limit.Rate.Count == 0 {
		return n, notHeld, 0
	}
	left, until := x.leader.RateLeft(key, limit.Rate.Count, limit.Rate.Per.Milliseconds(), now)
	if left == 0 {
		return 0, byRate, until
	}
	if charges, first := x.leader.Charges(); charges >= x.bounds.Charges {
		return 0, byRate, max(first, now) + chargesPause
	}
	return min(n, left), notHeld, 0
}

func (x *Index) refreshKey(key uint64, now int64) {
	for i := range x.levels {
		if l := x.levels[i].lanes[key]; l != nil {
			x.refresh(&x.levels[i], l, now)
		}
	}
}

// alarm is the time at which the rate of a key allows a record again.
type alarm struct {
	at  int64
	key uint64
}

// NextAlarm returns when the caller should call Wake; 0: never.
func (x *Index) NextAlarm() int64 {
	if len(x.alarms.items) == 0 {
		return 0
	}
	return x.alarms.items[0].at
}

// Wake opens the lanes whose rates allow a record again.
func (x *Index) Wake(now int64) {
	for at := x.NextAlarm(); at != 0 && at <= now; at = x.NextAlarm() {
		key := x.alarms.remove(0).key
		for i := range x.levels {
			if l := x.levels[i].lanes[key]; l != nil && l.alarm == at {
				l.alarm = 0
			}
		}
		x.refreshKey(key, now)
	}
}
