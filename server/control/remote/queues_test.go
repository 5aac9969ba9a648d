package remote

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"balsa/internal/throttle"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
	"balsa/server/partition"
)

// A warning is logged if queues are not cleaned up for long, and repeated at intervals.
func TestQueuesComplain(t *testing.T) {
	var said strings.Builder
	q := &Queues{Config: Config{Logger: slog.New(slog.NewTextHandler(&said, nil))}}
	start := time.Now()
	for seconds, want := range map[int]int{1: 0, 59: 0, 61: 1, 119: 1, 122: 2} {
		q.warning = throttle.LogLine{}
		said.Reset()
		for s := range seconds + 1 {
			q.complain(start.Add(time.Duration(s)*time.Second), errShards)
		}
		if got := strings.Count(said.String(), "cannot be deleted"); got != want {
			t.Errorf("said %d times in %d s, want %d", got, seconds, want)
		}
	}
}

// A broker with older metadata may not know the topic or all its partitions, nor the groups that
// need its records. So it must not answer, and all records stay. That also holds for a caller whose basis
// names no version.
func TestFloorsOfBrokersThatLag(t *testing.T) {
	const node, other = 1, 2
	at := func(version uint64) func() *metadata.Image {
		image := metadata.NewImage()
		image.Version = version
		image.Brokers[other] = metadata.Broker{ID: other}
		image.SetTopic(&metadata.Topic{
			ID: metadata.CoordinatorTopic, Partitions: make([]metadata.Partition, 1),
		})
		return func() *metadata.Image { return image }
	}
	floors := []coordinator.CommittedFloor{{Topic: metadata.TopicID{1}, Partition: 0, Offset: 5}}
	for _, version := range []uint64{9, 10, 11} {
		var network peertest.Network
		there := &Queues{
			Config: Config{Image: at(version)},
			committed: func([]metadata.TopicID) ([]int32, []coordinator.CommittedFloor) {
				return []int32{0}, floors
			},
		}
		state := peer.State{Version: func() uint64 { return version }}
		peer.Handle(network.NodeWithState(other, state), floorsService, there.serve)
		here := &Queues{
			Config:    Config{Peers: network.NodeWithState(node, peer.State{}), Image: at(10)},
			committed: func([]metadata.TopicID) ([]int32, []coordinator.CommittedFloor) { return nil, nil },
		}
		got, err := here.floors(t.Context(), map[metadata.TopicID]struct{}{{1}: {}})
		used, unused := metadata.TopicPartition{
			Topic: metadata.TopicID{1},
		}, metadata.TopicPartition{
			Topic: metadata.TopicID{2},
		}
		if version < 10 {
			if !errors.Is(err, errShards) || got.of(unused) != 0 {
				t.Errorf("version %d: %v, %v", version, got, err)
			}
			continue
		}
		if err != nil || got.of(used) != 5 || got.of(unused) != partition.NothingNeeded {
			t.Errorf("version %d: %v, %v", version, got, err)
		}
	}
}
