package observe

import (
	"errors"
	"log/slog"
	"reflect"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
	"balsa/server/partition"
	"balsa/server/queue/share"
)

const queue = "jobs"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newQueue returns a node whose queue has a group, and messages in several segments.
func newQueue(t *testing.T, files *log.OpenFiles) (*partition.Manager, *partition.Partition) {
	logger, c := slog.New(slog.DiscardHandler), config.Default()
	host, err := raft.NewHost(raft.HostConfig{Node: 1, Dir: t.TempDir(), Logger: logger})
	must(t, err)
	m, err := partition.NewManager(partition.ManagerConfig{
		Peers: new(peertest.Network).Node(1),
		Node:  1, Dir: "data", FS: vfs.NewMem(), OpenFiles: files, Syncer: raft.NewSyncer(1), Host: host,
		Resolver: metadata.NewResolver(&c), Logger: logger, Now: time.Now, RetentionCheck: time.Minute,
	})
	must(t, err)
	t.Cleanup(func() { must(t, errors.Join(m.Close(), host.Close())) })
	image, topic := metadata.NewImage(), &metadata.Topic{
		ID: metadata.TopicID{7}, Name: queue, Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1}}},
		Configs: map[string]string{"cleanup.policy": "ack", "internal.segment.bytes": "1024"},
	}
	image.SetTopic(topic)
	m.Sync(image)
	time.Sleep(time.Minute)
	p, err := m.Get(topic.ID, 0)
	must(t, err)
	must(t, p.ShareInitialize(t.Context(), queue, share.Epoch{}))
	for range 10 {
		record := batch.Record{Key: []byte("k"), Value: make([]byte, 1000), Timestamp: time.Now().UnixMilli()}
		b, err := batch.BuildRecords([]batch.Record{record}, batch.BuildOptions{})
		must(t, err)
		appended, err := p.Produce(partition.Sender{}, b, nil)
		must(t, err)
		_, err = appended.Wait(t.Context())
		must(t, err)
	}
	return m, p
}

// look calls every method of a view, with the queue's group and ample limits.
func look(p Partition) {
	arguments := map[reflect.Kind]any{
		reflect.String: queue, reflect.Bool: true, reflect.Int: 100, reflect.Struct: time.Now().Add(time.Hour),
	}
	for _, method := range reflect.ValueOf(p).Methods() {
		var in []reflect.Value
		for parameter := range method.Type().Ins() {
			in = append(in, reflect.ValueOf(arguments[parameter.Kind()]))
		}
		method.Call(in)
	}
}

// test/arch checks that no method hurries an election.
func TestLookingCausesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := log.NewOpenFiles(100)
		m, p := newQueue(t, files)
		p.Delivery().Tick()
		time.Sleep(time.Hour)
		synctest.Wait()
		idle, err := p.Idle()
		must(t, err)
		index, goroutines := m.Group(p.ID).Standing().LastIndex, runtime.NumGoroutine()

		var waiting int64
		for view := range Queues(m) {
			look(view)
			waiting += view.Depths(time.Time{})[0].Waiting
		}
		synctest.Wait()

		if waiting != 10 || idle.All < time.Hour {
			t.Fatalf("%d messages wait, and the queue was idle for %v", waiting, idle)
		}
		if now, err := p.Idle(); now != idle || err != nil {
			t.Errorf("the queue was idle for %v, and is now for %v (%v)", idle, now, err)
		}
		if now := m.Group(p.ID).Standing().LastIndex; now != index {
			t.Errorf("the log has grown from entry %d to %d", index, now)
		}
		if now := runtime.NumGoroutine(); now > goroutines {
			t.Errorf("%d goroutines have become %d", goroutines, now)
		}
		if must(t, m.Close()); files.Open() > 0 { // a file that is still in use outlasts its log
			t.Errorf("%d files stay open", files.Open())
		}
	})
}
