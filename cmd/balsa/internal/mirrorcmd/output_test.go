package mirrorcmd

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"balsa/protocol/client/mirror"
)

func someReport() *mirror.Report {
	return &mirror.Report{Topics: []mirror.TopicReport{
		{
			Name: "a", State: mirror.Behind, Partitions: 2,
			Lag: new(int64(7)), LagSeconds: new(0.2), OffsetsAge: new(61.0),
		},
		{Name: "b", State: mirror.Stopped, Partitions: 3, StoppedPartitions: 1},
		{Name: "c", State: mirror.Promoted, Partitions: 1, Lag: new(int64(0))},
	}}
}

func TestStatusTable(t *testing.T) {
	r := someReport()
	r.Problems = standstill(r)
	var out strings.Builder
	printStatus(&out, r)
	want := `TOPIC  STATE     PARTITIONS      LAG   BEHIND  OFFSETS
a      behind             2        7       1s     1m1s
b      stopped            3  unknown  unknown  unknown
c      promoted           1        0        -        -

a: the groups' offsets have not been copied for over a minute: is ` + "`balsa mirror run` running?\n"
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", &out, want)
	}
}

func TestUnknownLagIsInfinite(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{someReport})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, f := range families {
		expfmt.MetricFamilyToText(&out, f)
	}
	for _, line := range []string{
		`balsa_mirror_lag_records{topic="a"} 7`, `balsa_mirror_lag_records{topic="b"} +Inf`,
		`balsa_mirror_lag_seconds{topic="b"} +Inf`, `balsa_mirror_stopped_partitions{topic="b"} 1`,
	} {
		if !strings.Contains(out.String(), line+"\n") {
			t.Errorf("%s is missing in:\n%s", line, &out)
		}
	}
	for _, name := range regexp.MustCompile(`balsa_\w+`).FindAllString(new(runCmd).Help(), -1) {
		if !strings.Contains(out.String(), name+"{") {
			t.Errorf("the help names %s, which does not exist", name)
		}
	}
	if strings.Contains(out.String(), `topic="c"`) {
		t.Error("a promoted topic has metrics")
	}
}

func TestLastingProblemsAreShownOnce(t *testing.T) {
	var out strings.Builder
	d := newDisplay(&out)
	brief := mirror.Problem{Reason: "a leader moves", Since: time.Now().Add(time.Hour)}
	outage := mirror.Problem{Where: []string{"a/0"}, Reason: "no answer"}
	stop := mirror.Problem{Where: []string{"b"}, Reason: "made anew", Stopped: true, Since: time.Now()}
	var shown map[string]bool
	for _, problems := range [][]mirror.Problem{{brief}, {}, {outage}, {stop}, {outage, stop}, {}, {}, {outage}} {
		shown = d.showProblems(problems, shown)
	}
	want := "waiting: a/0: no answer\nstopped: b: made anew\nall problems are over\nwaiting: a/0: no answer\n"
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", &out, want)
	}
}
