package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// standbyWith returns a node with the mirror t of an address, and a client. The mirror has two records.
func standbyWith(t *testing.T, address string) (*kafka, *kgo.Client) {
	k := newBalsa(t)
	source := mirroring.Source{Cluster: "old", Address: address}
	k.must("", "topic", "create", "t", "-p", "1", "-c", mirroring.ConfigSource+"="+source.Config())
	client, err := kgo.NewClient(kgo.SeedBrokers(k.brokers))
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
func (k *kafka) shows(text string, args ...string) {
	k.Helper()
	if stdout, stderr, _ := k.balsa("", args...); !strings.Contains(stdout, text) {
		k.Errorf("balsa %s lacks %q:\n%s%s", strings.Join(args, " "), text, stdout, stderr)
	}
}

func TestCommandsShowAMirror(t *testing.T) {
	t.Parallel()
	k, _ := standbyWith(t, "kafka-1:9092")
	k.shows("mirror of kafka-1:9092", "topic", "list")
	k.shows("mirror of kafka-1:9092", "topic", "describe", "t")
	k.shows(`"source": "kafka-1:9092"`, "topic", "describe", "t", "-o", "json")
	k.try("x\n", "produce", "t").exits(cli.ExitFailed, "topic t is a mirror of kafka-1:9092", "balsa mirror promote")

	k.must(k.must("", "topic", "export", "t"), "topic", "import", "--to", "imported")
	k.must("x\n", "produce", "imported")

	k.must("", "topic", "alter", "t", "-c", mirroring.ConfigPromoted+"=1800000000000")
	k.shows("promoted 2027-01-15 08:00 UTC (was a mirror of kafka-1:9092)", "topic", "describe", "t")
	k.shows(`"promoted": "2027-01-15T08:00:00Z"`, "topic", "list", "-o", "json")
	k.must("x\n", "produce", "t")
	if file := k.must("", "topic", "export", "t"); strings.Contains(file, "mirror") {
		t.Errorf("the export has a config of the mirror: %s", file)
	}
}

func TestSourceOfAMirrorStaysText(t *testing.T) {
	t.Parallel()
	k, _ := standbyWith(t, "a\x1b[2J\nforged")
	for _, args := range [][]string{{"topic", "list"}, {"topic", "describe", "t"}, {"produce", "t"}} {
		stdout, stderr, _ := k.balsa("x\n", args...)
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
	k.shows("no records wait for a group without consumers", "doctor")
	k.must("", "topic", "alter", "t", "-c", mirroring.ConfigPromoted+"=1")
	k.shows("records wait for groups without consumers: billing (1)\n", "doctor")
}
