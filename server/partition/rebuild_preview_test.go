package partition

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/coordinator/verdict"
	"balsa/server/metadata"
	"balsa/server/metadata/owner"
	"balsa/server/partition/catalog"
)

// backedUpQueue is a queue, and a copy of all entries that its log has ever had.
type backedUpQueue struct {
	*heldQueue
	backup []batch.Batch
}

func testBackedUpQueue(t *testing.T, test func(*backedUpQueue)) {
	testHeldQueue(t, nil, func(f *heldQueue) { test(&backedUpQueue{heldQueue: f}) })
}

// round copies the new entries.
func (f *backedUpQueue) round() {
	l := f.settled().plog
	for i := log.Index(len(f.backup) + 1); i <= l.LastIndex(); i++ {
		b, err := l.Entry(i)
		f.must(err)
		if h := b.Header(); h.Kind == batch.KindConfiguration {
			b = batch.Internal(batch.KindNoop, nil)
			b.Stamp(h.BaseOffset, h.Epoch)
		}
		f.backup = append(f.backup, b)
	}
}

// work lets the group finish jobs, and the leader decide which ones may be freed.
func (f *backedUpQueue) work(batches int) {
	f.pass(batches, group)
	for range 6 {
		f.round()
		f.advance(reclaimPause)
		f.reclaim(f.committed)
		synctest.Wait()
	}
	f.round()
}

// restore replaces the replica by one from the backup, whose snapshot is a saved state. It returns
// the bytes that were written to the disk.
func (f *backedUpQueue) restore(from savedShares) int64 {
	f.t.Helper()
	p := f.settled()
	dir, config, want := p.plog.Dir(), *p.config.Load(), groupStates(f.t, p)
	f.stop()
	f.must(f.fs.RemoveAll(dir))
	v, err := NewPreview(f.t.Context(), PreviewConfig{
		State: from.state, Catalog: new(catalog.Catalog), Index: from.at, Next: from.hw, Queue: true,
	})
	f.must(errors.Join(err, v.Begin(1, 0, 1), v.Append(f.backup)))
	disk := vfs.NewFault(f.fs, nil)
	r, err := NewRebuild(dir, log.Options{FS: disk}, config)
	f.must(err)
	r.Follow(v, 0)
	f.must(r.Begin(1, 0, 1))
	for chunk := range slices.Chunk(f.backup, 7) {
		f.must(r.Append(chunk))
	}
	f.must(r.Finish(f.t.Context(), &Origin{
		State: from.state, Index: from.at, Catalog: new(catalog.Catalog), Voters: []raft.NodeID{1},
	}))
	if least, about := v.Space(0); least > r.Size() || about < r.Size() || about > 2*r.Size()+2*logOverhead {
		f.t.Errorf("the log has %d bytes; expected were at least %d, and about %d", r.Size(), least, about)
	}
	f.must(r.Close())
	f.start()
	if got := groupStates(f.t, f.settled()); !bytes.Equal(got, want) {
		f.t.Errorf("the groups have the state\n%x, want\n%x", got, want)
	}
	return disk.Count(vfs.OpWrite).Bytes
}

func (f *backedUpQueue) wantSmall(written int64) {
	f.t.Helper()
	if written > reclaimSegment {
		f.t.Errorf("the restore has written %d bytes", written)
	}
}

func TestARestoreWritesNoDeletedJobs(t *testing.T) {
	for _, waiting := range [][]string{nil, {"a/1"}} {
		testBackedUpQueue(t, func(f *backedUpQueue) {
			f.work(300)
			for range waiting {
				f.enqueue(value("a"))
			}
			f.round()
			f.wantSmall(f.restore(savedShares{}))
			f.want("the jobs", f.receive("m", 100), waiting...)
			f.enqueue(value("b"))
			f.want("a new job", f.receive("m", 100), "b/1")
		})
	}
}

