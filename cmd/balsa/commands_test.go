package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/protocol/client/operator"
)

func TestTopicCommands(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{
		Kafka: clitest.NewKafka(t, kfake.BrokerConfigs(map[string]string{"default.replication.factor": "3"})),
	}
	s.Run("", "topic", "list")
	s.Run("", "topic", "create", "orders", "--partitions", "2", "--replicas", "3", "--config", "retention.ms=1000")
	s.Run("", "topic", "create", "orders")
	s.Run("", "topic", "create", "orders", "--if-not-exists")
	s.Run("", "topic", "create", "wide", "--replicas", "9")
	s.Run("", "topic", "create", "bad", "--partitions", "0")
	s.Run("", "topic", "create", "bad", "--config", "retention.ms")
	s.Run("", "topic", "create", "payments", "--partitions", "1", "--replicas", "1", "--output", "json")
	s.Run("", "topic", "list")
	s.Run("", "topic", "list", "--output", "json")
	s.Run("", "topic", "describe", "ordes")
	s.Run("", "topic", "alter", "orders")
	s.Run("", "topic", "alter", "orders", "--partitions", "1")
	s.Run("", "topic", "alter", "orders", "--delete-config", "retention.m")
	s.Run(
		"", "topic", "alter", "orders", "--partitions", "3", "--config", "retention.bytes=5", "--delete-config",
		"retention.ms",
	)
	s.Run("", "topic", "delete", "orders", "paymets")
	s.Run("", "topic", "delete", "orders", "payments")
	s.Run("", "topic", "delete", "orders", "--if-exists")
	clitest.Golden(t, "topic", s.Text.String())
}

// kfake chooses random leaders, so this test checks only the stable parts of the output.
func TestTopicDescribe(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(2, "orders"))
	k.Produce(&kgo.Record{Topic: "orders", Partition: 1, Value: []byte("x")})
	k.Must("", "topic", "alter", "orders", "--config", "retention.ms=1000")
	var topics []describedTopic
	clitest.Decode(t, k.Must("", "topic", "describe", "orders", "--output", "json"), &topics)
	if len(topics) != 1 || len(topics[0].Partitions) != 2 || len(topics[0].ID) != 22 {
		t.Fatalf("described %+v", topics)
	}
	if p := topics[0].Partitions[1]; p.StartOffset != 0 || p.EndOffset != 1 || len(p.Replicas) != 3 || p.Leader < 0 {
		t.Errorf("partition 1 is %+v", p)
	}
	if c := topics[0].Configs; len(c) != 1 || c[0].Name != "retention.ms" || *c[0].Value != "1000" {
		t.Errorf("configs are %+v", c)
	}
	clitest.Decode(t, k.Must("", "topic", "describe", "orders", "--configs", "--output", "json"), &topics)
	if len(topics[0].Configs) < 5 {
		t.Errorf("--configs shows only %d configs", len(topics[0].Configs))
	}
	table := k.Must("", "topic", "describe", "orders")
	if !strings.Contains(table, "PARTITION  LEADER  EPOCH") || !strings.Contains(table, "retention.ms  1000") {
		t.Errorf("table is\n%s", table)
	}
}

func TestProduceAndConsume(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(3, "lines"))
	input := "a:1\nb:2\na:3\n:4\nc:\nlast:without newline"
	var summary recordcmd.Summary
	clitest.Decode(
		t, k.Must(input, "produce", "lines", "--key-separator", ":", "--header", "from=test", "--output", "json"),
		&summary,
	)
	if summary.Records != 6 || summary.Failed != 0 {
		t.Fatalf("summary %+v", summary)
	}
	got := strings.Split(
		strings.TrimSpace(k.Must("", "consume", "lines", "--exit", "--format", `%k=%s;%h;%K;%S\n`)), "\n",
	)
	slices.Sort(got)
	want := []string{"=4;from=test;0;1", "a=1;from=test;1;1", "a=3;from=test;1;1", "b=2;from=test;1;1", "c=;from=test;1;0", "last=without newline;from=test;4;15"}
	if !slices.Equal(got, want) {
		t.Errorf("consumed %q\nwant %q", got, want)
	}
}

