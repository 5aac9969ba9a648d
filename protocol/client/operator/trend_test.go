package operator

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"balsa/protocol/rules/queueing"
)

// sampled returns a history that begins at 10:00:50, with 50 messages a second coming in.
func sampled(out float64, backlogs ...int64) History {
	var samples []queueing.Sample
	at := time.Date(2026, 1, 1, 10, 0, 40, 0, time.UTC)
	for i, n := range backlogs {
		at = at.Add(queueing.SampleInterval)
		s := queueing.Sample{Time: at, Seconds: 10, Backlog: n, In: 50, Out: out}
		if i == 0 || n < 0 || backlogs[i-1] < 0 {
			s.In, s.Out = -1, -1
		}
		samples = append(samples, s)
	}
	return newHistory(samples, backlogs[len(backlogs)-1], at)
}

func TestOutlook(t *testing.T) {
	old := sampled(10, 800, 700, 600)
	slow := sampled(0, 7, 6, 6, 6, 6, 6, 6, 6, 6, 6, 6)
	slow.Samples[1].Out = 0.1
	for name, tc := range map[string]struct {
		History
		want string
	}{
		"empty":                 {sampled(0, 0), "caught up"},
		"between commits":       {sampled(50, 100, 200), "caught up"},
		"one sample":            {sampled(10, 500), "trend unknown"},
		"outage":                {sampled(10, 500, 400, -1), "trend unknown"},
		"old samples":           {newHistory(old.Samples, 600, old.Now.Add(time.Minute)), "trend unknown"},
		"delayed messages come": {old, "gone in 1m0s"},
		"after a burst":         {sampled(10, 0, 0, 800, 700, 600), "gone in 1m0s"},
		"after a purge":         {sampled(10, 90000, 700, 600), "gone in 1m0s"},
		"long jobs":             {newBusyHistory(slow.Samples, 6, slow.Now), "gone in 10m0s"},
		"steady":                {sampled(50, 900, 910, 905), "steady"},
		"growing across a gap":  {sampled(10, 0, 0, 0, 400, -1, 1200, 1600), "growing since 10:01"},
		"growing all the time":  {sampled(10, 400, 800), "growing since 10:00 or earlier"},
		"stalled across a gap":  {sampled(0, 0, 7, -1, -1, -1, -1, -1, 7, 7), "stalled since 10:01"},
	} {
		if got := tc.outlook(time.UTC); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

func TestActivityLines(t *testing.T) {
	a := Activity{sampled(10, 0, 0, 400, -1, 1200, 1600), 3, []queueing.Worker{
		{Client: "app", Host: "h"}, {Client: "app", Host: "h"}, {Client: "sqs", Host: "h", IdleSeconds: 40},
	}}
	want := []string{
		"workers 3  app at h (2)  sqs at h, last seen 40s ago",
		"history of backlog  10:00 ▁▁▃·▇█ 10:01  peak 1600  in 50/s  out 10/s  growing since 10:01",
	}
	if got := a.Lines(time.UTC); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestBatchesOfSubjects(t *testing.T) {
	var all []queueing.Subject
	for i := range queueing.MaxSubjects + 1 {
		all = append(all, queueing.Subject{Group: "g", Topics: []string{fmt.Sprint(i)}})
	}
	if n := len(firstBatch(all)); n != queueing.MaxSubjects {
		t.Errorf("%d subjects", n)
	}
	if all[3] = all[0]; len(firstBatch(all)) != 3 {
		t.Error("subjects overlap")
	}
}

// Neither a long job nor the marker of a transaction makes a group stalled.
func TestHasWaiting(t *testing.T) {
	for g, want := range map[*Group]bool{
		{Progress: []Progress{{Lag: 1}, {Lag: 1}}}:                                  false,
		{Progress: []Progress{{Lag: 2}}}:                                            true,
		{Type: ShareGroup, Progress: []Progress{{Lag: 3, inFlight: 2, delayed: 1}}}: false,
		{Type: ShareGroup, Progress: []Progress{{Lag: 1}}}:                          true,
	} {
		if g.hasWaiting() != want {
			t.Errorf("%+v: want %v", g, want)
		}
	}
}
