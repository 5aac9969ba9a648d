package archiver

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/archive/archivetest"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
	"balsa/server/archive/tier"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// backedUp is a stream whose backup has an empty snapshot, so that all its records are in rounds.
type backedUp struct {
	*archivetest.Node
	opened *store.Opened
	// The disk of the restore, and the space that it claims to have.
	disk *vfs.Fault
	free int64
}

type noLease struct{}

func (noLease) Progress() lease.Progress            { return lease.Progress{} }
func (noLease) Publish(bool, func(*lease.Progress)) {}

// The stream gets so many records of so many bytes.
const streamRecords, recordBytes = 40, 100 << 10

func testBackedUp(t *testing.T, configs []string, test func(*backedUp)) {
	synctest.Test(t, func(t *testing.T) {
		n := archivetest.New(t, append(configs, "retention.ms=-1")...)
		f := &backedUp{Node: n, disk: vfs.NewFault(vfs.NewMem(), nil), free: 1 << 40}
		f.opened, _ = store.Wrap(n.Store, "") // without a key it cannot fail
		claim, logger := lease.NewClaim(f.opened, "test", 1), slog.New(slog.DiscardHandler)
		f.Must(claim.Write(t.Context(), f.opened))
		never := func() bool { return false }
		journal := new(backup.Journal)
		journal.Restored(n.Image)
		writer := backup.NewWriter(backup.Config{
			Store: f.opened, Archive: claim.ID(), Timeline: backup.TimelineOf(claim), Node: 1, Lease: noLease{},
			Retention: func() backup.Retention { return backup.Retention(24 * time.Hour) },
			Led:       n.Manager().Led(), PlanCut: func(time.Time) {},
			Metadata:      func(context.Context, bool) *metadata.Image { return n.Image },
			IsTiered:      func(*metadata.Image, *metadata.Topic) bool { return len(configs) > 0 },
			LacksSegments: func(raft.GroupID) bool { return false }, Health: n.Health, Logger: logger,
			Idle: never, Journal: journal, Epoch: func() log.Epoch { return 1 },
		})
		tiering := tier.New(tier.Config{
			DeleteDelay: func() time.Duration { return 0 },
			Store:       n.Store, Led: n.Manager().Led(), Pace: timers.NewPacer(0), Health: n.Health, Logger: logger,
			Keep: func(context.Context) (time.Duration, error) { return time.Hour, nil }, Suspect: writer.Suspect,
			Idle: never, Freezes: func() lease.Freezes { return nil },
		})
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		n.Partition()
		running.Go(func() { writer.Run(ctx) })
		running.Go(func() { tiering.Run(ctx) })
		f.awaitBackup()
		for range streamRecords {
			f.Produce(archivetest.NoProducer, time.Now().UnixMilli(), strings.Repeat("x", recordBytes))
		}
		f.awaitBackup()
		test(f)
	})
}

func (f *backedUp) awaitBackup() { time.Sleep(5 * backup.Period) }

func (f *backedUp) deleteRecords(to uint64) {
	f.Must(f.Leader().Group.Propose(batch.KindLogStart, binary.BigEndian.AppendUint64(nil, to)).Wait(f.T.Context()))
	f.awaitBackup()
}

