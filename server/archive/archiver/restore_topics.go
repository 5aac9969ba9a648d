package archiver

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/health"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

// topicRestorerConfig configures a topicRestorer. Only DiskUsage is optional.
type topicRestorerConfig struct {
	Node      raft.NodeID
	FS        vfs.FS
	Dir       string // for logs that are not complete; it is emptied
	Archive   *store.Opened
	Resolver  *metadata.Resolver
	Image     func() *metadata.Image
	Health    *health.Board
	Logger    *slog.Logger
	DiskUsage platform.DiskUsage
}

// topicRestorer carries out the metadata.RestoreOrders of a running node, one topic at a time. It is
// safe for concurrent use.
type topicRestorer struct {
	topicRestorerConfig
	wake chan struct{}

	mu   sync.Mutex                      // guards jobs
	jobs map[metadata.TopicID]restoreJob // the topics that were asked for
}

// restoreJob is the restore of one topic.
type restoreJob struct {
	name  string
	ready bool  // the logs are in Dir
	final error // a failure that another attempt would repeat
}

// isFinal reports whether the backup lacks something that a restore needs.
func isFinal(err error) bool {
	return errors.Is(err, backup.ErrIncomplete) || errors.Is(err, backup.ErrNoBackup) || errors.Is(err, errNoTopic)
}

var errNoTopic = errors.New("the backup of this cluster has no such topic")

// newTopicRestorer returns a topicRestorer. After a restart the work begins anew.
func newTopicRestorer(c topicRestorerConfig) (*topicRestorer, error) {
	return &topicRestorer{
		topicRestorerConfig: c, wake: make(chan struct{}, 1),
		jobs: map[metadata.TopicID]restoreJob{},
	}, c.FS.RemoveAll(c.Dir)
}

// Take implements partition.ManagerConfig.Restore.
func (t *topicRestorer) Take(topic *metadata.Topic, number int32, dir string) error {
	t.mu.Lock()
	j, known := t.jobs[topic.ID]
	if !known {
		t.jobs[topic.ID] = restoreJob{name: topic.Name}
	}
	t.mu.Unlock()
	if !known {
		select {
		case t.wake <- struct{}{}:
		default:
		}
	}
	if !j.ready {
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

func (t *topicRestorer) topicDir(id metadata.TopicID) string {
	return path.Join(t.Dir, fmt.Sprintf("%x", id[:]))
}

// restoreRetryPause is the time between two attempts, and between two looks for deleted topics.
const restoreRetryPause = 10 * time.Second

// Run works until ctx ends. It repeats a failed restore, unless the backup lacks something. That
// failure stays on the health board until the topic is deleted or the node restarts.
func (t *topicRestorer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		for _, topic := range t.due() {
			err := t.restore(ctx, topic)
			j := restoreJob{name: topic.Name, ready: err == nil}
			if isFinal(err) {
				err = fmt.Errorf("%w; the node has given up: delete the topic, and restore it again", err)
				j.final = err
			} else if errors.Is(err, vfs.ErrNoSpace) {
				err = fmt.Errorf("%w; the node tries again: free space on its disk, or delete the topic", err)
			}
			if err != nil { // the other topics need the space
				_ = t.FS.RemoveAll(t.topicDir(topic.ID)) // or else at the next attempt or start
			}
			t.Health.Report(health.Restore, topic.Name, err)
			t.mu.Lock()
			t.jobs[topic.ID] = j
			t.mu.Unlock()
		}
		select {
		case <-t.wake:
		case <-time.After(restoreRetryPause):
		case <-ctx.Done():
		}
	}
}

// due returns the topics to restore. It forgets deleted ones with their failures, and renews the
// reports of final failures.
func (t *topicRestorer) due() (due []*metadata.Topic) {
	t.mu.Lock()
	image, jobs := t.Image(), maps.Clone(t.jobs)
	maps.DeleteFunc(t.jobs, func(id metadata.TopicID, _ restoreJob) bool { return image.TopicByID(id) == nil })
	t.mu.Unlock()
	for id, j := range jobs {
		switch topic := image.TopicByID(id); {
		case topic == nil:
			t.Health.Report(health.Restore, j.name, nil)
			_ = t.FS.RemoveAll(t.topicDir(id)) // or else at the next start
		case j.final != nil:
			t.Health.Report(health.Restore, j.name, j.final)
		case !j.ready:
			due = append(due, topic)
		}
	}
	return due
}

// restore writes the logs of the topic's partitions that this node founds.
func (t *topicRestorer) restore(ctx context.Context, topic *metadata.Topic) error {
	var watch sync.WaitGroup
	defer watch.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watch.Go(func() {
		timers.Every(ctx, time.Second, func() {
			if t.Image().TopicByID(topic.ID) == nil {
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
	at := RestoreSite{
		FS: t.FS, Source: t.Archive, Archive: t.Archive, Partial: order.Partial, Progress: new(atomic.Int64),
		DiskUsage: t.DiskUsage,
	}
	logs := newRestoredLogs(at, plan, t.topicDir(topic.ID))
	defer logs.close()
	logs.rename = topic.Name
	if err := errors.Join(t.FS.RemoveAll(logs.dir), t.add(logs, topic)); err != nil {
		return err
	}
	if err := logs.replay(ctx, nil); err != nil {
		return err
	}
	// No coordinator knows the new topic, so none would end its transactions.
	err = logs.finish(ctx, func(raft.GroupID) verdict.Judge { return func(int64, int16) verdict.Outcome { return verdict.Abort } })
	if err == nil {
		t.Logger.Info("restored a topic from the backup", "topic", topic.Name, "partitions", len(logs.all), "losses", len(plan.Losses))
	}
	return err
}

func (t *topicRestorer) plan(ctx context.Context, order metadata.RestoreOrder) (*backup.Plan, error) {
	reader, err := backup.NewReader(ctx, t.Archive, order.Point)
	if err != nil {
		return nil, err
	}
	plan, err := reader.Plan(
		ctx, order.Point, func(old *metadata.Topic) bool { return old.ID == order.Topic && !old.Internal() },
	)
	if err == nil && len(plan.Groups) == 0 {
		err = fmt.Errorf("%w: id %s at %s", errNoTopic, order.Topic, backup.FormatTime(order.Point))
	}
	return plan, err
}

func (t *topicRestorer) add(logs *restoredLogs, topic *metadata.Topic) error {
	config := t.Resolver.TopicConfig(t.Image(), topic)
	voters := []raft.NodeID{t.Node}
	for _, g := range logs.plan.Groups {
		if n := g.ID.Partition; int(n) < len(topic.Partitions) && slices.Equal(topic.Partitions[n].Original(), voters) {
			logs.add(g, raft.GroupID{Topic: topic.ID, Partition: n}, voters, config)
		}
	}
	return nil
}
