package console_test

import (
	"html"
	"net/http"
	"strings"
	"testing"
)

func TestSchedules(t *testing.T) {
	root, guest, _ := startGuarded(t)
	root.post("/new/queue", formOf(t, "name=jobs&partitions=1"))
	const good, named = "queue=jobs&cron=0+3+29+2+*&", "?queue=jobs&name=leap"
	root.post("/new/schedule", formOf(t, good+"name=leap&skip-overlap=on&priority=high&key=k&headers=from:+console&value="+markup))
	for _, test := range []struct {
		path, form string
		status     int
		shows      string
	}{
		{"/new/schedule", good + "name=leap", 409, "has a schedule leap already"},
		{"/new/schedule", good + "name=" + markup, 400, "no name for a schedule"},
		{"/new/schedule", good + "name=a&timezone=Berlin", 400, `time zone "Berlin" is unknown`},
		{"/new/schedule", good + "name=a&headers=" + markup, 400, "is no header"},
		{"/new/schedule", good + "name=a&headers=balsa.priority:high&priority=low", 400, "is there twice"},
		{"/new/schedule", "name=a&queue=jobs&cron=daily", 400, `cron line "daily"`},
		{"/new/schedule", "name=a&queue=job&cron=@daily", 404, "There is no topic job"},
		{"/schedules/pause?queue=jobs&name=" + markup, "", 404, "has no schedule"},
		{"/schedules/delete?name=leap", "", 404, "There is no topic"},
	} {
		w := root.send(request(http.MethodPost, test.path, formOf(t, test.form)))
		if page := w.Body.String(); w.Code != test.status || !strings.Contains(html.UnescapeString(page), test.shows) || strings.Contains(page, markup) {
			t.Errorf("%s %s: %d %s", test.path, test.form, w.Code, page)
		}
	}
	if w := guest.send(request(http.MethodPost, "/schedules/run"+named, nil)); w.Code != http.StatusForbidden || strings.Contains(guest.get("/schedules"), "leap") {
		t.Errorf("a guest runs or sees the schedule: %d", w.Code)
	}
	if page := root.get("/schedules/run" + named); !strings.Contains(page, html.EscapeString(markup)) {
		t.Errorf("the question does not show the message: %s", page)
	}
	if page := root.get(root.post("/schedules/run"+named, nil)); !strings.Contains(page, "The message of leap was sent") {
		t.Errorf("after a run: %s", page)
	}
	list := root.get(root.post("/new/schedule", formOf(t, "queue=jobs&name=quartz&cron=0+9+%3F+*+2")))
	if !strings.Contains(list, "skips overlap") || !strings.Contains(list, "weekday 2 means Tuesday") {
		t.Errorf("the list: %s", list)
	}
	page := root.get("/queues/jobs?open=0-0")
	for _, want := range []string{"balsa.priority</dt><dd>high", "from</dt><dd>console", "<dd>leap@20"} {
		if !strings.Contains(page, want) {
			t.Errorf("the message lacks %q: %s", want, page)
		}
	}
}
