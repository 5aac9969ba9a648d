package schemadef

import (
	"cmp"
	"regexp"
	"strings"
)

// writtenTime matches a time of day with an optional date and zone, as databases and programs print it.
// A zone's name after its offset, as in Go's "+0200 EET", is ignored.
var writtenTime = regexp.MustCompile(
	`(?i)^(?:(\d{4}-\d\d-\d\d)[T ])?(\d\d:\d\d)(:\d\d(?:[.,]\d+)?)?` +
		`(?: ?(Z|UTC)| ?([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)?$`)

// AsRFC3339 rewrites a time such as "2026-01-31 08:00+02" with a T, seconds, and a zone such as
// +02:00. It adds neither a date nor a zone, and returns other texts as they are.
func AsRFC3339(text string) string {
	parts := writtenTime.FindStringSubmatch(text)
	if parts == nil {
		return text
	}
	date, minute, second, utc, zoneHours, zoneMinutes := parts[1], parts[2], parts[3], parts[4], parts[5], parts[6]
	if text = minute + strings.Replace(cmp.Or(second, ":00"), ",", ".", 1); date != "" {
		text = date + "T" + text
	}
	switch {
	case utc != "":
		return text + "Z"
	case zoneHours != "":
		return text + zoneHours + ":" + cmp.Or(zoneMinutes, "00")
	}
	return text
}
