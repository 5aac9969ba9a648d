//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/test/harness"
)

// inProcess starts brokers in this process. before is called for each before it runs.
func inProcess(t *testing.T, n int, change func(*config.Config), before ...func(*server.Server)) []*server.Server {
	t.Helper()
	return inProcessOn(t, slices.Repeat([]platform.Platform{platform.OS()}, n), change, before...)
}

// inProcessOn is inProcess with one broker on each platform.
func inProcessOn(
	t *testing.T, on []platform.Platform, change func(*config.Config), before ...func(*server.Server),
) []*server.Server {
	t.Helper()
	ports, err := harness.FreePorts(len(on))
	must(t, err)
	var peers []config.Peer
	for i, port := range ports {
		peers = append(peers, config.Peer{ID: int32(i + 1), Address: fmt.Sprintf("127.0.0.1:%d", port)})
	}
	brokers, ended := make([]*server.Server, len(peers)), make(chan error, len(peers))
	ctx, stop := context.WithCancel(context.Background())
	dir := t.TempDir() // removed after the cleanup below
	t.Cleanup(func() {
		stop()
		for range brokers {
			must(t, <-ended)
		}
	})
	for i, p := range peers {
		c := config.Default()
		c.NodeID, c.Peers, c.PeerListen, c.Listen, c.DataDir = p.ID, peers, p.Address, "127.0.0.1:0", filepath.Join(dir, strconv.Itoa(i))
		c.PeerTLS = config.PeerTLSOff
		change(&c)
		brokers[i], err = server.NewOn(on[i], c, slog.New(slog.DiscardHandler))
		must(t, err)
		for _, prepare := range before {
			prepare(brokers[i])
		}
		go func() { ended <- brokers[i].Run(ctx) }()
	}
	for _, b := range brokers {
		<-b.Ready()
	}
	return brokers
}

// TestEveryBrokerServesEverything: a front end in a broker's process reaches all partitions and
// groups of the cluster, whichever broker leads them.
func TestEveryBrokerServesEverything(t *testing.T) {
	t.Parallel()
	brokers := inProcess(t, 3, func(*config.Config) {})
	caller := access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", Listener: "WEB", ClientID: "web"}
	const partitions = 6

	create := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "t", partitions, 3
	create.Topics, create.TimeoutMillis = append(create.Topics, topic), 10_000
	created := request[*kmsg.CreateTopicsResponse](t, brokers[0].Client(caller), create)
	must(t, kerr.ErrorForCode(created.Topics[0].ErrorCode))

	for i, b := range brokers {
		cl := b.Client(caller)
		produce := kmsg.NewPtrProduceRequest()
		to := kmsg.NewProduceRequestTopic()
		to.Topic = "t"
		fetch := kmsg.NewPtrFetchRequest()
		from := kmsg.NewFetchRequestTopic()
		from.Topic = "t"
		for p := range int32(partitions) {
			write := kmsg.NewProduceRequestTopicPartition()
			write.Partition, write.Records = p, batch.Build([][]byte{[]byte("value")}, 1000)
			to.Partitions = append(to.Partitions, write)
			read := kmsg.NewFetchRequestTopicPartition()
			read.Partition, read.PartitionMaxBytes = p, 1<<20
			from.Partitions = append(from.Partitions, read)
		}
		produce.Acks, produce.TimeoutMillis, produce.Topics = -1, 10_000, append(produce.Topics, to)
		written := request[*kmsg.ProduceResponse](t, cl, produce)
		for _, p := range written.Topics[0].Partitions {
			if p.ErrorCode != 0 || p.BaseOffset != int64(i) {
				t.Errorf("broker %d, partition %d: offset %d, error %d", i+1, p.Partition, p.BaseOffset, p.ErrorCode)
			}
		}
		fetch.MaxBytes, fetch.MinBytes, fetch.MaxWaitMillis, fetch.Topics = 10<<20, 1, 1000, append(fetch.Topics, from)
		read := request[*kmsg.FetchResponse](t, cl, fetch)
		for _, p := range read.Topics[0].Partitions {
			if p.ErrorCode != 0 || p.HighWatermark != int64(i+1) || len(p.RecordBatches) == 0 {
				t.Errorf("broker %d, partition %d: high watermark %d, error %d", i+1, p.Partition, p.HighWatermark, p.ErrorCode)
			}
		}
		for g := range 5 {
			commit := kmsg.NewPtrOffsetCommitRequest()
			of := kmsg.NewOffsetCommitRequestTopic()
			of.Topic, of.Partitions = "t", append(of.Partitions, kmsg.NewOffsetCommitRequestTopicPartition())
			commit.Group, commit.Topics, commit.Generation = fmt.Sprintf("group-%d-%d", i, g), append(commit.Topics, of), -1
			committed := request[*kmsg.OffsetCommitResponse](t, cl, commit)
			must(t, kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode))
		}
		if groups := request[*kmsg.ListGroupsResponse](t, cl, kmsg.NewPtrListGroupsRequest()).Groups; len(groups) != 5*(i+1) {
			t.Errorf("broker %d lists %d groups", i+1, len(groups))
		}
	}
}