func TestProduceCodecs(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "lines"))
	var want strings.Builder
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		for i := range 100 {
			want.WriteString(codec + " " + strconv.Itoa(i) + "\n")
		}
		lines := want.String()
		last := lines[strings.Index(lines, codec+" 0\n"):]
		k.Must(last, "produce", "lines", "--compression", codec, "--partition", "0")
	}
	if got := k.Must("", "consume", "lines", "--exit"); got != want.String() {
		t.Errorf("consumed %d bytes, produced %d", len(got), want.Len())
	}
}

func TestProduceMistakes(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewKafka(t, kfake.SeedTopics(1, "lines"))}
	s.Run("a:1\nno separator\n", "produce", "lines", "--key-separator", ":")
	s.Run("a\tb\nno separator\n", "produce", "lines", "-K", `\t`)
	s.Run("{\"value\":\"a\"}\nb\n", "produce", "lines", "--input", "json")
	s.Run("short\n12345678901\n", "produce", "lines", "--max-record", "10")
	s.Run("1234567890\n", "produce", "lines", "--max-record", "10", "--acks", "1")
	s.Run("x\n", "produce", "lines", "--partition", "7", "--delivery-timeout", "2s")
	s.Run("x\n", "produce", "lines", "--header", "nope")
	s.Run("x\n", "produce", "lines", "--key", "a", "--key-separator", ":")
	s.Run("x\n", "produce", "lines", "--compression", "brotli")
	s.Run("", "produce", "lines", "/does/not/exist")
	s.Run("x\n", "produce")
	clitest.Golden(t, "produce-mistakes", s.Text.String())
}

func TestProduceFile(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "lines"))
	file := filepath.Join(t.TempDir(), "lines.txt")
	if err := os.WriteFile(file, []byte("one\r\ntwo\n\nthree\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	k.Must("ignored", "produce", "lines", file)
	if got := k.Must("", "consume", "lines", "--exit"); got != "one\ntwo\n\nthree\n" {
		t.Errorf("consumed %q", got)
	}
}

func TestConsumePositionsAndFormats(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewKafka(t, kfake.SeedTopics(2, "log"))}
	var records []*kgo.Record
	for i := range 6 {
		records = append(records, &kgo.Record{
			Topic: "log", Partition: int32(i / 4), Key: []byte("k" + strconv.Itoa(i)), Value: []byte("v" + strconv.Itoa(i)),
			Headers: []kgo.RecordHeader{{Key: "n", Value: []byte(strconv.Itoa(i))}},
		})
	}
	records[2].Key, records[3].Value = nil, nil
	records[1].Value = []byte{0xff, 0x00}
	s.Produce(records...)
	at := func(args ...string) {
		s.Run("", append([]string{"consume", "log", "--partition", "0", "--exit"}, args...)...)
	}
	at("--format", `%t/%p@%o %T %k=%v [%h] %K %V%%\x21\n`)
	at("--from", "offset:2", "--format", `%o\n`)
	at("--from", "offset:99", "--format", `%o\n`)
	at("--from", "end-1", "--format", `%o\n`)
	at("--from", "end", "--format", `%o\n`)
	at("--from", "time:2023-11-14T22:13:21Z", "--format", `%o\n`)
	at("--from", "1700000003000", "--format", `%o\n`)
	at("--from", "-1h", "--format", `%o\n`)
	at("--max", "1", "--format", `%o\n`)
	at("--output", "json")
	at("--from", "soon")
	at("--from", "offset:x")
	at("--format", "%q")
	at("--format", `\q`)
	s.Run("", "consume", "log", "--partition", "9")
	s.Run("", "consume", "lgo")
	s.Run("", "consume", "log", "--group", "g", "--partition", "0")
	clitest.Golden(t, "consume", s.Text.String())
}

func TestConsumeGroupCommitsWhatItPrinted(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(2, "log"))
	for i := range 10 {
		k.Produce(&kgo.Record{Topic: "log", Partition: int32(i % 2), Value: []byte{byte('0' + i)}})
	}
	first := k.Must("", "consume", "log", "--group", "g", "--max", "3", "--format", "%v")
	second := k.Must("", "consume", "log", "--group", "g", "--exit", "--format", "%v")
	third := k.Must("", "consume", "log", "--group", "g", "--exit", "--format", "%v")
	got := strings.Split(first+second, "")
	slices.Sort(got)
	if len(first) != 3 || strings.Join(got, "") != "0123456789" || third != "" {
		t.Errorf("three runs printed %q, %q, %q", first, second, third)
	}
}

