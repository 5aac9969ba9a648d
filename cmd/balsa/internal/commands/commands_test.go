package commands

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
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
