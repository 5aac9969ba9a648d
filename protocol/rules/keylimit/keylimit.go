// Package keylimit has the limits of a share group for the messages of one key: how people and
// configs write them, and how a broker reports the keys that they hold back.
package keylimit

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"balsa/internal/human"
)

// The configs of a group.
const (
	ConfigFair     = "share.fair"
	ConfigInFlight = "share.key.max.in.flight"
	ConfigRate     = "share.key.rate"
	// For follows ConfigInFlight or ConfigRate in the name of an override. The key comes last.
	For = ".for."
)

// None is the text of a limit that does not limit.
const None = "none"

// The largest limits.
const (
	MaxCount  = 1_000_000
	MaxPeriod = 31 * human.Day
	// MaxExceptions bounds the overrides of one group.
	MaxExceptions = 10_000
	// MaxExceptionKey is the length of the longest key in an override, in bytes.
	MaxExceptionKey = 1024
)

// Unlimited is the number of messages in flight for None.
const Unlimited = -1

// Rate allows Count deliveries in any period of the length Per. The zero value allows all.
type Rate struct {
	Count int
	Per   time.Duration
}

// Limit is the limit of one key.
type Limit struct {
	InFlight int // 0: the key is paused; Unlimited
	Rate     Rate
}

// Limits are the limits of a group. They do not change after Read.
type Limits struct {
	Default    Limit
	Exceptions map[string]Limit // by key
}

// ParseInFlight reads a number of messages, or None.
func ParseInFlight(text string) (int, error) {
	if isNone(text) {
		return Unlimited, nil
	}
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || n < 0 || n > MaxCount {
		return 0, fmt.Errorf("%.40q is no limit of messages in flight: want a number from 0 to %d, or %s", text, MaxCount, None)
	}
	return n, nil
}

// FormatInFlight returns a text that ParseInFlight reads.
func FormatInFlight(n int) string {
	if n == Unlimited {
		return None
	}
	return strconv.Itoa(n)
}

// ParseRate reads a rate such as 100/1m or 5/s, or None.
func ParseRate(text string) (Rate, error) {
	if isNone(text) {
		return Rate{}, nil
	}
	count, period, found := strings.Cut(text, "/")
	if !found {
		return Rate{}, fmt.Errorf("%.40q is no rate: want a number of messages and a time, such as 100/1m, or %s", text, None)
	}
	n, err := strconv.Atoi(strings.TrimSpace(count))
	if err != nil || n < 1 || n > MaxCount {
		return Rate{}, fmt.Errorf("rate %.40q: want a number from 1 to %d before the slash", text, MaxCount)
	}
	if period = strings.TrimSpace(period); period != "" && !strings.ContainsAny(period[:1], "0123456789.-") {
		period = "1" + period
	}
	per, err := human.Duration(period)
	if err != nil || per < time.Millisecond || per > MaxPeriod {
		return Rate{}, fmt.Errorf("rate %.40q: want a time from 1ms to %s after the slash", text, human.Words(MaxPeriod))
	}
	return Rate{n, per}, nil
}

func isNone(text string) bool { return strings.EqualFold(strings.TrimSpace(text), None) }

// String returns a text that ParseRate reads.
func (r Rate) String() string {
	if r == (Rate{}) {
		return None
	}
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"d", human.Day}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}} {
		if r.Per%unit.length == 0 {
			return fmt.Sprintf("%d/%d%s", r.Count, r.Per/unit.length, unit.name)
		}
	}
	return fmt.Sprintf("%d/%dms", r.Count, r.Per.Milliseconds())
}

// Read returns the limits in the configs of a group, or nil if they set none. An override for one
// of the two limits leaves the key the group's other one. Invalid values count as not set: brokers
// refuse to store them.
func Read(configs map[string]string) *Limits {
	limits := &Limits{Default: with(Limit{InFlight: Unlimited}, configs, "")}
	for name := range configs {
		if key, ok := KeyOf(name); ok {
			if limits.Exceptions == nil {
				limits.Exceptions = map[string]Limit{}
			}
			limits.Exceptions[key] = with(limits.Default, configs, For+key)
		}
	}
	if limits.Default == (Limit{InFlight: Unlimited}) && limits.Exceptions == nil {
		return nil
	}
	return limits
}

// with returns a limit with the values of the configs whose names have a suffix.
func with(limit Limit, configs map[string]string, suffix string) Limit {
	if n, err := ParseInFlight(configs[ConfigInFlight+suffix]); err == nil {
		limit.InFlight = n
	}
	if rate, err := ParseRate(configs[ConfigRate+suffix]); err == nil {
		limit.Rate = rate
	}
	return limit
}

// KeyOf returns the key that a config is an override for.
func KeyOf(config string) (key string, ok bool) {
	if key, ok = strings.CutPrefix(config, ConfigInFlight+For); ok {
		return key, true
	}
	return strings.CutPrefix(config, ConfigRate+For)
}
