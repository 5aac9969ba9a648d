package main

import (
	"slices"
	"strings"
	"testing"
)

func TestMeanLeavesOutWarmUpAndEnd(t *testing.T) {
	rows := intervals{{"id", "received (msg/s)"}, {"a", "1"}, {"a", "10"}, {"a", "20"}, {"a", "2"}}
	if got, err := rows.mean("received", 1, 2); got != 15 || err != nil {
		t.Errorf("got %v, %v, want 15", got, err)
	}
	if _, err := rows.mean("received", 1, 4); err == nil {
		t.Error("a run that has ended early has a mean")
	}
}

func TestTableHasMediansAndGaps(t *testing.T) {
	var table figureTable
	for pass, rate := range []float64{900, 100, 400} {
		table.add("balsa", pass, []figure{{"rate", rate}, {"latency", 1}})
	}
	table.add("rabbitmq", 2, []figure{{"rate", 200}})
	var out strings.Builder
	table.print(&out, []string{"balsa", "rabbitmq"})
	got := strings.Join(strings.Fields(out.String()), " ")
	want := "| rate | 400 (100 to 900) | 200 | 2.00 | | latency | 1.00 (1.00 to 1.00) | – | – |"
	if !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestQueuesOfALoad(t *testing.T) {
	if got, err := perfTestLoad("-x 1 -qpt 2").queues("a"); err != nil || !slices.Equal(got, []string{"a-1", "a-2"}) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, bad := range []perfTestLoad{"", "-qpt", "-qpt 0", "-qpt -x 1"} {
		if _, err := bad.queues("a"); err == nil {
			t.Errorf("%q: no error", bad)
		}
	}
}