func TestGroupCommands(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewKafka(t, kfake.SeedTopics(2, "log"))}
	for i := range 10 {
		s.Produce(
			&kgo.Record{
				Topic: "log", Partition: int32(i % 2), Value: []byte("x"),
				Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i)*1000),
			},
		)
	}
	s.Run("", "group", "list")
	s.Run("", "group", "describe", "readers")
	s.Must("", "consume", "log", "--group", "readers", "--exit")
	s.Run("", "group", "describe", "readers")
	s.Run("", "group", "describe", "reader")
	s.Run("", "group", "reset-offsets", "readers")
	s.Run("", "group", "reset-offsets", "readers", "--to-earliest", "--to-latest")
	s.Run("", "group", "reset-offsets", "readers", "--to-earliest")
	s.Run("", "group", "reset-offsets", "readers", "--shift-by", "-2", "--topic", "log:1")
	s.Run("", "group", "reset-offsets", "readers", "--to-offset", "99", "--topic", "log:0", "--output", "json")
	s.Run("", "group", "reset-offsets", "readers", "--to-time", "2023-11-14T22:13:24Z", "--execute")
	s.Run("", "group", "reset-offsets", "readers", "--to-time", "1700000004")
	s.Run("", "group", "reset-offsets", "readers", "--to-latest", "--topic", "log:7")
	s.Run("", "group", "reset-offsets", "new", "--to-latest", "--topic", "log", "--execute")
	s.Run("", "group", "describe", "readers", "--output", "json")
	s.Run("", "group", "delete", "readers", "new")
	s.Run("", "group", "delete", "readers", "new", "--yes")
	s.Run("", "group", "delete", "readers")
	text := s.Text.String()
	// kfake places coordinators at random.
	clitest.Golden(t, "group", clitest.Coordinator.ReplaceAllString(text, "${1}N"))
}

func TestClusterStatus(t *testing.T) {
	k := clitest.NewKafka(t, kfake.SeedTopics(4, "log"))
	var status operator.Health
	clitest.Decode(t, k.Must("", "cluster", "status", "--nodes", "3", "--output", "json"), &status)
	leaders := 0
	for _, node := range status.Nodes {
		leaders += node.Leaders
		if node.State != "up" || node.Replicas != 4 || node.InSync != 4 {
			t.Errorf("node %+v", node)
		}
	}
	if !status.Healthy || leaders != 4 || status.Partitions != 4 || len(status.Nodes) != 3 {
		t.Errorf("status %+v", status)
	}
	stdout, _, code := k.Balsa("", "cluster", "status", "--nodes", "4")
	if code != cli.ExitFailed || !strings.Contains(stdout, "UNHEALTHY") ||
		!strings.Contains(stdout, "problem: 3 of 4 nodes are up") {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}

func TestClusterStatusJudges(t *testing.T) {
	status := operator.Health{
		Controller: -1, Leaderless: 1, UnderReplicated: 2, Unwritable: 1,
		Topics: 1, Partitions: 2, Internal: operator.Tally{Partitions: 16, UnderReplicated: 2},
		Nodes: []operator.Node{{ID: 1, State: "up", Disk: operator.Disk{Dir: "/data", Total: 1000}}, {ID: 2, State: "down: connection refused"}},
		Troubled: []operator.Troubled{
			{Topic: "log", Partition: 0, Problem: "leaderless", Leader: -1, Replicas: []int32{1, 2}},
			{Topic: "__consumer_offsets", Partition: 0, Problem: "under-replicated", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}},
			{Topic: "__consumer_offsets", Partition: 1, Problem: "under-replicated", Leader: 1, Replicas: []int32{2, 1}, ISR: []int32{1}},
		},
	}
	status.Judge(2)
	var text strings.Builder
	printHealth(&text, &status)
	clitest.Golden(t, "cluster-unhealthy", text.String())
}
