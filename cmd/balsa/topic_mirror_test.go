package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// standbyWith returns a node with the mirror t of an address, and a client. The mirror has two records.
func standbyWith(t *testing.T, address string) (*clitest.Kafka, *kgo.Client) {
	k := clitest.NewBalsa(t)
	source := mirroring.Source{Cluster: "old", Address: address}
	k.Must("", "topic", "create", "t", "-p", "1", "-c", mirroring.ConfigSource+"="+source.Config())
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Brokers))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	topic, err := (&operator.Cluster{Client: client}).Topic(t.Context(), "t")
	if err != nil {
		t.Fatal(err)
	}
	p := kmsg.ProduceRequestTopicPartition{Records: batch.Build([][]byte{[]byte("a"), []byte("b")}, 4e12)}
	p.UnknownTags.Set(tagged.MirrorWrite, wire.Append(nil, &mirroring.Write{}))
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: "t", TopicID: topic.ID, Partitions: []kmsg.ProduceRequestTopicPartition{p}},
	}
	resp, err := req.RequestWith(t.Context(), client)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	return k, client
}

// shows checks that a command's output contains a text.
func shows(k *clitest.Kafka, text string, args ...string) {
	k.Helper()
	if stdout, stderr, _ := k.Balsa("", args...); !strings.Contains(stdout, text) {
		k.Errorf("balsa %s lacks %q:\n%s%s", strings.Join(args, " "), text, stdout, stderr)
	}
}

func TestCommandsShowAMirror(t *testing.T) {
	t.Parallel()
	k, _ := standbyWith(t, "kafka-1:9092")
	shows(k, "mirror of kafka-1:9092", "topic", "list")
	shows(k, "mirror of kafka-1:9092", "topic", "describe", "t")
	shows(k, `"source": "kafka-1:9092"`, "topic", "describe", "t", "-o", "json")
	k.Try("x\n", "produce", "t").Exits(cli.ExitFailed, "topic t is a mirror of kafka-1:9092", "balsa mirror promote")

	k.Must(k.Must("", "topic", "export", "t"), "topic", "import", "--to", "imported")
	k.Must("x\n", "produce", "imported")

	k.Must("", "topic", "alter", "t", "-c", mirroring.ConfigPromoted+"=1800000000000")
	shows(k, "promoted 2027-01-15 08:00 UTC (was a mirror of kafka-1:9092)", "topic", "describe", "t")
	shows(k, `"promoted": "2027-01-15T08:00:00Z"`, "topic", "list", "-o", "json")
	k.Must("x\n", "produce", "t")
	if file := k.Must("", "topic", "export", "t"); strings.Contains(file, "mirror") {
		t.Errorf("the export has a config of the mirror: %s", file)
	}
}

func TestSourceOfAMirrorStaysText(t *testing.T) {
	t.Parallel()
	k, _ := standbyWith(t, "a\x1b[2J\nforged")
	for _, args := range [][]string{{"topic", "list"}, {"topic", "describe", "t"}, {"produce", "t"}} {
		stdout, stderr, _ := k.Balsa("x\n", args...)
		all := stdout + stderr
		if !strings.Contains(all, "forged") || strings.Contains(all, "\x1b") || strings.Contains(all, "\nforged") {
			t.Errorf("%v: %q", args, all)
		}
	}
}

func TestDoctorExpectsNoConsumersOfAMirror(t *testing.T) {
	t.Parallel()
	k, client := standbyWith(t, "kafka-1:9092")
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 1, -1)
	for _, group := range []string{"billing", mirroring.NotesGroup} {
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
	}
	shows(k, "no records wait for a group without consumers", "doctor")
	k.Must("", "topic", "alter", "t", "-c", mirroring.ConfigPromoted+"=1")
	shows(k, "records wait for groups without consumers: billing (1)\n", "doctor")
}