func TestARestoreWritesNoFinishedJobsBehindADelayedOne(t *testing.T) {
	for snapshot := range 4 {
		testBackedUpQueue(t, func(f *backedUpQueue) {
			f.saved = []savedShares{{}}
			for range 3 {
				f.delayedJob()
				f.work(100)
				f.save()
				f.round()
			}
			f.wantSmall(f.restore(f.saved[snapshot]))
			if got, want := f.replay(savedShares{}), groupStates(t, f.settled()); !bytes.Equal(got, want) {
				t.Errorf("a new replica gets the state\n%x, want\n%x", got, want)
			}
			f.wantDelayedJobs()
		})
	}
}

func TestARestoreWritesNoFinishedJobsAfterACoordinatorHasFailed(t *testing.T) {
	testBackedUpQueue(t, func(f *backedUpQueue) {
		f.delayedJob()
		f.work(300)
		f.committed = 0
		if f.work(0); f.partition().reclaimState().To != 0 {
			t.Fatal("the limit has stayed")
		}
		f.wantSmall(f.restore(savedShares{}))
		f.wantDelayedJobs()
	})
}

func TestARestoreKeepsTheJobsThatAnyGroupNeeds(t *testing.T) {
	testBackedUpQueue(t, func(f *backedUpQueue) {
		f.must(f.partition().ShareInitialize(f.t.Context(), "slow", f.asked()))
		f.delayedJob()
		f.pass(50, group, "slow")
		f.work(50)
		f.restore(savedShares{})
		if n := f.finish("slow"); n != 200 {
			t.Errorf("the slow share group gets %d jobs", n)
		}
	})
	testBackedUpQueue(t, func(f *backedUpQueue) {
		f.delayedJob()
		f.committed = 201
		f.work(100)
		f.restore(savedShares{})
		if n := len(f.values(f.committed)); n != 200 {
			t.Errorf("the consumer group finds %d records", n)
		}
	})
}

func TestARestoreKeepsTheJobsThatWereFinishedAfterTheLimitFell(t *testing.T) {
	testBackedUpQueue(t, func(f *backedUpQueue) {
		f.delayedJob()
		f.pass(10, group)
		f.pass(100)
		f.work(0)
		f.committed = 0 // by a new consumer group
		f.work(0)
		f.finish(group)
		f.work(0)
		f.restore(savedShares{})
		if n := len(f.values(0)); n < 400 {
			t.Errorf("the consumer group finds %d of its 400 records", n)
		}
	})
}

func TestARestoreKeepsTheJobsOfAGroupThatWokeAfterTheLimitFell(t *testing.T) {
	testBackedUpQueue(t, func(f *backedUpQueue) {
		var awake atomic.Bool
		f.delayedJob()
		f.must(f.partition().ShareInitialize(f.t.Context(), "slow", f.asked()))
		f.manager.Verdict = func(_ *metadata.Image, group, _ string) owner.Verdict {
			return owner.Verdict{Dormant: group == "slow" && !awake.Load()}
		}
		f.partition().configured.Add(1)
		f.pass(10, group)
		f.pass(100)
		f.work(0)
		f.committed = 0
		f.work(0)
		awake.Store(true)
		f.partition().configured.Add(1)
		f.work(0)
		f.finish(group)
		f.work(0)
		f.restore(savedShares{})
		if n := f.finish("slow"); n < 400 {
			t.Errorf("the group gets %d of its 400 jobs", n)
		}
	})
}

func TestARestoreWithReplacedEntriesKeepsTheInternalOnesAfterTheArchive(t *testing.T) {
	feed := func(s entrySink) error {
		return errors.Join(s.Begin(21, 10, 1),
			s.Append(stamped(10, 1, logStartEntry(7), records(t, -1, 0, 0, "a"), records(t, -1, 0, 0, "b"))),
			s.Truncate(23), s.Append(stamped(11, 2, records(t, -1, 0, 0, "c"))))
	}
	v, err := NewPreview(t.Context(), PreviewConfig{Catalog: new(catalog.Catalog), Index: 20, Next: 10})
	r, again := NewRebuild("/log", log.Options{FS: vfs.NewMem()}, metadata.TopicConfig{SegmentBytes: 1 << 20})
	if err := errors.Join(err, again, feed(v)); err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if r.Follow(v, 10); feed(r) != nil || r.plog.FirstIndex() != 21 {
		t.Errorf("the log begins with entry %d", r.plog.FirstIndex())
	}
}

