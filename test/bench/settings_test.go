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

func TestRows(t *testing.T) {
	s, err := parseLine("-run all -workloads 12x100 -spreads 5000x1000,5000x12 -rates 5000,1000 -events deletion")
	if err != nil {
		t.Fatal(err)
	}
	first := []string{
		"100 B over 12 partitions", "ProducerPerformance, 100 B over 12 partitions", "ProducerPerformance, 5,000/s over 12 partitions",
		"everyday", "1,000/s over 12 partitions", "5,000/s over 12 partitions", "5,000/s over 1,000 partitions",
		"tail beside deletion",
	}
	later := []string{
		"100 B over 12 partitions", "everyday", "5,000/s over 12 partitions",
		"5,000/s over 1,000 partitions",
		"tail beside deletion",
	}
	for pass, want := range [][]string{first, later, later, nil} {
		var got []string
		for _, row := range s.rows(pass) {
			got = append(got, row.name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("pass %d: got %q, want %q", pass, got, want)
		}
	}
}

func TestRefusedFlags(t *testing.T) {
	for _, line := range []string{
		"-run none", "-run spread,idle", "-run idle,sqs", "-peers kafka-2", "-run java -peers balsa-3-tls", "-run sqs -peers kafka-3",
		"-partitions 10", "-partitions 1x1,2x2", "-produce-bytes 0", "-produce 0s", "-rates 0", "-run curve -chart missing/a.svg",
		"-steal -1", "-steal 101", "-steal NaN", "-partitions-passes 0", "-extra-passes 0",
		"-run distance -peers balsa-1", "-run distance,spread", "-round-trip 0s", "-repeats 0", "-operations none",
		"-out missing", "-run sqs -out .", "-java-workloads 12",
	} {
		if _, err := parseLine(line); err == nil {
			t.Errorf("%s: no error", line)
		}
	}
}

func TestClustersAreShared(t *testing.T) {
	s, err := parseLine("-peers balsa-3-os,kafka-3-fsync,balsa-3,balsa-3-os@/old,control,control-fsync")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.sharing("balsa-3"), []string{"balsa-3", "balsa-3-os"}; !slices.Equal(got, want) {
		t.Errorf("%q share balsa-3, want %q", got, want)
	}
	want := []string{"balsa-3", "kafka-3-fsync", "balsa-3-os@/old", "control", "control-fsync"}
	if got := s.firstPeers(); !slices.Equal(got, want) {
		t.Errorf("the first peers are %q, want %q", got, want)
	}
	if got := s.restarting(); !slices.Equal(got, want[:3]) {
		t.Errorf("%q restart, want %q", got, want[:3])
	}
}

func TestClusterOf(t *testing.T) {
	for name, want := range map[string][2]string{
		"kafka-3-fsync": {"kafka-3", "1"}, "balsa-3-os": {"balsa-3", "9223372036854775807"},
		"kafka-3": {"kafka-3", ""}, "control-fsync": {"control-fsync", ""},
		"balsa-3-os-tls@/a": {"balsa-3-tls@/a", "9223372036854775807"}, "balsa-3@/a-os": {"balsa-3@/a-os", ""},
	} {
		kind, config := clusterOf(name)
		got := [2]string{kind}
		if flush := config["flush.messages"]; flush != nil {
			got[1] = *flush
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
