package queuecmd_test

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

func TestScheduleCommands(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	run := func(line string, more ...string) { s.Run("", append(strings.Fields(line), more...)...) }
	s.Must("", "queue", "create", "reports")
	s.Must("", "queue", "create", "mail")
	s.Must("", "topic", "create", "stream")
	run("schedule list")
	run("schedule create leap --queue reports --timezone Europe/Berlin build -k acme -H from=test --priority high --cron", "0 3 29 2 *")
	run("schedule create leap --queue reports --cron @daily")
	run("schedule create leap --queue reports --cron @daily --if-not-exists")
	run("schedule create leap --queue reports --cron @daily --replace")
	run("schedule create leap --queue mail --cron @daily --paused old")
	run("schedule create leap --queue mail --cron @yearly --paused --replace -o json new")
	run("schedule create bad --queue reprots --cron @daily")
	run("schedule create bad --queue stream --cron @daily")
	run("schedule create bad --queue mail --cron", "0 24 * * *")
	run("schedule create bad --queue mail --cron @daily --timezone CEST")
	run("schedule create bad --queue mail --cron @daily --priority urgent")
	run("schedule create bad --queue mail --cron @daily -H a=1 -H a=2")
	run("schedule create a/b --queue mail --cron @daily")
	run("schedule pause leap")
	run("schedule pause laep --queue reports")
	run("schedule pause leap --queue reports")
	run("schedule list")
	run("schedule run leap --queue reports")
	run("queue peek reports -o json")
	run("schedule delete leap --queue mail")
	run("schedule delete leap --queue mail --if-exists")
	run("schedule adopt leap")
	run("schedule resume leap")
	run("queue delete reports --yes")
	run("schedule delete leap --queue reports --if-exists")
	s.Must("", "schedule", "create", "rare", "--queue", "mail", "--cron", "@daily", "--paused")
	run("queue delete mail --yes")
	s.Must("", "queue", "create", "reports")
	run("schedule list -o json")
	s.Must("", "queue", "create", "once", "--unique")
	run("schedule create report --queue once --cron", "0 9 ? * 2 *")
	run("schedule create report --queue once --timezone Asia/Tokyo -H a=b --paused old --cron", "0 9 ? * 2")
	run("schedule create report --queue once --cron @daily --skip-overlap --replace -")
	s.Run(
		"two\nlines\n",
		strings.Fields("schedule create report --queue once --cron @daily --skip-overlap --replace -")...)
	if list := s.Must(
		"", "schedule", "list",
	); !regexp.MustCompile(
		`@daily \(skips overlap\) +UTC +20`,
	).MatchString(
		list,
	) {
		t.Error(list)
	}
	run("schedule run report")
	run("queue receive once --wait 1s --exec", `cat; echo " of $MESSAGE_SCHEDULE@$MESSAGE_TICK\""`)
	varying := regexp.MustCompile(`\(\w+day, in [^)]+\)|@20[^"]+|20[\d-]+T[^"]+|"timestamp":\d+`)
	clitest.Golden(t, "schedule", varying.ReplaceAllString(s.Text.String(), "..."))
}

func TestScheduleAlterKeepsTheOtherOptions(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "reports")
	k.Says("", "schedule create s build --queue reports --cron @daily --timezone Asia/Tokyo -k acme -H a=1 -H b=2 "+
		"--priority low --skip-overlap --paused", "created")
	want := queue.Schedule{
		Name: "s", Queue: "reports", Cron: "@daily", Timezone: "Asia/Tokyo", Key: "acme", Value: "build",
		Headers: map[string]string{"a": "1", "b": "2", "balsa.priority": "low"}, SkipOverlap: true, Paused: true,
	}
	check := func(line string) {
		t.Helper()
		if got, err := queues(k).Schedule(t.Context(), "reports", "s"); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("after %s: got %+v, %v; want %+v", line, got, err, want)
		}
	}
	for _, c := range []struct {
		flags  string
		change func()
	}{
		{"--cron @weekly", func() { want.Cron = "@weekly" }},
		{"--timezone Europe/Berlin", func() { want.Timezone = "Europe/Berlin" }},
		{"--message test", func() { want.Value = "test" }},
		{"--message=", func() { want.Value = "" }},
		{"-H a=3 --remove-header b", func() { want.Headers = map[string]string{"a": "3", "balsa.priority": "low"} }},
		{"--priority high", func() { want.Headers["balsa.priority"] = "high" }},
		{"--priority=", func() { delete(want.Headers, "balsa.priority") }},
		{"--no-skip-overlap", func() { want.SkipOverlap = false }},
		{"--skip-overlap", func() { want.SkipOverlap = true }},
	} {
		k.Says("", "schedule alter s "+c.flags, "changed schedule s of queue reports, next tick: paused")
		c.change()
		check(c.flags)
	}
	k.Says("", "schedule alter s --cron @weekly", "kept schedule s")
	for _, flags := range []string{"", "--cron x", "--cron=", "--timezone CEST", "--priority urgent", "-H a=1 -H a=2"} {
		if _, stderr, code := k.Balsa("", strings.Fields("schedule alter s "+flags)...); code != 2 {
			t.Errorf("%q: exit code %d, %s", flags, code, stderr)
		}
		check(flags)
	}
}
