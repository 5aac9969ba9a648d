package main

import (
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

func TestTableHasRatiosOfCompleteRows(t *testing.T) {
	var out strings.Builder
	printFigures(&out, []string{"balsa", "rabbitmq"}, [][]figure{{{"rate", 900}, {"latency", 1}}, {{"rate", 300}}})
	got := strings.Join(strings.Fields(out.String()), " ")
	if want := "| rate | 900 | 300 | 3.00 |"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}
