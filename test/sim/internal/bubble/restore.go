package bubble

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/archive/backup"
	"balsa/server/metadata"
	"balsa/server/platform"
	"balsa/server/platform/store"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/bucket"
	"balsa/test/sim/internal/plan"
	"balsa/test/sim/internal/work"
)

// remains is the store of a cluster that was lost.
type remains struct {
	check.Loss
	bucket *bucket.Bucket
}

// planLoss copies the store at the time at which the plan loses the cluster. The copy equals the
// store of a cluster that is destroyed then. The cluster itself runs on, so all its other checks
// apply, and its readers show the records that the backup must be a prefix of.
//
// lose makes the copy at once if its time has not come. It returns nil if the plan has no such
// time.
func (w *World) planLoss() (lose func() *remains) {
	if !w.plan.HasBackup() || w.plan.Archive.Restore.At == 0 {
		return func() *remains { return nil }
	}
	copyOnce := sync.OnceValue(func() (r *remains) {
		w.whileStill(func() {
			copied, err := w.archive.bucket.Copy(context.Background())
			w.must(err)
			r = &remains{Loss: w.LossNow(), bucket: copied}
		})
		w.Note("the store is copied for the restore: %+v", r.Loss)
		return r
	})
	var timer *time.Timer
	w.OnLoad = func() { timer = time.AfterFunc(w.plan.Archive.Restore.At, func() { copyOnce() }) }
	return func() *remains {
		if timer != nil {
			timer.Stop()
		}
		return copyOnce()
	}
}

// open returns a bucket as a command sees it that runs on a node.
func (w *World) open(b *bucket.Bucket, node int32) *store.Opened {
	opened, err := store.Wrap(&bucket.Client{Bucket: b, Node: node}, "")
	w.must(err)
	opened.Location = w.archive.location
	return opened
}

// deletedTopic returns the topic that the plan deletes and restores, or "".
func (w *World) deletedTopic() string {
	name := w.plan.Archive.Restore.Topic
	if !slices.ContainsFunc(w.plan.Work, func(w plan.Work) bool { return w.Topic == name }) {
		return ""
	}
	return name
}

// restoreTopic deletes a topic and brings it back, if the plan says so. It returns false if that
// fails.
func (w *World) restoreTopic(ctx context.Context) bool {
	name := w.deletedTopic()
	if name == "" {
		return true
	}
	w.Cover("archive", string(plan.TopicRestored))
	return w.Afterwards(ctx, check.NoRestore, func(c *work.Client) error {
		return w.RestoreTopic(c, name, func() (*metadata.Topic, int64, error) {
			reader, err := backup.Open(ctx, w.open(w.archive.bucket, 0), backup.Latest)
			if err != nil {
				return nil, 0, err
			}
			return lastTopic(ctx, reader, name)
		})
	})
}

// lastTopic returns the last topic with a name in a backup, and the last point at which it existed.
func lastTopic(ctx context.Context, r *backup.Reader, name string) (*metadata.Topic, int64, error) {
	point, err := r.Point(ctx, backup.Latest)
	if err != nil {
		return nil, 0, err
	}
	found, err := r.Candidates(ctx, []string{name}, point, point, point)
	if err != nil {
		return nil, 0, err
	}
	if len(found.Topics) == 0 {
		return nil, 0, fmt.Errorf("%w of a topic %q", backup.ErrNoBackup, name)
	}
	last := &found.Topics[0]
	image, err := r.ImageWith(ctx, last, last.Last)
	if err != nil {
		return nil, 0, err
	}
	return image.TopicByID(last.ID), last.Last, nil
}

// restoreCluster makes a new cluster from the remains, checks it and stops it. The old cluster has
// stopped. Without remains it takes that cluster's store, which must lack nothing.
func (w *World) restoreCluster(ctx context.Context, from *remains) {
	switch now := w.Env.History.Now(); {
	case from == nil:
		loss := check.Loss{At: now, Safe: now, Even: true, Deleted: w.deletedTopic()}
		from = &remains{Loss: loss, bucket: w.archive.bucket}
		w.Cover("archive", string(plan.RestoredStopped))
	case from.Even:
		w.Cover("archive", string(plan.RestoredHealthy))
	default:
		w.Cover("archive", string(plan.RestoredFaulty))
	}
	next := newWorld(&work.Env{Plan: w.plan.Restored(), History: w.Env.History}, w.dir, w.out, "restored")
	next.sourceDisk = w.sourceDisk
	next.processes.Store(w.processes.Load()) // the IDs of records have this number
	defer func() { w.Add(next.Result()) }()
	from.Restored = w.Env.History.Now()
	for _, n := range next.memberNodes() {
		if err := n.restore(ctx, w.open(from.bucket, n.id), from); err != nil {
			w.Violate(check.NoRestore, "node %d: %v", n.id, err)
			return
		}
	}
	for _, n := range next.memberNodes() {
		n.start()
	}
	if next.Afterwards(ctx, check.NoRestore, func(c *work.Client) error { return next.CheckRestored(c, from.Loss, next.plan.Work) }) {
		next.archive.look(next.newest().Image())
		next.inspect()
	}
}

// lacksNewTopic matches the loss of a topic that an operator created during the faults. Such a topic
// may not get into the backup, and the restore must say so.
var lacksNewTopic = regexp.MustCompile(`has nothing of (scratch|inquiry)-`)

// restore writes the node's disk from a backup, and then cuts its power.
func (n *node) restore(ctx context.Context, source *store.Opened, from *remains) error {
	w := n.world
	mount, err := n.disk.Mount(func(vfs.Op) {})
	w.must(err)
	for _, b := range []*bucket.Bucket{from.bucket, w.archive.bucket} {
		defer b.Inflict(n.id, plan.FailStore, w.plan.Archive.Restore.Failing)()
		defer b.Inflict(n.id, plan.LoseStoreAnswers, w.plan.Archive.Restore.Failing/2)()
	}
	on := platform.Platform{
		FS:      mount,
		Archive: func(string) store.Backend { return &bucket.Client{Bucket: w.archive.bucket, Node: n.id} },
	}
	q := &backup.Request{Source: source, At: backup.Latest, DropExpired: true}
	p, _, err := server.RestoreOn(ctx, on, n.config(mount.Dir), q)
	isOther := func(loss error) bool { return !lacksNewTopic.MatchString(loss.Error()) }
	if errors.Is(err, backup.ErrIncomplete) && !from.Even && (p == nil || !slices.ContainsFunc(p.Losses, isOther)) {
		q.Partial = true
		if p, _, err = server.RestoreOn(ctx, on, n.config(mount.Dir), q); err == nil && slices.ContainsFunc(p.Losses, isOther) {
			err = errors.Join(p.Losses...)
		}
	}
	if err != nil {
		return err
	}
	w.Note("node %d is restored as of %s; it is %s", n.id, backup.FormatTime(p.Point), backup.FormatTime(time.Now().UnixMilli()))
	if mount.OpenFiles() > 0 {
		return fmt.Errorf("the restore leaves %d files open", mount.OpenFiles())
	}
	return mount.PowerOff(w.plan.Seed)
}
