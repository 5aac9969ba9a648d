package main

import (
	"fmt"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/queueing"
)

// agreeOnTopics asks for the marks, sizes and configs of topics. It adds partitions and groups.
func (d *frontEnds) agreeOnTopics() {
	d.Must("", "topic", "create", "rates", "-c", "cleanup.policy=compact", "-c", "segment.ms=36h")
	d.Must("", "topic", "create", "mails.dead") // only its name suggests dead letters
	d.Must("", "queue", "create", "mails", "-p", "1", "--group", "smtp", "--dead-letters=bounces")
	d.Must("", "queue", "send", "mails", "hello")
	list, page := d.Must("", "topic", "list", "--sizes"), d.page("/topics", nil)
	const mark = `class="tag mark"[^>]*>([^<]+)`
	for topic, want := range map[string]string{
		"rates": "compacted", "mails": "queue", "bounces": "dead letters of mails", "mails.dead": "",
	} {
		d.agree("the marks of "+topic, want, map[string][2]string{
			"topic list":         {list, `(?m)^` + topic + ` .*B  (\w.*)$`},
			"topic describe":     {d.Must("", "topic", "describe", topic), `id \S+  (.+)  .*message`},
			"the list of topics": {page, `>` + topic + `</a> <\w+ ` + mark},
			"the topic's page":   {d.page("/topics/"+topic, nil), mark},
		})
	}
	d.agree("the bound on the messages", "1", map[string][2]string{
		"topic list":         {list, `(?m)^mails .*<=(\d+)`},
		"topic describe":     {d.Must("", "topic", "describe", "mails"), `up to (\d+)`},
		"the list of topics": {page, `>mails</a>.*\n.*up to</i> (\d+)`},
	})
	d.agree("a config in words", "1 day 12 hours", map[string][2]string{
		"topic describe": {d.Must("", "topic", "describe", "rates"), `segment.ms .*CONFIG  (.*)`},
		"the console":    {d.page("/topics/rates/configs", nil), `>segment.ms</a></td>\n<[^>]*>([^<]*) <`},
	})
	d.agree("the archive", "none", map[string][2]string{
		"cluster status": {d.Must("", "cluster", "status", "-o", "json"), `"archive_state": "(\w+)`},
		"the console":    {d.page("/cluster", nil), `<dt>Archive</dt><dd>(\w+)`},
	})
}

// The size comes from the partition's catalog, so it needs no store.
func TestSizeOfTieredTopic(t *testing.T) {
	t.Parallel()
	var topics []operator.Summary
	clitest.Decode(t, lostArchive(t).Must("", "topic", "list", "--sizes", "-o", "json"), &topics)
	const written = 4 * 600 << 10
	if s := topics[0]; !s.Marks.Tiered || s.Bytes < written || s.Bytes > written*101/100 || s.LocalBytes >= written {
		t.Errorf("%+v after %d bytes", s, written)
	}
}

func TestManySourcesOfDeadLetters(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	create := []string{"queue", "create", "q", "-p", "1", "--dead-letters=letters"}
	for i := range queueing.MaxSources {
		create = append(create, "--group", fmt.Sprint("g", i))
	}
	for _, want := range []string{"dead letters of q", "dead letters of q and others"} {
		k.Must("", create...)
		var topics []operator.Summary
		clitest.Decode(t, k.Must("", "topic", "describe", "letters", "-o", "json"), &topics)
		if got := topics[0].Marks.DeadLetters.String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		create = []string{"queue", "create", "z", "-p", "1", "--dead-letters=letters"}
	}
}
