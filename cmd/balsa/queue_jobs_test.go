package main

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
)

// Lists are exact also beyond the 10,000 ranges of State.Decided.
func TestManyMessagesAreDoneOutOfOrder(t *testing.T) {
	t.Parallel()
	const pairs = 10_005
	d := openFrontEnds(t)
	d.Must("", "queue", "create", "jobs", "-p", "1", "--max-in-flight", "20000")
	d.Must("", "queue", "limit", "jobs", "--key", "paused", "--per-key", "0")
	d.Must(strings.Repeat("paused:waits\nfree:finished\n", pairs), "queue", "send", "jobs", "--key-separator", ":")
	for left := pairs; left > 0; {
		left -= strings.Count(
			d.Must("", "queue", "receive", "jobs", "--max", "10000", "--ack", "--format", `%v\n`), "\n",
		)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(d.Brokers))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	records, err := queue.New(client).Peek(t.Context(), "jobs", "", pairs)
	if err != nil || len(records) != pairs || slices.ContainsFunc(records, func(r *kgo.Record) bool { return string(r.Value) != "waits" }) {
		t.Errorf("Peek returned %d messages and %v, want all that wait, and none that is done", len(records), err)
	}
	if page := d.page("/queues/jobs?find=finished", nil); strings.Contains(page, ">finished<") {
		t.Errorf("the console shows messages that are done as waiting:\n%s", page)
	}
}

func TestConsoleSetsLimitsAndCancels(t *testing.T) {
	t.Parallel()
	d := openFrontEnds(t)
	d.page("/new/queue", url.Values{"name": {"jobs"}, "partitions": {"1"}, "fair": {"on"}, "unique": {"on"}, "per-key": {"5"}})
	d.page("/queues/jobs/limit?new=1", url.Values{"for": {"acme"}, "per-key": {"2"}})
	d.page("/queues/jobs/limit?key=acme", url.Values{"per-key": {"3"}, "rate": {"none"}})
	d.page("/queues/jobs/limit?key=", url.Values{"per-key": {""}, "rate": {"9/s"}})
	d.agree("the limits", "none 9/1s 3 9/1s", map[string][2]string{
		"the command": {d.Must("", "queue", "limit", "jobs"), `jobs +\S+ +(\S+) +(\S+)`},
		"the console": {d.page("/queues/jobs/limits", nil), `<td class="n">(\S+)</td>\s*<td class="n">(\S+)</td>`},
	})
	d.page("/queues/jobs/limit?key=acme", url.Values{"remove": {"on"}})
	d.page("/queues/jobs/send", url.Values{"value": {"far"}, "delay": {"365d"}})
	d.page("/queues/jobs/send", url.Values{"value": {"urgent"}, "priority": {"high"}})
	d.page("/queues/jobs/cancel?open=0-0", url.Values{})
	d.agree("the rest", "high", map[string][2]string{
		"peek": {d.Must("", "queue", "peek", "jobs", "-o", "json"), `"value":"(far|high)`},
	})
	d.agree("the exceptions", "", map[string][2]string{"the command": {d.Must("", "queue", "limit", "jobs"), `(acme)`}})
}

func TestFrontEndsSayWhyMessagesWait(t *testing.T) {
	t.Parallel()
	d := openFrontEnds(t)
	d.Must("", "queue", "create", "jobs", "-p", "1", "--per-key", "2")
	d.Must("", "queue", "limit", "jobs", "--key", "slow", "--rate", "1/1h")
	d.Must(strings.Repeat("x\n", 1202), "queue", "send", "jobs", "--key", "<b>\x1b")
	d.Must("x\nx\n", "queue", "send", "jobs", "--key", "slow", "--priority", "low")
	d.Must("", "queue", "receive", "jobs", "--max", "9", "--visibility", "1h")
	_, stats, _ := d.Balsa("", "queue", "stats")
	const why = `key "<b>\x1b": 1,200 messages wait: the key has 2 of 2 in flight`
	var nothing string
	for tries := 0; tries < 30 && !strings.Contains(nothing, why); tries++ { // a busy machine leaves the note out
		_, nothing, _ = d.Balsa("", "queue", "receive", "jobs", "--wait", "0s")
	}
	pattern := "(" + regexp.QuoteMeta(why) + ")"
	d.agree("the busy key", why, map[string][2]string{
		"stats": {stats, pattern}, "receive": {nothing, pattern}, "the console": {d.page("/queues/jobs", nil), pattern},
	})
	d.agree("the slow key", "1", map[string][2]string{
		"stats":       {stats, `key "slow": (\d+) message waits: the key has used up its rate of 1/1h; the next can go in`},
		"priorities":  {stats, `0 high, 1200 normal, (\d+) low`},
		"the metrics": {d.page("/metrics", nil), `balsa_queue_held_messages\{group="jobs",reason="rate",topic="jobs"\} (\d+)`},
	})
}
