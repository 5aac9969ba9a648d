package delivery

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/queue/share"
)

const group = "workers"

// fakeLog is a Log without replication. Records are in a real log in memory. An entry is committed
// when it is proposed, or later while holding is set.
type fakeLog struct {
	plog   *log.Log
	engine *Engine
	read   atomic.Int64 // bytes

	termMu    sync.Mutex      // lets Engine.Apply ask for the leadership during a commit
	term      raft.Leadership // changes under both mutexes
	following bool

	mu        sync.Mutex
	holding   bool
	held      []*fakeProposal
	committed log.Offset // the high watermark while holding
	compacted bool
	entries   []entry // all that were committed
}

type fakeProposal struct {
	entry []byte
	done  chan struct{}
	err   error // set before done is closed
}

func (p *fakeProposal) Settled() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *fakeProposal) Failed() bool { return p.Settled() && p.err != nil }

func (p *fakeProposal) Wait(ctx context.Context) error {
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return kerr.RequestTimedOut
	}
}

func (l *fakeLog) Leadership() (raft.Leadership, error) {
	l.termMu.Lock()
	defer l.termMu.Unlock()
	if l.following {
		return l.term, kerr.NotLeaderForPartition
	}
	return l.term, nil
}

func (l *fakeLog) LogStart() log.Offset { return 0 }

func (l *fakeLog) HighWatermark() log.Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holding {
		return l.committed
	}
	return l.plog.NextOffset()
}

func (l *fakeLog) ReadableEnd(committed bool) log.Offset {
	if committed {
		return l.HighWatermark()
	}
	return l.plog.NextOffset()
}

func (l *fakeLog) Read(from, to log.Offset, maxBytes int, _ bool) (log.Slice, []log.AbortedTxn, error) {
	s, err := l.plog.Read(from, to, maxBytes, true)
	l.read.Add(s.Bytes)
	return s, nil, err
}

func (l *fakeLog) Compacted() bool { return l.compacted }
func (l *fakeLog) HasSpace() bool  { return true }

func (l *fakeLog) Propose(epoch log.Epoch, payload []byte) Proposal {
	return l.ProposeBehind(epoch, l.plog.NextOffset(), payload)
}

func (l *fakeLog) ProposeBehind(epoch log.Epoch, end log.Offset, payload []byte) Proposal {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &fakeProposal{entry: payload, done: make(chan struct{})}
	if epoch != l.term.Epoch || end != l.plog.NextOffset() {
		p.err = kerr.NotLeaderForPartition
		close(p.done)
		return p
	}
	l.held = append(l.held, p)
	if !l.holding {
		l.commit()
	}
	return p
}

// commit commits the held entries. The caller holds l.mu.
func (l *fakeLog) commit() {
	for _, p := range l.held {
		e, err := decodeEntry(p.entry)
		if err != nil {
			panic(err)
		}
		l.entries = append(l.entries, e)
		l.engine.Apply(log.Index(len(l.entries)), p.entry)
		close(p.done)
	}
	l.held = nil
}

// hold keeps later records and entries uncommitted until release.
func (l *fakeLog) hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holding, l.committed = true, l.plog.NextOffset()
}

func (l *fakeLog) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holding = false
	l.commit()
}

// elect begins the next term of this leader. Uncommitted entries fail.
func (l *fakeLog) elect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.termMu.Lock()
	l.term.Epoch++
	l.termMu.Unlock()
	for _, p := range l.held {
		p.err = kerr.NotLeaderForPartition
		close(p.done)
	}
	l.held, l.holding = nil, false
}

// fixture is an Engine on a fakeLog, with one share group.
type fixture struct {
	t      testing.TB
	log    *fakeLog
	engine *Engine

	mu      sync.Mutex
	config  GroupConfig // after the first request, change it with reconfigure: timers read it
	version uint64      // of config
	now     time.Time
	letters []batch.Record // dead letters
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	plog, _, err := log.Open("log", log.Options{FS: vfs.NewMem(), Config: log.Config{SegmentBytes: 64 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{
		t: t, log: &fakeLog{plog: plog, term: raft.Leadership{Leader: 1, Epoch: 1, Ready: true}}, now: time.Unix(1_700_000_000, 0),
		config: GroupConfig{Policy: share.Policy{LockMs: 30_000, DeliveryLimit: 5, MaxLocks: 10_000}},
	}
	f.engine = New(t.Context(), Config{
		Topic: "t", Log: f.log, IsQueue: func() bool { return true }, Delay: func() time.Duration { return 0 },
		GroupConfig: f.groupConfig, ConfigVersion: f.configVersion,
		WriteDeadLetters: func(_ context.Context, _ string, records []batch.Record) (int, error) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.letters = append(f.letters, records...)
			return len(records), nil
		},
		Now: f.clock, Logger: slog.New(slog.DiscardHandler),
	})
	f.log.engine = f.engine
	t.Cleanup(func() {
		f.engine.Close()
		f.must(plog.Close())
	})
	f.must(f.engine.Initialize(t.Context(), group, share.Epoch{}, 0))
	return f
}

func (f *fixture) groupConfig(string) GroupConfig {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.config
}

func (f *fixture) configVersion() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.version
}

func (f *fixture) reconfigure(change func(*GroupConfig)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.config)
	f.version++
}

