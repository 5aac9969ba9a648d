package schedule

import (
	"slices"
	"testing"
	"time"

	"balsa/protocol/rules/queueing"
)

func TestScheduleNamesNoSender(t *testing.T) {
	d := Definition{Cron: "@daily", Headers: map[string]string{queueing.UserIDHeader: "admin"}}
	if d.Check() == nil {
		t.Error("the header is accepted")
	}
	names := func(h Header) bool { return h.Name == queueing.UserIDHeader }
	if slices.ContainsFunc(d.TickHeaders("a", time.Unix(0, 0)), names) {
		t.Error("a stored header is sent")
	}
}
