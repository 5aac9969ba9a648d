package main

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
)

func TestQueueLimitAndCancel(t *testing.T) {
	s := &transcript{kafka: newBalsa(t)}
	s.run("", "queue", "create", "jobs", "-p", "1", "--fair", "--per-key", "5", "--rate", "100/m", "--unique")
	s.run("", "queue", "create", "bad", "--rate", "100")
	s.run("", "queue", "create", "bad", "--unique", "--window", "1m")
	s.run("", "queue", "limit", "jobs", "--key", "a\nb", "--per-key", "0")
	s.run("", "queue", "limit", "jobs", "--key", "acme", "--rate", "none")
	s.run("", "queue", "limit", "jobs", "--key", "a\nb", "--reset")
	s.run("", "queue", "limit", "jobs", "-o", "json")
	s.run("", "queue", "limit", "jobs", "--key", "", "--per-key", "1")
	s.run("", "queue", "limit", "jobs", "--per-key", "many")
	s.run("", "queue", "limit", "jobs", "--group", "nobody", "--per-key", "1")
	s.run("", "queue", "limit", "jbos")
	s.run("", "queue", "send", "jobs", "--ids", "one", "two", "three")
	s.run("", "queue", "send", "jobs", "--delay", "365d", "four")
	s.run("", "queue", "receive", "jobs", "--format", `%v\n`)
	s.run("", "queue", "cancel", "jobs/0@3", "jobs/0@3")
	s.run("jobs/0@0  one\njobs/0@1  two\njobs/0@3\n", "queue", "cancel", "-")
	s.run("", "queue", "cancel", "jobs/0@2", "jobs/0@9", "-o", "json")
	s.run("", "queue", "cancel", "17")
	s.run("", "queue", "cancel", "5f0c1b1e-7a43-8c11-9d27-0b6f3c1e2a90")
	s.run("", "queue", "cancel", "5f0c1b1e-7a43-8c11-9d27-0b6f3c1e2a90", "--queue", "jobs")
	golden(t, "queue-jobs", s.text.String())
}

func TestConsoleSetsLimitsAndCancels(t *testing.T) {
	d := openDoors(t)
	d.page("/new/queue", url.Values{"name": {"jobs"}, "partitions": {"1"}, "fair": {"on"}, "unique": {"on"}, "per-key": {"5"}})
	d.page("/queues/jobs/limit?new=1", url.Values{"for": {"acme"}, "per-key": {"2"}})
	d.page("/queues/jobs/limit?key=acme", url.Values{"per-key": {"3"}, "rate": {"none"}})
	d.page("/queues/jobs/limit?key=", url.Values{"per-key": {""}, "rate": {"9/s"}})
	d.agree("the limits", "none 9/1s 3 9/1s", map[string][2]string{
		"the command": {d.must("", "queue", "limit", "jobs"), `jobs +\S+ +(\S+) +(\S+)`},
		"the console": {d.page("/queues/jobs/limits", nil), `<td class="n">(\S+)</td>\s*<td class="n">(\S+)</td>`},
	})
	d.page("/queues/jobs/limit?key=acme", url.Values{"remove": {"on"}})
	d.page("/queues/jobs/send", url.Values{"value": {"far"}, "delay": {"365d"}})
	d.page("/queues/jobs/send", url.Values{"value": {"urgent"}, "priority": {"high"}})
	d.page("/queues/jobs/cancel?open=0-0", url.Values{})
	d.agree("the rest", "high", map[string][2]string{"peek": {d.must("", "queue", "peek", "jobs", "-o", "json"), `(far|high)`}})
	d.agree("the exceptions", "", map[string][2]string{"the command": {d.must("", "queue", "limit", "jobs"), `(acme)`}})
}

func TestDoorsSayWhyMessagesWait(t *testing.T) {
	d := openDoors(t)
	d.must("", "queue", "create", "jobs", "-p", "1", "--per-key", "2")
	d.must("", "queue", "limit", "jobs", "--key", "slow", "--rate", "1/1h")
	d.must(strings.Repeat("x\n", 1202), "queue", "send", "jobs", "--key", "<b>\x1b")
	d.must("x\nx\n", "queue", "send", "jobs", "--key", "slow", "--priority", "low")
	d.must("", "queue", "receive", "jobs", "--max", "9", "--visibility", "1h")
	_, stats, _ := d.balsa("", "queue", "stats")
	_, nothing, _ := d.balsa("", "queue", "receive", "jobs", "--wait", "0s")
	const why = `key "<b>\x1b": 1,200 messages wait: the key has 2 of 2 in flight`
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
