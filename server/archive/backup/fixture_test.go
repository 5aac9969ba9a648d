package backup

import (
	"context"
	"encoding/json/v2"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/archive/archivetest"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
	"balsa/server/metadata"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// fixture is a Writer whose rounds the test takes, at times that the test chooses.
type fixture struct {
	*archivetest.Node
	opened  *store.Opened
	claim   lease.Claim
	lease   *testLease
	writer  *Writer
	auditor *auditor
	now     time.Time
	deposed bool      // see depose
	epoch   log.Epoch // of the metadata
	visits  atomic.Int64
}

// testLease writes the lease of node 1 at each change, behind the back of the store's faults.
type testLease struct {
	f        *fixture
	progress lease.Progress
}

func (l *testLease) Progress() lease.Progress { return l.progress }

func (l *testLease) Publish(_ bool, change func(*lease.Progress)) {
	change(&l.progress)
	l.f.setLease(lease.Lease{Claim: l.f.claim, Node: 1, Backup: &l.progress})
}

func (f *fixture) setLease(l lease.Lease) {
	l.Process = "p"
	b, err := json.Marshal(l)
	f.Must(err)
	f.Store.Set(lease.Name(l.Node), b)
}

const retention = Retention(24 * time.Hour)

func newFixture(t *testing.T, configs ...string) *fixture {
	t.Helper()
	f := &fixture{Node: archivetest.New(t, configs...), now: time.Now().Add(time.Minute)}
	var err error
	f.opened, err = store.Wrap(f.Store, "")
	f.Must(err)
	f.claim, f.lease = lease.NewClaim(f.opened, "test", 1), &testLease{f: f}
	f.Must(f.claim.Write(t.Context(), f.opened))
	f.newWriter()
	return f
}

func (f *fixture) newWriter() {
	f.writer = NewWriter(Config{
		Store: f.opened, Archive: f.claim.ID(), Timeline: TimelineOf(f.claim), Node: 1, Lease: f.lease,
		Retention: func() Retention { return retention },
		Journal:   new(Journal), PlanCut: func(time.Time) {}, Health: f.Health, Logger: slog.New(slog.DiscardHandler),
		Led:      f.Counted(&f.visits).Without(func(replica.Leader) bool { return f.deposed }),
		Metadata: func(context.Context, bool) *metadata.Image { return f.observed(f.Image) },
		Epoch:    func() log.Epoch { return f.epoch },
		IsTiered: func(_ *metadata.Image,
			t *metadata.Topic,
		) bool {
			return t.Configs["remote.storage.enable"] == "true"
		},
		LacksSegments: func(raft.GroupID) bool { return false },
		Idle:          func() bool { return false },
	})
	f.auditor = &auditor{Writer: f.writer, hours: map[string]*auditedHour{}}
}

// observed passes an image to the journal, unless that has it.
func (f *fixture) observed(image *metadata.Image) *metadata.Image {
	if j := f.writer.Journal; j.Changed() == 0 || j.image != image {
		j.Restored(image)
	}
	return image
}

// depose sets whether the writer sees its node as a follower.
func (f *fixture) depose(deposed bool) {
	f.deposed = deposed
	f.Leader().Bell.Moved()
}

// audit takes a step of the audit.
func (f *fixture) audit() Audit {
	f.T.Helper()
	_, err := f.auditor.step(f.T.Context(), f.now)
	f.Must(err)
	return f.writer.Audit()
}

// confirmed returns the point that the writer proves.
func (f *fixture) confirmed() int64 {
	point, _ := Confirm([]*Report{f.writer.Report()})
	return point
}

// restart gives the partition a new leader, which knows only the replicated mark.
func (f *fixture) restart() {
	f.Restart()
	f.newWriter()
}

// round writes a round, and returns its time.
func (f *fixture) round() int64 {
	f.Must(f.Leader().Group.Barrier(f.T.Context()))
	f.now = f.now.Add(Period)
	f.writer.snapshots(f.T.Context(), f.now, f.writer.follow())
	f.writer.large.Wait()
	f.Health.Report(health.Backup, "", f.writer.round(f.T.Context(), f.now, f.writer.follow()))
	f.Must(f.Leader().Group.Barrier(f.T.Context())) // a mark may be on its way
	return f.writer.last
}

// objects returns the names of a kind.
func (f *fixture) objects(k kind) []string {
	return slices.DeleteFunc(f.Store.Names(), func(name string) bool { return !strings.HasSuffix(name, string(k)) })
}

func (f *fixture) failPuts(fault storetest.Fault) {
	f.Store.Intercept(func(op storetest.Op, _ string) storetest.Fault {
		if op == storetest.Put {
			return fault
		}
		return storetest.Fault{}
	})
}

// memoryLog is a Sink that checks the order of its entries.
type memoryLog struct {
	t       testing.TB
	next    log.Index
	offset  log.Offset
	indexes []log.Index
	batches []batch.Batch
}

func (m *memoryLog) Begin(first log.Index, base log.Offset, _ log.Epoch) error {
	m.next, m.offset, m.indexes, m.batches = first, base, nil, nil
	return nil
}

func (m *memoryLog) Append(batches []batch.Batch) error {
	for _, b := range batches {
		h := b.Header()
		if h.BaseOffset != m.offset || h.Kind == batch.KindConfiguration || h.Kind == batch.KindBackup {
			m.t.Errorf("entry %d: %+v, want offset %d", m.next, h, m.offset)
		}
		m.indexes, m.batches = append(m.indexes, m.next), append(m.batches, slices.Clone(b))
		m.next, m.offset = m.next+log.Index(h.Entries()), h.NextOffset()
	}
	return nil
}

func (m *memoryLog) Truncate(from log.Index) error {
	k := slices.Index(m.indexes, from)
	m.next, m.offset = from, m.batches[k].Header().BaseOffset
	m.indexes, m.batches = m.indexes[:k], m.batches[:k]
	return nil
}

func (m *memoryLog) records() (records []archivetest.Record) {
	for _, b := range m.batches {
		all := b.Records(batch.MaxLen)
		for all.Next() {
			r := all.Record()
			records = append(records, archivetest.Record{Offset: r.Offset, Epoch: b.Header().Epoch, Timestamp: r.Timestamp, Value: string(r.Value)})
		}
		all.Close()
	}
	return records
}

// restore returns the records of the backup at a time, and its plan.
func (f *fixture) restore(at int64) ([]archivetest.Record, *Plan) {
	f.T.Helper()
	ctx := f.T.Context()
	r, err := NewReader(ctx, f.opened, at)
	f.Must(err)
	point, err := r.Point(ctx, at)
	f.Must(err)
	plan, err := r.Plan(ctx, point, func(*metadata.Topic) bool { return true })
	f.Must(err)
	sink := &memoryLog{t: f.T}
	target := func(g *Group) Target {
		if g.ID.Topic != archivetest.Topic() { // groups are replayed at once, so they cannot share a sink
			return Target{Snapshot: true, Segments: true}
		}
		return Target{Sink: sink, Snapshot: true, Segments: true}
	}
	f.Must(plan.Replay(ctx, target, new(atomic.Int64)))
	return sink.records(), plan
}

func (f *fixture) all() []archivetest.Record {
	start, _, _ := f.Partition().Offsets()
	return f.Consume(start, 1<<20)
}

// check fails unless the backup at a time is complete and has these records.
func (f *fixture) check(at int64, want []archivetest.Record) {
	f.T.Helper()
	if got, plan := f.restore(at); !reflect.DeepEqual(got, want) || len(plan.Losses) > 0 {
		f.T.Errorf("restored %d records, want %d; losses: %v", len(got), len(want), plan.Losses)
	}
}
