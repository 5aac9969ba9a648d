package recordcmd

import (
	"bufio"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
)

// A partition that is added while the command runs is read from its first record, for every value
// of --from.
func TestConsumeSeesNewPartitions(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	// A new client for each step knows the partitions of the moment.
	newClient := func() *kgo.Client {
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	produce := func(partition int32, values ...string) {
		client := newClient()
		for _, value := range values {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "log", Partition: partition, Value: []byte(value)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	produce(0, "old", "last")
	cmd := ConsumeCmd{
		Connection: connect.Connection{Brokers: cluster.ListenAddrs(), Timeout: 10 * time.Second},
		Topics:     []string{"log"}, From: "end-1", Follow: true, Output: "text", Max: 3, interval: 10 * time.Millisecond,
	}
	pipe, out := io.Pipe()
	go func() {
		err := cmd.Run(t.Context(), &cli.Streams{In: strings.NewReader(""), Out: out, Err: io.Discard})
		_ = out.CloseWithError(err)
	}()
	lines := bufio.NewScanner(pipe)
	var got []string
	for lines.Scan() {
		if got = append(got, lines.Text()); len(got) == 1 {
			if _, err := kadm.NewClient(newClient()).UpdatePartitions(t.Context(), 2, "log"); err != nil {
				t.Fatal(err)
			}
			produce(1, "a", "b")
		}
	}
	if strings.Join(got, " ") != "last a b" || lines.Err() != nil {
		t.Errorf("printed %q, %v", got, lines.Err())
	}
}

// In a group, only partitions that are new and have no commit begin at their start.
func TestNewPartitionsInGroup(t *testing.T) {
	n := watchPartitions([]operator.Topic{{Name: "log", Partitions: []kmsg.MetadataResponseTopicPartition{{Partition: 0}, {Partition: 1}}}})
	end, start, committed := kgo.NewOffset().AtEnd(), kgo.NewOffset().AtStart(), kgo.NewOffset().At(7)
	got := n.adjust(end, map[string]map[int32]kgo.Offset{"log": {0: end, 1: committed, 2: end, 3: committed}})
	if want := map[int32]kgo.Offset{0: end, 1: committed, 2: start, 3: committed}; !reflect.DeepEqual(got["log"], want) {
		t.Errorf("adjusted to %v, want %v", got["log"], want)
	}
}
