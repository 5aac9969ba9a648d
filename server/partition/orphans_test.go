package partition

import (
	"log/slog"
	"path"
	"testing"

	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
)

// Orphans are judged by the newest image. An older one, from the caller or from the last Sync, may
// lack a topic, whose records would then be deleted.
func TestOrphansAreJudgedByTheNewestImage(t *testing.T) {
	const node = raft.NodeID(1)
	topic := &metadata.Topic{
		ID: metadata.TopicID{7}, Name: "kept", Partitions: []metadata.Partition{{Replicas: []raft.NodeID{node}}},
	}
	older, newer := metadata.NewImage(), metadata.NewImage()
	older.Version, newer.Version = 3, 4
	newer.SetTopic(topic)
	for name, c := range map[string]struct{ synced, given *metadata.Image }{
		"synced lags behind": {older, newer},
		"given lags behind":  {newer, older},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewMem()
			if err := fs.MkdirAll("data"); err != nil {
				t.Fatal(err)
			}
			m, err := NewManager(
				ManagerConfig{
					Peers: new(peertest.Network).Node(1), Node: node, Dir: "data", FS: fs, Resolver: defaults(),
					Logger: slog.New(slog.DiscardHandler),
				},
			)
			if err != nil {
				t.Fatal(err)
			}
			dir := path.Join(m.logsDir, raft.GroupID{Topic: topic.ID}.String())
			if err := fs.MkdirAll(dir); err != nil {
				t.Fatal(err)
			}
			m.image.Store(c.synced)
			if err := m.RemoveOrphans(c.given); err != nil {
				t.Fatal(err)
			}
			if kept, err := fs.Exists(dir); err != nil || !kept {
				t.Errorf("the replica's directory exists: %v, %v", kept, err)
			}
		})
	}
}

func TestSyncIgnoresAnOlderImage(t *testing.T) {
	fs := vfs.NewMem()
	if err := fs.MkdirAll("data"); err != nil {
		t.Fatal(err)
	}
	m, err := NewManager(
		ManagerConfig{
			Peers: new(peertest.Network).Node(1), Node: 1, Dir: "data", FS: fs, Resolver: defaults(),
			Logger: slog.New(slog.DiscardHandler),
		},
	)
	if err != nil {
		t.Fatal(err)
	}
	older, newer := metadata.NewImage(), metadata.NewImage()
	older.Version, newer.Version = 3, 4
	m.Sync(newer)
	m.Sync(older)
	if got := m.image.Load(); got != newer {
		t.Errorf("version %d is in force, want %d", got.Version, newer.Version)
	}
}

func defaults() *metadata.Resolver {
	c := config.Default()
	return metadata.NewResolver(&c)
}
