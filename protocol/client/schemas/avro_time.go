package schemas

import (
	"strings"
	"time"

	"github.com/twmb/avro/atype"

	"balsa/protocol/rules/schemadef"
)

const (
	clockLayout = "15:04:05.999999999"
	secondsADay = 24 * 60 * 60
)

// avroTime is a logical type for dates or times. Without a layout the type is none of those.
type avroTime struct {
	layout    string
	perSecond int64 // 0: the unit is a day
}

func (t *avroType) time() (a avroTime) {
	switch t.LogicalType {
	case atype.Date:
		return avroTime{layout: time.DateOnly}
	case atype.TimeMillis, atype.TimeMicros:
		a.layout = clockLayout
	case atype.TimestampMillis, atype.TimestampMicros, atype.TimestampNanos:
		a.layout = time.RFC3339Nano
	case atype.LocalTimestampMillis, atype.LocalTimestampMicros, atype.LocalTimestampNanos:
		a.layout = time.DateOnly + "T" + clockLayout
	}
	switch {
	case strings.HasSuffix(t.LogicalType, "millis"):
		a.perSecond = 1e3
	case strings.HasSuffix(t.LogicalType, "micros"):
		a.perSecond = 1e6
	default:
		a.perSecond = 1e9
	}
	return a
}

func (a avroTime) at(n int64) time.Time {
	if a.perSecond == 0 {
		return time.Unix(n*secondsADay, 0).UTC()
	}
	return time.Unix(n/a.perSecond, n%a.perSecond*(1e9/a.perSecond)).UTC()
}

// format returns the text of a number. It fails if parse would not return the same number.
func (a avroTime) format(n int64) (string, bool) {
	if a.layout == "" {
		return "", false
	}
	text := a.at(n).Format(a.layout)
	back, ok := a.parse(text)
	return text, ok && back == n
}

// parse returns the number of a text. It fails if the type cannot hold the time exactly.
func (a avroTime) parse(text string) (int64, bool) {
	at, err := time.Parse(a.layout, text)
	if err != nil {
		at, err = time.Parse(a.layout, schemadef.AsRFC3339(text))
	}
	if err != nil || a.layout == "" {
		return 0, false
	}
	if a.layout == clockLayout {
		at = at.AddDate(1970, 0, 0)
	}
	n := at.Unix() / secondsADay
	if a.perSecond > 0 {
		n = at.Unix()*a.perSecond + int64(at.Nanosecond())/(1e9/a.perSecond)
	}
	return n, a.at(n).Equal(at)
}