func request[R kmsg.Response](t *testing.T, cl kmsg.Requestor, req kmsg.Request) R {
	t.Helper()
	resp, err := cl.Request(within(t), req)
	must(t, err)
	return resp.(R)
}

// Package queue works without a connection, on every broker: a message can be sent to one, received
// at the second and acknowledged at the third.
func TestQueuesInTheProcess(t *testing.T) {
	t.Parallel()
	brokers := inProcess(t, 3, func(*config.Config) {})
	queues := make([]*queue.Queues, len(brokers))
	for i, b := range brokers {
		queues[i] = queue.New(b.Client(access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", ClientID: "web"}))
	}
	_, err := queues[0].Create(within(t), queue.Spec{Name: "jobs", Partitions: 6})
	must(t, err)
	const rounds = 30
	var running sync.WaitGroup
	for i := range brokers {
		running.Go(func() {
			for n := range rounds {
				must(t, queues[i].Send(within(t), "jobs", &kgo.Record{Value: fmt.Appendf(nil, "%d-%d", i, n)}).FirstErr())
			}
		})
	}
	seen := map[string]bool{}
	for i := 0; len(seen) < rounds*len(brokers); i++ {
		messages, err := queues[i%3].Receive(within(t), "jobs", queue.ReceiveOptions{Max: 10, Wait: 10 * time.Second})
		must(t, err)
		for _, message := range messages {
			if seen[string(message.Value)] || message.Deliveries != 1 {
				t.Errorf("message %s: delivery %d", message.Value, message.Deliveries)
			}
			seen[string(message.Value)] = true
			for _, err := range queues[(i+1)%3].Acknowledge(within(t), message.Receipt) {
				t.Error(err)
			}
		}
	}
	running.Wait()
	stats, err := queues[2].Stats(within(t))
	must(t, err)
	for _, s := range stats {
		if s.Queue == "jobs" && (s.Waiting != 0 || s.InFlight != 0) {
			t.Errorf("%+v", s)
		}
	}
}

// The broker checks the rights of the caller that a front end names.
func TestCallersHaveTheirOwnRights(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(c *config.Config) { c.Authorize, c.SuperUsers = true, []string{"User:admin"} })[0]
	as := func(user string) *queue.Queues {
		return queue.New(broker.Client(access.Caller{Principal: acl.User(user), Host: "/127.0.0.1", ClientID: "web"}))
	}
	_, err := as("admin").Create(within(t), queue.Spec{Name: "jobs"})
	must(t, err)
	must(t, as("admin").Send(within(t), "jobs", &kgo.Record{Value: []byte("one")}).FirstErr())
	if _, err := as("bob").Receive(within(t), "jobs", queue.ReceiveOptions{}); !errors.Is(err, kerr.GroupAuthorizationFailed) {
		t.Errorf("bob receives: %v", err)
	}
	if err := as("bob").Send(within(t), "jobs", &kgo.Record{Value: []byte("two")}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("bob sends: %v", err)
	}
	if queues, err := as("bob").List(within(t)); err != nil || len(queues) > 0 {
		t.Errorf("bob lists %v, %v", queues, err)
	}
	if queues, err := as("admin").List(within(t)); err != nil || len(queues) != 2 {
		t.Errorf("admin lists %v, %v", queues, err)
	}
}
