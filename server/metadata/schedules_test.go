package metadata

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/schedule"
)

func TestScheduleMistakes(t *testing.T) {
	w := newWorld(t, 1)
	w.create("jobs", 1, 1, "cleanup.policy", "ack")
	w.create("stream", 1, 1)
	w.alter(onGroup, "jobs", `share.schedule.keyed={"cron":"@daily","key":"a"}`)
	for op, want := range map[string]string{
		`share.schedule.a={"cron":"0 25 * * *"}`:                  `cron line "0 25 * * *"`,
		`share.schedule.a={"cron":"@daily","timezone":"Mars/X"}`:  `time zone "Mars/X"`,
		`share.schedule.a={"cron":"@daily","zone":"Europe/Rome"}`: `unknown field "zone"`,
		`share.schedule.a={"cron":"@daily"} x`:                    "after top-level value",
		`share.schedule.a=@daily`:                                 "want JSON",
		`share.schedule.a={"paused":true}`:                        "no such schedule",
		`share.schedule.a b={"cron":"@daily"}`:                    "no name for a schedule",
		`share.schedule.keyed={"cron":"@daily","key":"b"}`:        `key "a" cannot change`,
	} {
		if r := w.alter(onGroup, "jobs", op); r.ErrorCode != kerr.InvalidConfig.Code || !strings.Contains(text(r.ErrorMessage), want) {
			t.Errorf("%s: code %d, %s", op, r.ErrorCode, text(r.ErrorMessage))
		}
	}
	for _, group := range []string{"stream", "missing"} {
		if r := w.alter(onGroup, group, `share.schedule.a={"cron":"@daily"}`); !strings.Contains(text(r.ErrorMessage), "no queue "+group) {
			t.Errorf("%s: %s", group, text(r.ErrorMessage))
		}
	}
}

func TestLifeOfASchedule(t *testing.T) {
	w := newWorld(t, 1)
	w.create("jobs", 10, 1, "cleanup.policy", "ack")
	hour, created := 0, w.image.Version+1
	w.decider.Now = func() time.Time { return time.Date(2027, 1, 1, hour, 0, 0, 5, time.UTC) }
	for _, step := range []struct {
		value, want string
		since       int
	}{
		{`{"cron":"@daily","key":"abc","value":"a","since":"2001-01-01T00:00:00Z","partition":99,"created":1}`, "@daily a false", 1},
		{`{"cron":"@daily","key":"abc","value":"b"}`, "@daily b false", 1}, // a tick that is due stays due
		{schedule.Resume, "@daily b false", 1},
		{schedule.Pause, "@daily b true", 1},
		{schedule.Resume, "@daily b false", 5},
		{`{"cron":"@hourly","key":"abc","value":"b"}`, "@hourly b false", 6},
		{`{"cron":"@hourly","key":"abc","value":"b","timezone":"Asia/Kolkata"}`, "@hourly b false", 7},
	} {
		hour++
		r := w.alter(onGroup, "jobs", "share.schedule.s="+step.value)
		s, err := schedule.Read(w.image.GroupConfigs("jobs")["share.schedule.s"])
		// Kafka's murmur2 of "abc" is 479470107.
		if err != nil || r.ErrorCode != 0 || fmt.Sprint(s.Cron, " ", s.Value, " ", s.Paused) != step.want || s.Since.Hour() != step.since ||
			s.Partition != 7 || s.Created != created {
			t.Errorf("%s: %s, %s", step.value, s.String(), text(r.ErrorMessage))
		}
		w.do(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "jobs", Count: int32(10 + hour)}}})
	}
	w.alter(onGroup, "jobs", "share.ordering=key")
	w.do(&kmsg.DeleteTopicsRequest{TopicNames: []string{"jobs"}})
	if got := fmt.Sprint(w.image.GroupConfigs("jobs")); got != "map[share.ordering:key]" {
		t.Errorf("after the queue is deleted: %s", got)
	}
}

func TestNumberOfSchedules(t *testing.T) {
	w := newWorld(t, 1)
	var ops []string
	var others []Record
	for i := range schedule.MaxPerQueue {
		ops = append(ops, fmt.Sprintf(`share.schedule.%d={"cron":"@daily"}`, i))
	}
	for i := range int(bounds.Schedules.Bound().All) - schedule.MaxPerQueue - 1 {
		others = append(others, ConfigChanged{Scope: ScopeGroup, Group: fmt.Sprint(i % 10), Key: fmt.Sprint("share.schedule.", i), Value: new("{}")})
	}
	w.create("a", 1, 1, "cleanup.policy", "ack")
	w.create("b", 1, 1, "cleanup.policy", "ack")
	w.apply(others)
	for _, step := range []struct {
		queue string
		ops   []string
		want  string
	}{
		{"a", ops, ""},
		{"a", []string{`share.schedule.more={"cron":"@daily"}`}, "A queue can have 1000 schedules"},
		{"b", ops[:1], ""},
		{"b", ops[:2], "The limit on schedules in the cluster is reached: 12000."},
		{"a", []string{"share.schedule.0=" + schedule.Pause}, ""},
	} {
		if r := w.alter(onGroup, step.queue, step.ops...); (r.ErrorCode == 0) != (step.want == "") || !strings.Contains(text(r.ErrorMessage), step.want) {
			t.Errorf("%s %s: %s, want %q", step.queue, step.ops[0], text(r.ErrorMessage), step.want)
		}
	}
}

func TestSchedulesWithoutAKeyShareAPartition(t *testing.T) {
	w := newWorld(t, 1)
	w.create("jobs", 6, 1, "cleanup.policy", "ack")
	for _, name := range []string{"a", "b", "c"} {
		w.alter(onGroup, "jobs", schedule.ConfigPrefix+name+`={"cron":"@daily"}`)
		if s, err := schedule.Read(
			w.image.GroupConfigs("jobs")[schedule.ConfigPrefix+name],
		); err != nil ||
			s.Partition != 0 {
			t.Errorf("%s: partition %d, %v", name, s.Partition, err)
		}
	}
}
