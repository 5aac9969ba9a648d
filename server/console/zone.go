package console

import (
	"regexp"
	"strconv"
	"time"
)

// zoneCookie is set by console.js. It has the browser's time zone and its present offset in
// minutes, such as Europe/Berlin:60. It needs no trust, because it changes only the times of its
// sender.
const zoneCookie = "balsa-zone"

var zoneSyntax = regexp.MustCompile(`^([\w+-]{1,32}(?:/[\w+-]{1,32}){0,2}):(-?\d{1,3})$`)

// now returns the present time in the person's zone. Pages write all times in that zone, and forms
// read them in it. Without JavaScript it is the node's zone.
func (v *visit) now() time.Time {
	now := v.config.Now()
	cookie, err := v.r.Cookie(zoneCookie)
	if err != nil {
		return now
	}
	parts := zoneSyntax.FindStringSubmatch(cookie.Value)
	if parts == nil {
		return now
	}
	if zone, err := time.LoadLocation(parts[1]); err == nil {
		return now.In(zone)
	}
	minutes, _ := strconv.Atoi(parts[2]) // the node has no database of zones, or an older one
	return now.In(time.FixedZone("", minutes*60))
}