func (f *fixture) clock() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.now
}

func (f *fixture) advance(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = f.now.Add(d)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// produce writes records in one batch, as the partition does. For groups with a filter, the header v of
// each has its value.
func (f *fixture) produce(values ...string) {
	f.t.Helper()
	f.produceWith(nil, values...)
}

// produceWith is produce, and calls between after the batch was written and before it is handed
// over.
func (f *fixture) produceWith(between func(), values ...string) {
	f.t.Helper()
	var records []batch.Record
	for _, v := range values {
		r := batch.Record{Value: []byte(v)}
		if f.config.Filter != "" {
			r.Headers = []batch.RecordHeader{{Key: []byte("v"), Value: r.Value}}
		}
		records = append(records, r)
	}
	f.write(between, records...)
}

// write is produceWith for any records.
func (f *fixture) write(between func(), records ...batch.Record) {
	f.t.Helper()
	for i := range records {
		records[i].Timestamp = f.clock().UnixMilli()
	}
	b, err := batch.BuildRecords(records, batch.BuildOptions{})
	f.must(err)
	term, err := f.log.Leadership()
	f.must(err)
	f.engine.BeginProduce(term, f.log.plog.NextOffset())
	defer f.engine.EndProduce()
	f.must(f.log.plog.Append([]batch.Batch{b}, []log.Epoch{term.Epoch}, log.FlushNow))
	f.engine.Appended(int64(len(b)))
	if between != nil {
		between()
	}
	h := b.Header()
	f.engine.HandOff(term, b, &h)
}

// args asks for up to limit records.
func args(member string, limit int) AcquireArgs {
	return AcquireArgs{Group: group, Member: member, MaxRecords: limit, RecordLimit: true, MaxBytes: 1 << 20, MinOne: true}
}

// acquire returns the offset and the delivery count of each record that a member gets.
func (f *fixture) acquire(member string, limit int) []string {
	f.t.Helper()
	d, err := f.engine.Acquire(args(member, limit))
	f.must(err)
	return f.offsets(d)
}

func (f *fixture) offsets(d *Delivery) (all []string) {
	f.t.Helper()
	if d == nil {
		return nil
	}
	got, err := d.Wait(f.t.Context())
	f.must(err)
	for _, a := range got.Acquired {
		for o := a.First; o <= a.Last; o++ {
			all = append(all, fmt.Sprintf("%d/%d", o, a.DeliveryCount))
		}
	}
	return all
}

func (f *fixture) acknowledge(member string, typ share.AckType, first, last log.Offset, keep bool) *Decision {
	f.t.Helper()
	d, err := f.engine.Acknowledge(AcknowledgeArgs{
		Group: group, Member: member, Keep: keep, Acks: []share.Ack{{First: first, Last: last, Types: []share.AckType{typ}}},
	})
	f.must(err)
	return d
}

func (f *fixture) want(what string, got []string, want ...string) {
	f.t.Helper()
	if !slices.Equal(got, want) {
		f.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// wait adds a waiting fetch with an open offer.
func (f *fixture) wait(member string) *WaitingFetch {
	w := NewWaitingFetch(make(chan struct{}, 1), 1)
	f.engine.Watch(w, group)
	w.Offer(args(member, 9))
	return w
}

// woken returns how many of some fetches were woken since the last call.
func woken(fetches ...*WaitingFetch) (n int) {
	for _, f := range fetches {
		select {
		case <-f.C():
			n++
		default:
		}
	}
	return n
}

// handed ends the wait of a fetch. Like acquire, it returns the records that the fetch was given.
func (f *fixture) handed(w *WaitingFetch) []string {
	f.t.Helper()
	w.Withdraw()
	f.engine.Unwatch(w, group, true)
	if d := f.engine.HandedTo(w); d != nil {
		return f.offsets(d)
	}
	return nil
}

// partition returns the leader's state of the group.
func (f *fixture) partition() *sharePartition {
	f.engine.mu.Lock()
	defer f.engine.mu.Unlock()
	return f.engine.partitions[group]
}

// message returns a record. An empty key is none.
func message(key, value string) batch.Record {
	r := batch.Record{Value: []byte(value)}
	if key != "" {
		r.Key = []byte(key)
	}
	return r
}

func withHeader(r batch.Record, name, value string) batch.Record {
	r.Headers = append(slices.Clone(r.Headers), batch.RecordHeader{Key: []byte(name), Value: []byte(value)})
	return r
}

// snapshot returns the replicated state as a restart would read it.
func (f *fixture) snapshot() Snapshot {
	f.t.Helper()
	var b []byte
	for piece := range f.engine.Stream() {
		b = append(b, piece...)
	}
	s, err := DecodeSnapshot(&wire.Decoder{B: b}, true)
	f.must(err)
	return s
}

// recordOffsets returns the offsets of the records in batches.
func recordOffsets(t testing.TB, data []byte) (offsets []log.Offset) {
	t.Helper()
	for len(data) > 0 {
		b := batch.Batch(data[:batch.Batch(data).Header().Length])
		r := b.Records(batch.DefaultMaxInflate)
		for r.Next() {
			offsets = append(offsets, r.Record().Offset)
		}
		if err := r.Err(); err != nil {
			t.Fatal(err)
		}
		r.Close()
		data = data[len(b):]
	}
	return offsets
}
