package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/archive/backup"
	"balsa/internal/archive/health"
	"balsa/internal/archive/store"
	"balsa/internal/archive/verdict"
	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/partition"
)

// TopicsConfig configures Topics. All fields are required.
type TopicsConfig struct {
	Node     raft.NodeID
	FS       vfs.FS
	Dir      string // for logs that are not complete; it is emptied
	Archive  *store.Opened
	Resolver *cluster.Resolver
	Image    func() *cluster.Image
	Health   *health.Board
	Logger   *slog.Logger
}

// Topics carries out the cluster.RestoreOrders of a running node, one topic at a time. It is safe
// for concurrent use.
type Topics struct {
	TopicsConfig
	wake chan struct{}

	mu    sync.Mutex               // guards ready
	ready map[cluster.TopicID]bool // the topics that were asked for; true when their logs are in Dir
}

// NewTopics returns Topics. After a restart the work begins anew.
func NewTopics(c TopicsConfig) (*Topics, error) {
	return &Topics{TopicsConfig: c, wake: make(chan struct{}, 1), ready: map[cluster.TopicID]bool{}}, c.FS.RemoveAll(c.Dir)
}

// Take implements partition.ManagerConfig.Restore.
func (t *Topics) Take(topic *cluster.Topic, number int32, dir string) error {
	t.mu.Lock()
	ready, known := t.ready[topic.ID]
	t.ready[topic.ID] = ready
	t.mu.Unlock()
	if !known {
		select {
		case t.wake <- struct{}{}:
		default:
		}
	}
	if !ready {
		return partition.ErrRestoring
	}
	from := path.Join(t.topicDir(topic.ID), raft.GroupID{Topic: topic.ID, Partition: number}.String())
	if exists, err := t.FS.Exists(from); !exists {
		return err // the partition begins empty
	}
	if err := t.FS.Rename(from, dir); err != nil {
		return err
	}
	return t.FS.SyncDir(path.Dir(dir))
}

func (t *Topics) topicDir(id cluster.TopicID) string {
	return path.Join(t.Dir, fmt.Sprintf("%x", id[:]))
}

// retryPause is the time between two attempts, and between two looks for deleted topics.
const retryPause = 10 * time.Second

// Run works until ctx ends.
func (t *Topics) Run(ctx context.Context) {
	for ctx.Err() == nil {
		for _, topic := range t.due() {
			err := t.restore(ctx, topic)
			t.Health.Report(health.Restore, topic.Name, err)
			t.mu.Lock()
			t.ready[topic.ID] = err == nil
			t.mu.Unlock()
		}
		select {
		case <-t.wake:
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
}

// due returns the topics to restore, and forgets deleted ones.
func (t *Topics) due() (due []*cluster.Topic) {
	var deleted []cluster.TopicID
	t.mu.Lock()
	image := t.Image()
	for id, ready := range t.ready {
		if topic := image.Topics[id]; topic == nil {
			deleted = append(deleted, id)
			delete(t.ready, id)
		} else if !ready {
			due = append(due, topic)
		}
	}
	t.mu.Unlock()
	for _, id := range deleted {
		_ = t.FS.RemoveAll(t.topicDir(id)) // or else at the next start
	}
	return due
}

// restore writes the logs of the topic's partitions that this node founds.
func (t *Topics) restore(ctx context.Context, topic *cluster.Topic) error {
	var watch sync.WaitGroup
	defer watch.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watch.Go(func() {
		timers.Every(ctx, time.Second, func() {
			if t.Image().Topics[topic.ID] == nil {
				cancel()
			}
		})
	})
	order, _ := topic.RestoreOrder()
	t.Logger.Info("restoring a topic from the backup", "topic", topic.Name, "point", backup.FormatTime(order.Point))
	plan, err := t.plan(ctx, order)
	if err != nil {
		return err
	}
	at := Place{FS: t.FS, Source: t.Archive, Archive: t.Archive, Partial: order.Partial, Progress: new(atomic.Int64)}
	logs := newPartitions(at, plan, t.topicDir(topic.ID))
	defer logs.close()
	if err := errors.Join(t.FS.RemoveAll(logs.dir), t.add(logs, topic)); err != nil {
		return err
	}
	if err := logs.replay(ctx, func(*backup.Group) backup.Target { return backup.Target{} }); err != nil {
		return err
	}
	// No coordinator knows the new topic, so none would end its transactions.
	err = logs.finish(ctx, func(raft.GroupID) verdict.Judge { return func(int64, int16) verdict.Outcome { return verdict.Abort } })
	if err == nil {
		t.Logger.Info("restored a topic from the backup", "topic", topic.Name, "partitions", len(logs.all), "losses", len(plan.Losses))
	}
	return err
}

func (t *Topics) plan(ctx context.Context, order cluster.RestoreOrder) (*backup.Plan, error) {
	reader, err := backup.NewReader(ctx, t.Archive)
	if err != nil {
		return nil, err
	}
	plan, err := reader.Plan(ctx, order.Point, func(old *cluster.Topic) bool { return old.ID == order.Topic && !old.Internal() })
	if err == nil && len(plan.Groups) == 0 {
		err = fmt.Errorf("the backup of this cluster has no topic %s at %s: delete the new topic", order.Topic, backup.FormatTime(order.Point))
	}
	return plan, err
}

func (t *Topics) add(logs *partitions, topic *cluster.Topic) error {
	config := t.Resolver.TopicConfig(t.Image(), topic)
	voters := []raft.NodeID{t.Node}
	for _, g := range logs.plan.Groups {
		if n := g.ID.Partition; int(n) < len(topic.Partitions) && slices.Equal(topic.Partitions[n].Original(), voters) {
			if err := logs.add(g, raft.GroupID{Topic: topic.ID, Partition: n}, voters, config); err != nil {
				return err
			}
		}
	}
	return nil
}
