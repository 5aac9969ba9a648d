package main

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

func parseLine(line string) (*settings, error) {
	return parse(flag.NewFlagSet("bench", flag.ContinueOnError), strings.Fields(line))
}

func TestSteps(t *testing.T) {
	s, err := parseLine("-run all -workloads 12x100 -spreads 5000x1000,5000x12 -rates 5000,1000")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"100 B over 12 partitions", "ProducerPerformance, 100 B over 12 partitions", "ProducerPerformance, 5,000/s over 12 partitions",
		"1,000/s over 12 partitions", "5,000/s over 12 partitions", "5,000/s over 1,000 partitions", "partitions",
	}
	for peer, want := range map[string][]string{"kafka-3": want, "kafka-3-fsync": want[:len(want)-1]} {
		var got []string
		for _, step := range (&turn{settings: s, name: peer}).steps() {
			got = append(got, step.name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", peer, got, want)
		}
	}
}

func TestRefusedFlags(t *testing.T) {
	for _, line := range []string{
		"-run none", "-run spread,idle", "-run idle,sqs", "-peers kafka-2", "-run java -peers balsa-3-tls", "-run sqs -peers kafka-3",
		"-partitions 10", "-partitions 1x1,2x2", "-produce-bytes 0", "-produce 0s", "-rates 0", "-run curve -chart missing/a.svg",
	} {
		if _, err := parseLine(line); err == nil {
			t.Errorf("%s: no error", line)
		}
	}
}

func TestTopicConfig(t *testing.T) {
	for name, want := range map[string][2]string{
		"kafka-3-fsync": {"kafka-3", "1"}, "balsa-3-os": {"balsa-3", "9223372036854775807"},
		"kafka-3": {"kafka-3", ""}, "control-fsync": {"control-fsync", ""},
	} {
		kind, config := topicConfig(name)
		got := [2]string{kind}
		if flush := config["flush.messages"]; flush != nil {
			got[1] = *flush
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