// stamped gives batches their offsets from one on, and an epoch.
func stamped(next log.Offset, epoch log.Epoch, batches ...batch.Batch) []batch.Batch {
	for _, b := range batches {
		b.Stamp(next, epoch)
		h := b.Header()
		next = h.NextOffset()
	}
	return batches
}

type entrySink interface {
	Begin(log.Index, log.Offset, log.Epoch) error
	Append([]batch.Batch) error
	Truncate(log.Index) error
}

// rebuildStream passes entries to a Preview, and then to a Rebuild.
func rebuildStream(t *testing.T, first, second func(entrySink) error) (*Rebuild, error) {
	t.Helper()
	v, err := NewPreview(t.Context(), PreviewConfig{Catalog: new(catalog.Catalog)})
	r, again := NewRebuild("/log", log.Options{FS: vfs.NewMem()}, metadata.TopicConfig{SegmentBytes: 1 << 20})
	if err := errors.Join(err, again, v.Begin(1, 0, 1), first(v)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	r.Follow(v, 0)
	if err := errors.Join(r.Begin(1, 0, 1), second(r)); err != nil {
		return r, err
	}
	return r, r.Finish(t.Context(), &Origin{
		Catalog: new(catalog.Catalog), Voters: []raft.NodeID{1},
		Judge: func(int64, int16) verdict.Outcome { return verdict.Abort },
	})
}

func logStartEntry(to byte) batch.Batch {
	return batch.Internal(batch.KindLogStart, []byte{0, 0, 0, 0, 0, 0, 0, to})
}

func TestARestoreKeepsRecordsWhoseDeletionWasReplaced(t *testing.T) {
	deleted := func(s entrySink) error {
		return s.Append(stamped(0, 1, records(t, -1, 0, 0, "a"), records(t, -1, 0, 0, "b"), logStartEntry(1)))
	}
	replaced := func(s entrySink) error {
		return errors.Join(deleted(s), s.Truncate(2), s.Append(stamped(1, 2, records(t, -1, 0, 0, "c", "d"))))
	}
	if r, err := rebuildStream(t, replaced, replaced); err != nil || r.plog.FirstOffset() != 0 ||
		r.plog.NextOffset() != 3 {
		t.Errorf("offsets %d to %d: %v", r.plog.FirstOffset(), r.plog.NextOffset(), err)
	}
	shorter := func(s entrySink) error { return s.Append(stamped(0, 1, records(t, -1, 0, 0, "a"))) }
	for _, second := range []func(entrySink) error{replaced, shorter} {
		if _, err := rebuildStream(t, deleted, second); !errors.Is(err, errBackupChanged) {
			t.Errorf("after other entries in the second pass: %v", err)
		}
	}
}

func TestARestoreHidesAbortedRecordsOfATransactionThatBeganBeforeTheLogStart(t *testing.T) {
	entries := func(s entrySink) error {
		return s.Append(stamped(0, 1,
			transactional(t, 1, 0, 0, "deleted"), transactional(t, 2, 0, 0, "deleted"),
			transactional(t, 1, 0, 1, "aborted"), transactional(t, 2, 0, 1, "open"),
			batch.EndTransaction{ProducerID: 1}.Build(1), logStartEntry(2)))
	}
	r, err := rebuildStream(t, entries, entries)
	if err != nil {
		t.Fatal(err)
	}
	if aborted, err := r.plog.AbortedTxns(2, 4); len(aborted) != 2 || err != nil || r.plog.FirstOffset() != 2 {
		t.Errorf("the log begins at %d, with the aborted transactions %+v: %v", r.plog.FirstOffset(), aborted, err)
	}
}