// restore restores the stream as a running node does. It returns the first offset on the disk, or the
// failure that the node reports.
func (f *backedUp) restore() (log.Offset, error) {
	f.T.Helper()
	old, settings := f.Image.TopicByID(archivetest.Topic()), config.Default()
	order := metadata.RestoreOrder{Topic: old.ID, Point: time.Now().UnixMilli(), Partitions: 1}
	topic := &metadata.Topic{
		ID: metadata.TopicID{8}, Name: "new", Partitions: old.Partitions, Configs: old.OwnConfigs(),
	}
	topic.Configs[metadata.ConfigRestore] = order.String()
	image := f.Image.Apply(f.Image.Version+1, []metadata.Record{metadata.TopicCreated{Topic: *topic}})
	topics, err := newTopicRestorer(topicRestorerConfig{
		Node: 1, FS: f.disk, Dir: "/restore", Archive: f.opened, Resolver: metadata.NewResolver(&settings),
		Image: func() *metadata.Image { return image }, Health: f.Health, Logger: slog.New(slog.DiscardHandler),
		DiskUsage: func(string) (total, usable int64, err error) { return 1 << 40, f.free, nil },
	})
	f.Must(errors.Join(err, f.disk.RemoveAll("/log")))
	f.disk.Reset(nil)
	ctx, cancel := context.WithTimeout(f.T.Context(), restoreRetryPause/2)
	defer cancel()
	_ = topics.Take(topic, 0, "/log")
	topics.Run(ctx)
	if err := topics.Take(topic, 0, "/log"); err != nil {
		if left, _ := f.disk.ReadDir(topics.Dir); len(left) > 0 {
			f.T.Errorf("the failed restore has left %v", left)
		}
		return 0, errors.New(f.Health.Problems()[0].Cause)
	}
	plog, _, err := log.Open("/log", log.Options{FS: f.disk})
	f.Must(err)
	defer plog.Close()
	if end := plog.NextOffset(); end != streamRecords {
		f.T.Errorf("the log ends at offset %d", end)
	}
	return plog.FirstOffset(), nil
}

// wantRestored checks that the restore writes only the records from an offset on.
func (f *backedUp) wantRestored(from log.Offset) {
	f.T.Helper()
	first, err := f.restore()
	if written := f.disk.Count(vfs.OpWrite).Bytes; err != nil || first != from ||
		written > int64(streamRecords-from)*recordBytes+32<<10 {
		f.T.Errorf("the log begins at offset %d, want %d; %d bytes were written: %v", first, from, written, err)
	}
}

func TestARestoreWritesNoDeletedRecords(t *testing.T) {
	testBackedUp(t, nil, func(f *backedUp) {
		for _, to := range []uint64{30, streamRecords} {
			f.deleteRecords(to)
			f.wantRestored(log.Offset(to))
		}
	})
}

func TestARestoreWritesNoEvictedRecords(t *testing.T) {
	tiered := []string{"remote.storage.enable=true", "segment.bytes=1048576", "local.retention.bytes=0"}
	testBackedUp(t, tiered, func(f *backedUp) {
		for f.Leader().View().Catalog.LocalStart < 30 {
			f.awaitBackup()
		}
		f.awaitBackup()
		archived := f.Leader().View().Catalog
		last := archived.Below(archived.LocalStart)[len(archived.Below(archived.LocalStart))-1]
		name := catalog.FolderOf(archivetest.Topic(), 0).Path(last.Object)
		f.Store.Damage(name, 100)
		f.wantRestored(last.Base) // the rounds have the records too
		f.Store.Damage(name, 100)
		f.wantRestored(archived.LocalStart)
		if _, err := store.ReadAll(f.T.Context(), f.Store, catalog.FolderOf(metadata.TopicID{8}, 0).Path(last.Object),
			1<<30); err != nil {
			t.Errorf("the new topic lacks a segment: %v", err)
		}
	})
}

func TestARestoreChecksTheSpaceFirst(t *testing.T) {
	testBackedUp(t, nil, func(f *backedUp) {
		f.deleteRecords(10)
		f.free = 2 << 20
		_, err := f.restore()
		if written := f.disk.Count(vfs.OpWrite).Bytes; err == nil || written > 0 ||
			!strings.Contains(err.Error(), "needs about 3.0 MiB") ||
			!strings.Contains(err.Error(), "2.0 MiB are free") {
			t.Errorf("%d bytes were written: %v", written, err)
		}
		f.free = 30 * recordBytes // the estimate is higher
		f.wantRestored(10)
	})
}

func TestARestoreThatFillsTheDiskGivesTheSpaceBack(t *testing.T) {
	testBackedUp(t, nil, func(f *backedUp) {
		f.disk.SetRule(func(op vfs.Op) (verdict vfs.Verdict) {
			if op.Kind == vfs.OpWrite && op.Off > 1<<20 {
				verdict.Err = vfs.ErrNoSpace
			}
			return verdict
		})
		if _, err := f.restore(); err == nil || !strings.Contains(err.Error(), "free space on its disk") {
			t.Error(err)
		}
	})
}
