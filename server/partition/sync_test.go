package partition

import (
	"fmt"
	"log/slog"
	"path"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
)

// manyTopics returns an image of topics with the given number of partitions each. None of them is
// on node 1.
func manyTopics(topics, partitions int) *metadata.Image {
	var records []metadata.Record
	for n := range topics {
		t := metadata.Topic{ID: metadata.TopicID{1, byte(n >> 8), byte(n)}, Name: fmt.Sprint("t", n)}
		for range partitions {
			t.Partitions = append(t.Partitions, metadata.Partition{Replicas: []raft.NodeID{2}})
		}
		records = append(records, metadata.TopicCreated{Topic: t})
	}
	return metadata.NewImage().Apply(1, records)
}

// newIdleManager returns a manager without replicas.
func newIdleManager(tb testing.TB) *Manager {
	tb.Helper()
	fs := vfs.NewMem()
	if err := fs.MkdirAll("data"); err != nil {
		tb.Fatal(err)
	}
	m, err := NewManager(ManagerConfig{
		Peers: new(peertest.Network).Node(1),
		Node:  1, Dir: "data", FS: fs, Resolver: defaults(), Logger: slog.New(slog.DiscardHandler), Now: time.Now,
	})
	if err != nil {
		tb.Fatal(err)
	}
	return m
}

// Sync looks at changed topics only, however many partitions there are.
func TestSyncLooksAtWhatChanged(t *testing.T) {
	m, value := newIdleManager(t), "1000"
	image := manyTopics(100, 10)
	version := image.Version
	for _, step := range []struct {
		what   string
		record metadata.Record
		want   int
	}{
		{"the first image", nil, 1000},
		{"a producer id block", metadata.ProducerIDsAllocated{Next: 1000}, 0},
		{"a topic's config", metadata.ConfigChanged{
			Scope: metadata.ScopeTopic, Topic: metadata.TopicID{1, 0, 7},
			Key: "retention.ms", Value: &value,
		}, 10},
		{"a topic less", metadata.TopicDeleted{ID: metadata.TopicID{1, 0, 8}}, 10},
		{"a config of all brokers", metadata.ConfigChanged{
			Scope: metadata.ScopeBroker, Broker: raft.NoNode,
			Key: "log.retention.ms", Value: &value,
		}, 990},
	} {
		if step.record != nil {
			version++
			image = image.Apply(version, []metadata.Record{step.record})
		}
		if got := m.follow(image); got != step.want {
			t.Errorf("%s: looked at %d partitions, want %d", step.what, got, step.want)
		}
	}
}

// newFullManager returns a manager with the replicas of manyTopics, which have no Raft groups.
func newFullManager(tb testing.TB, topics, partitions int) (*Manager, *metadata.Image) {
	tb.Helper()
	m, image := newIdleManager(tb), manyTopics(topics, partitions)
	for _, t := range image.Topics() {
		for n := range t.Partitions {
			t.Partitions[n].Replicas = []raft.NodeID{m.Node}
			r := &localReplica{id: raft.GroupID{Topic: t.ID, Partition: int32(n)}}
			var err error
			if r.plog, _, err = log.Open(path.Join(m.logsDir, r.id.String()), log.Options{FS: m.FS}); err != nil {
				tb.Fatal(err)
			}
			r.partition = m.newPartition(r, t, metadata.TopicConfig{})
			m.replicas[r.id] = r
		}
	}
	m.image.Store(image)
	return m, image
}

// BenchmarkSync changes the config of one topic among 9,000 partitions, all of them on this node.
func BenchmarkSync(b *testing.B) {
	m, image := newFullManager(b, 900, 10)
	value := "1000"
	change := []metadata.Record{
		metadata.ConfigChanged{
			Scope: metadata.ScopeTopic, Topic: metadata.TopicID{1, 0, 7}, Key: "retention.ms", Value: &value,
		},
	}
	for version := image.Version + 1; b.Loop(); version++ {
		image = image.Apply(version, change)
		m.Sync(image)
	}
}
