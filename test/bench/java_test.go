package main

import (
	"strings"
	"testing"
	"time"
)

const javaOutput = `Warmup first 150000 records. Steady state results will print after the complete test summary.
24991 records sent, 4998.2 records/sec (4.88 MB/sec), 56.1 ms avg latency, 412.0 ms max latency.
In steady state.
450000 records sent, 4998.500450 records/sec (4.88 MB/sec), 9.31 ms avg latency, 412.00 ms max latency, 4 ms 50th, 30 ms 95th, 120 ms 99th, 380 ms 99.9th.
300000 steady state records sent, 4999.250112 records/sec (4.88 MB/sec), 3.52 ms avg latency, 61.00 ms max latency, 2 ms 50th, 9 ms 95th, 21 ms 99th, 48 ms 99.9th.
`

func TestParseJava(t *testing.T) {
	want := javaSummary{rate: 4999.250112, mean: 3.52, p50: 2, p99: 21}
	if got, err := parseJava(javaOutput, 300_000); err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	unfinished, _, _ := strings.Cut(javaOutput, "300000 steady")
	for name, output := range map[string]string{
		"empty":           "",
		"no steady state": unfinished,
		"a record failed": strings.Replace(javaOutput, "300000", "299999", 1),
		"decimal comma":   strings.Replace(javaOutput, "4999.25", "4999,25", 1),
		"two points":      strings.Replace(javaOutput, "3.52", "3.5.2", 1),
	} {
		if got, err := parseJava(output, 300_000); err == nil {
			t.Errorf("%s: got %+v, want an error", name, got)
		}
	}
}

func FuzzParseJava(f *testing.F) {
	f.Add(javaOutput)
	f.Fuzz(func(t *testing.T, output string) {
		if got, err := parseJava(output, 1); err != nil && got != (javaSummary{}) {
			t.Errorf("got %+v beside %v", got, err)
		}
	})
}

func TestLoadsFitOnTheDisk(t *testing.T) {
	const room = 1000 * (1024 + recordOverhead)
	s := &settings{workloads: []workload{{12, 1024}}, produce: time.Hour, latency: time.Minute, mostBytes: 4 << 30}
	one := &trial{settings: s, room: room}
	if got := one.fullSpeed("", s.workloads[0], time.Hour).Records; got != 1000 {
		t.Errorf("%d records at full speed, want 1000", got)
	}
	if got := one.shortened(s.javaLoads()[0]).allRecords(); got != 999 {
		t.Errorf("%d records of ProducerPerformance, want 999", got)
	}
	if at, beyond := one.fits(1000, 1024), one.fits(1001, 1024); at != nil || beyond == nil {
		t.Errorf("at the limit: %v; beyond it: %v", at, beyond)
	}
}
