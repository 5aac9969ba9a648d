package main

import (
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
)

// agreeOnSettings reads the settings of a queue and a schedule, before and after the console changes
// them.
func (d *frontEnds) agreeOnSettings() {
	d.Must("", "queue", "create", "tuned", "-p", "1", "--visibility", "90s", "--rate", "100/m")
	has := func(setting, want string) {
		d.Helper()
		asJSON := d.Must("", "queue", "describe", "tuned", "-o", "json")
		d.agree(setting, want, map[string][2]string{
			"queue describe": {d.Must("", "queue", "describe", "tuned"), `(?m)^` + setting + ` +(.+?)  `},
			"its JSON":       {asJSON, `"` + setting + `",\s+"value": "(.+)"`},
			"the console":    {d.page("/queues/tuned/settings", nil), `>` + setting + `</th><td>(.+?) ?<`},
		})
	}
	has("visibility", "1 minute 30 seconds")
	has("rate", "100/1m")
	has("ttl", "unlimited")
	d.page("/queues/tuned/change", url.Values{"visibility": {""}, "fair": {"true"}})
	has("visibility", "30 seconds")
	has("fair", "true")

	d.Must("", "schedule", "create", "rare", "--cron", "0 0 29 2 *", "--queue", "tuned", "old")
	d.page("/schedules/edit?queue=tuned&name=rare", url.Values{"cron": {"5 0 29 2 *"}, "value": {"new"}})
	text, page := d.Must("", "schedule", "describe", "rare"), d.page("/schedules/describe?queue=tuned&name=rare", nil)
	d.agree("the schedule", "5 0 29 2 * new", map[string][2]string{
		"schedule describe": {text, `(?m)^(?:cron|message) +(.+)`},
		"the console":       {page, `>(?:cron|message)</th><td>(.+?)<`},
	})
	d.agree("its last tick", "none yet", map[string][2]string{
		"schedule describe": {text, `last tick: (.+)`},
		"the console":       {page, `last tick.*?<td>(.+?)<`},
	})
}

// agreeOnMessages asks about a message in each state, and about a dead letter.
func (d *frontEnds) agreeOnMessages() {
	d.Must("", "queue", "create", "mixed", "-p", "1", "--visibility", "1h", "--max-deliveries", "1")
	d.Must("", "queue", "send", "mixed", "job-dead", "job-held", "job-due")
	d.Must("", "queue", "send", "mixed", "--delay", "30d", "--key", "ada", "--priority", "low", "job-later")
	d.Balsa("", "queue", "receive", "mixed", "--max", "1", "--exec", "echo no disk >&2; exit 3")
	d.Must("", "queue", "receive", "mixed")
	for flag, want := range map[string]string{
		"state=in-flight": "held", "state=waiting": "due", "state=delayed": "later",
		"key=ada": "later", "id=mixed/0@2": "due",
	} {
		d.agree(flag, want, map[string][2]string{
			"queue peek":  {d.Must("", "queue", "peek", "mixed", "--"+flag), `job-(\w+)`},
			"the console": {d.page("/queues/mixed?"+strings.Replace(flag, "key=", "id=", 1), nil), `job-(\w+)`},
		})
	}
	held, page := d.Must("", "queue", "peek", "mixed", "-n", "1", "-o", "json"), d.page("/queues/mixed?open=0-1", nil)
	d.agree("the holder", "balsa-cli at 127.0.0.1", map[string][2]string{
		"queue peek": {held, `"holder":"(.+?) \(`}, "the console": {page, `Holder</dt><dd[^>]*>(.+?)<`},
	})
	d.agree("deliveries and priority", "1 normal", map[string][2]string{
		"queue peek":  {held, `"(?:deliveries|priority)":"?(\w+)`},
		"the console": {page, `(?:Deliveries|Priority)</dt><dd>(\w+)`},
	})
	d.Must("", "queue", "receive", "mixed.dead", "--wait", "1m") // waits for the dead letter
	letters := d.Must("", "queue", "dead-letters", "mixed", "--errors", "--last-error", "disk")
	d.agree("the last error", "exit status 3: no disk", map[string][2]string{
		"queue dead-letters": {letters, `job-dead +(.+)`},
		"the list":           {d.page("/queues/mixed/dead?id=mixed/0@0", nil), `<em>(.+?)<`},
		"the open letter":    {d.page("/queues/mixed/dead?open=0-0", nil), `Last error</dt><dd class="bad">(.+?)<`},
	})
}

// Both front ends list the records of transactions that the workers of a group would get.
func TestFrontEndsAgreeOnTransactions(t *testing.T) {
	t.Parallel()
	d := openFrontEnds(t)
	d.Must("", "queue", "create", "q", "-p", "1")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(d.Brokers, ",")...), kgo.TransactionalID("t"))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(err)
	defer client.Close()
	lists := func(when, want string) {
		t.Helper()
		d.agree(when, want, map[string][2]string{
			"queue peek":  {d.Must("", "queue", "peek", "q"), `job-(\w+)`},
			"the console": {d.page("/queues/q", nil), `job-(\w+)`},
		})
	}
	must(client.BeginTransaction())
	must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "q", Value: []byte("job-open")}).FirstErr())
	d.Must("", "queue", "send", "q", "job-plain")
	lists("in a transaction", "open plain")
	must(client.EndTransaction(t.Context(), kgo.TryAbort))
	d.Must("", "consume", "q", "--committed", "--max", "1") // waits for the marker
	lists("after its abort", "open plain")
	committed := queue.Settings{Group: map[string]string{"share.isolation.level": "read_committed"}}
	must(queue.New(client).Configure(t.Context(), "q", committed))
	lists("with read_committed", "plain")
}
