package recordcmd_test

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/recordcmd"
)

func TestBench(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t)
	pid := strconv.Itoa(os.Getpid())
	var produced, consumed, exchanged recordcmd.BenchResult
	clitest.Decode(
		t,
		k.Must(
			"", "bench", "produce", "--topic", "b", "--records", "5000", "--size", "100", "--partitions", "3",
			"--producers", "2", "--json", "--server-pids", pid,
		),
		&produced,
	)
	clitest.Decode(t, k.Must("", "bench", "consume", "--topic", "b", "--json"), &consumed)
	clitest.Decode(
		t, k.Must("", "bench", "end-to-end", "--records", "500", "--rate", "5000", "--size", "64", "--json"),
		&exchanged,
	)
	for _, r := range []recordcmd.BenchResult{produced, consumed, exchanged} {
		if r.Failed != 0 || r.Seconds <= 0 || r.RecordsPerS <= 0 || r.MBPerS <= 0 {
			t.Errorf("result %+v", r)
		}
	}
	if produced.Records != 5000 || produced.Bytes != 500_000 || consumed.Records != 5000 || consumed.Bytes != 500_000 || exchanged.Records != 500 {
		t.Errorf("moved %d, %d, %d records", produced.Records, consumed.Records, exchanged.Records)
	}
	if produced.Latency == nil || exchanged.Latency == nil || consumed.Latency != nil {
		t.Error("latencies belong to produce and end-to-end, not to consume")
	}
	if l := produced.Latency; l != nil && (l.P50 > l.P99 || l.P99 > l.P999 || l.P999 > l.Max*1.01) {
		t.Errorf("percentiles are not ordered: %+v", l)
	}
	if produced.Server == nil || len(produced.Servers) != 1 || produced.Servers[0].PeakRSS <= 0 {
		t.Errorf("the server's part is %+v", produced.Server)
	}
	if topics := k.Must("", "topic", "list"); strings.Contains(topics, "bench-") || !strings.Contains(topics, "b ") {
		t.Errorf("a topic of the bench's own must go, a named one stay:\n%s", topics)
	}
}

func TestBenchWritesToAllPartitions(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(3, "t"))
	// The client draws a partition after each 64 KiB, so 300 draws find all three.
	k.Must("", "bench", "produce", "--topic", "t", "--records", "300", "--size", "65536", "--rate", "3000")
	for _, partition := range []string{"0", "1", "2"} {
		if k.Must("", "consume", "t", "--partition", partition, "--exit", "--max", "1") == "" {
			t.Errorf("partition %s is empty", partition)
		}
	}
}

func TestBenchMistakes(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "t"))
	for want, args := range map[string][]string{
		"--topic is missing":      {"consume"},
		"--records":               {"produce", "--records", "0"},
		"--size must be at least": {"end-to-end", "--size", "4"},
		"--rate":                  {"produce", "--rate=-1"},
		"process 999999999":       {"produce", "--topic", "t", "--server-pids", "999999999"},
	} {
		k.Try("", append([]string{"bench"}, args...)...).Fails(want)
	}
}
