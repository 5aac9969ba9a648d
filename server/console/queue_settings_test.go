package console_test

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"balsa/protocol/queue"
)

// settings returns the settings of queue q and its last group.
func (b *browser) settings() map[string]string {
	b.Helper()
	setup, err := b.cluster.Queues.Setup(b.Context(), "q")
	if err != nil {
		b.Fatal(err)
	}
	values := map[string]string{}
	for _, s := range slices.Concat(setup.Settings, setup.Groups[len(setup.Groups)-1].Settings) {
		values[s.Name] = s.Value
	}
	return values
}

var confirmation = regexp.MustCompile(`name="confirmed" value="(\w+)"`)

func TestChangeEachSetting(t *testing.T) {
	b := start(t, nil)
	if _, err := b.cluster.Queues.Create(t.Context(), queue.Spec{Name: "q", Groups: []string{"a", "b"}}); err != nil {
		t.Fatal(err)
	}
	const target = "/queues/q/change?group=b"
	for _, c := range []struct {
		setting, typed, want string
		asks                 bool
	}{
		{"visibility", "5m", "5 minutes", false},
		{"max-deliveries", "9", "9", false},
		{"max-deliveries", "", "5", true},
		{"max-in-flight", "2000", "2000", false},
		{"max-in-flight", "", "120000", false},
		{"dead-letters", "graves", "graves", false},
		{"dead-letters", "none", "none", true},
		{"per-key", "3", "3", false},
		{"rate", "10/s", "10/1s", false},
		{"rate", "None", "none", false},
		{"ordered", "true", "true", false},
		{"ordered", "false", "false", true},
		{"filter", `{"a": ["b"]}`, `{"a":["b"]}`, true},
		{"filter", "", "{}", false},
		{"ttl", "7d", "7 days", true},
		{"ttl", "8 days", "8 days", false},
		{"ttl", "", "unlimited", false},
		{"delay", "1m", "1 minute", false},
		{"window", "1h", "1 hour", false},
		{"unique", "true", "true", false},
		{"deduplicate", "content", "content", false},
	} {
		before, form := b.settings()[c.setting], url.Values{c.setting: {c.typed}}
		if c.asks {
			asked := confirmation.FindStringSubmatch(b.send(request(http.MethodPost, target, form)).Body.String())
			if asked == nil || b.settings()[c.setting] != before {
				t.Fatalf("%s=%s does not ask first", c.setting, c.typed)
			}
			form.Set("confirmed", asked[1])
		}
		if b.post(target, form); b.settings()[c.setting] != c.want {
			t.Errorf("%s=%s gives %q, want %q", c.setting, c.typed, b.settings()[c.setting], c.want)
		}
	}
	if err := b.cluster.Queues.Exists(t.Context(), "graves"); err != nil {
		t.Error(err)
	}
	if page := b.get("/queues/q/settings?group=a"); !strings.Contains(page, "30 seconds") {
		t.Errorf("the other group has changed: %s", page)
	}
	for name, value := range map[string]string{
		"visibility": "soon", "delay": "13h", "dead-letters": "q", "filter": "{", "deduplicate": "none", "state": "old",
	} {
		w := b.send(request(http.MethodPost, target, url.Values{name: {value}, "fair": {"true"}}))
		if w.Code/100 != 4 || b.settings()["fair"] != "false" {
			t.Errorf("%s=%s: status %d, settings %v", name, value, w.Code, b.settings())
		}
	}
}

// The form can express neither a pause nor every text, so an edit must keep them.
func TestEditKeepsRestOfSchedule(t *testing.T) {
	b := start(t, nil)
	ctx, queues := t.Context(), b.cluster.Queues
	old := queue.Schedule{
		Name: "s", Queue: "q", Cron: "@daily", Key: "k", Value: "a\r\nb", Paused: true,
		Headers: map[string]string{"h": " two\nlines"},
	}
	if _, err := queues.Create(ctx, queue.Spec{Name: "q"}); err != nil || queues.SetSchedule(ctx, old) != nil {
		t.Fatal("cannot create the schedule", err)
	}
	b.post("/schedules/edit?queue=q&name=s",
		url.Values{"cron": {"@hourly"}, "value": {"a\r\nb"}, "headers": {"h:  two\r\nlines"}})
	now, err := queues.Schedule(ctx, "q", "s")
	if err != nil || !slices.Equal(now.Differences(&old), []string{"cron"}) {
		t.Errorf("%+v, %v", now, err)
	}
}
