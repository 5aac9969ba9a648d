package commands

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

func TestInitialSchedules(t *testing.T) {
	t.Parallel()
	want := []queue.Schedule{{
		Name: "nightly", Queue: "reports", Cron: "0 3 * * *", Timezone: "Europe/Berlin", Key: "false", Value: `{"task": "build"}`,
		Headers: map[string]string{"from": "file", "balsa.priority": "low"},
	}}
	got, err := load(t, `
schedules:
  nightly:
    cron: 0 3 * * *
    timezone: Europe/Berlin
    queue: reports
    key: false
    header: {from: file}
    priority: low
    message: '{"task": "build"}'
`)
	var printed strings.Builder
	if err != nil || got.print(&printed) != nil {
		t.Fatal(err)
	}
	again, err := load(t, printed.String())
	if err != nil || !reflect.DeepEqual(got.Schedules, want) || !reflect.DeepEqual(again.Schedules, want) {
		t.Errorf("%+v, and after it was printed %+v, %v", got, again, err)
	}
	const begin = "schedules:\n  a:\n    queue: q\n"
	for file, want := range map[string]string{
		begin + "    cron: 0 33 * * *":                                             `cron line "0 33 \* \* \*".*line 4`,
		begin + "    cron: */5 * * * *":                                            `(?s)line 4: in YAML.*single quotes`,
		begin + "    cron: * * * * *":                                              `(?s)line 4: in YAML.*single quotes`,
		begin + "    cron: @daily":                                                 `(?s)line 4: in YAML.*single quotes`,
		"schedules:\n  a: {cron: */5 * * * *, queue: q}":                           `(?s)line 2: in YAML.*single quotes`,
		begin + "    cron: *night":                                                 `line 4: .*no anchor`,
		"x-a: &a [1, 1]\n" + strings.Repeat("---\nx-a: &a [*a, *a, *a, *a]\n", 12): `aliases stand for more`,
		begin + "    cron: '@daily'\n    timezone: Berlin":                         `time zone "Berlin".*line 5`,
		begin + "    cron: '@daily'\n    message: {task: a}":                       `message is no text.*line 5`,
		begin + "    cron: '@daily'\n    replace: true":                            `--replace is for the command line.*line 5`,
		"schedules: ['a --queue q', 'b --queue q']":                                `--cron`,
		"schedules: [a --queue q --cron @daily;a --queue q --cron @hourly]":        `named twice`,
	} {
		var text strings.Builder
		_, err := load(t, file)
		code := cli.Report(&text, err)
		if code != cli.ExitUsage || !regexp.MustCompile(want).MatchString(text.String()) {
			t.Errorf("%s\ngives %s, want %s", file, text.String(), want)
		}
	}
}

func TestAnchorsInTheConfiguration(t *testing.T) {
	got, err := load(t, `
x-night: &night {cron: 0 3 * * *, queue: &queue jobs, skip-overlap: true}
queues:
  jobs: &fair
    fair: true
  mail: *fair
schedules:
  a: {<<: *night, value: true}
  b:
    cron: '@daily'
    <<: [*night]
    message: *queue
`)
	want := []queue.Schedule{
		{Name: "a", Queue: "jobs", Cron: "0 3 * * *", Value: "true", SkipOverlap: true, Headers: map[string]string{}},
		{Name: "b", Queue: "jobs", Cron: "@daily", Value: "jobs", SkipOverlap: true, Headers: map[string]string{}},
	}
	if err != nil || !reflect.DeepEqual(got.Schedules, want) || !got.Queues[1].Fair {
		t.Errorf("%+v, %v", got, err)
	}
}
