package partition

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/schedule"
	"balsa/raft"
	"balsa/server/metadata"
)

const sourceEpoch = 140

func newMirror(t testing.TB, configs map[string]string) *fixture {
	t.Helper()
	all := map[string]string{mirroring.ConfigSource: mirroring.Source{Cluster: "source"}.Config()}
	maps.Copy(all, configs)
	return newFixture(t, all)
}

// changeConfigs gives the node newer metadata, which Sync has not seen.
func (f *fixture) changeConfigs(change func(map[string]string)) {
	image, topic := metadata.NewImage(), *f.image.TopicByID(topicID)
	topic.Configs = maps.Clone(topic.Configs)
	change(topic.Configs)
	image.SetTopic(&topic)
	f.image = image
	f.latest.Store(image)
}

func (f *fixture) promoteMirror() {
	f.changeConfigs(func(c map[string]string) { c[mirroring.ConfigPromoted] = "1" })
}

// storedAt gives a batch its place in the source's log.
func storedAt(o log.Offset, b batch.Batch) batch.Batch {
	b.Stamp(o, sourceEpoch)
	return b
}

// resealed changes a batch, and corrects its checksum.
func resealed(b batch.Batch, change func(batch.Batch)) batch.Batch {
	change(b)
	binary.BigEndian.PutUint32(b[17:], batch.Checksum(b))
	return b
}

func sourceTransaction(t testing.TB, o log.Offset, producer int64, value string) batch.Batch {
	t.Helper()
	b := records(t, producer, 0, 0, value)
	return storedAt(o, resealed(b, func(b batch.Batch) { b[22] |= batch.AttrTransactional }))
}

func sourceMarker(o log.Offset, producer int64, commit bool) batch.Batch {
	return storedAt(o, batch.EndTransaction{ProducerID: producer, Commit: commit}.Build(1_699_999_000_000))
}

func (f *fixture) copy(w mirroring.Write, batches ...batch.Batch) error {
	f.t.Helper()
	a, err := f.partition().WriteMirror(w, slices.Concat(batches...))
	if err == nil {
		_, err = a.Wait(f.t.Context())
	}
	return err
}

func (f *fixture) mustCopy(w mirroring.Write, batches ...batch.Batch) {
	f.t.Helper()
	if err := f.copy(w, batches...); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) mirrorState() mirroring.State {
	f.t.Helper()
	s, err := f.partition().MirrorState()
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

// committedView describes what a consumer with read_committed gets from an offset on.
func (f *fixture) committedView(from log.Offset) string {
	f.t.Helper()
	got, err := f.partition().Fetch(FetchArgs{
		Offset: from, MaxBytes: 1 << 20, MinOne: true, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1,
		ReadCommitted: true,
	})
	if err != nil {
		f.t.Fatal(err)
	}
	defer got.Slice.Release()
	raw, err := got.Slice.AppendTo(nil)
	if err != nil {
		f.t.Fatal(err)
	}
	var offsets []log.Offset
	for len(raw) > 0 {
		h := batch.Batch(raw).Header()
		offsets, raw = append(offsets, h.BaseOffset), raw[h.Length:]
	}
	view := fmt.Sprintf("%v stable %d", offsets, got.LastStableOffset)
	for _, a := range got.Aborted {
		view += fmt.Sprintf(", aborted %d-%d", a.First, a.Last)
	}
	return view
}

func (f *fixture) wantCommitted(from log.Offset, want string) {
	f.t.Helper()
	if got := f.committedView(from); got != want {
		f.t.Errorf("from offset %d: %s, want %s", from, got, want)
	}
}

func TestMirrorKeepsOffsetsAndTransactions(t *testing.T) {
	f := newMirror(t, map[string]string{"max.message.bytes": "10", "message.timestamp.type": "LogAppendTime"})
	sparse := batch.BuildSparse([]batch.Record{{Offset: 20, Value: []byte("a")}, {Offset: 25}}, sourceEpoch+1)
	f.mustCopy(mirroring.Write{},
		storedAt(3, records(t, 1, 0, 7, "idempotent")), sourceTransaction(t, 4, 2, "aborted"),
		sourceTransaction(t, 5, 3, "committed"), sourceMarker(8, 2, false), sourceMarker(9, 3, true),
		sourceTransaction(t, 10, 4, "open"), sparse)
	want := mirroring.State{
		Phase: mirroring.Copying, End: 26, Open: 1,
		Last: mirroring.Batch{Base: 20, Next: 26, Epoch: sourceEpoch + 1},
	}
	for range 2 {
		if got := f.mirrorState(); got != want {
			t.Errorf("state %+v, want %+v", got, want)
		}
		f.wantCommitted(0, "[3 4 5 8 9] stable 10, aborted 4-8")
		f.wantCommitted(6, "[8 9] stable 10, aborted 4-8")
		if got := f.partition().Producers(); len(got) != 1 || got[0].ProducerID != 4 {
			t.Errorf("producers %+v, want only the one with an open transaction", got)
		}
		f.stop()
		f.start()
	}
	last := f.partition().plog.LastIndex()
	next := batch.BuildSparse([]batch.Record{{Offset: 26}}, sourceEpoch+1)
	if f.mustCopy(mirroring.Write{End: 26}, next); f.partition().plog.LastIndex() != last+1 {
		t.Error("a batch of the same epoch took more than one entry")
	}
}

func TestMirrorRefusesInvalidWrites(t *testing.T) {
	f := newMirror(t, nil)
	plain := func(o log.Offset) batch.Batch { return storedAt(o, records(t, -1, -1, -1, "a", "b")) }
	attribute := func(at int, bits byte) batch.Batch {
		return resealed(plain(20), func(b batch.Batch) { b[at] |= bits })
	}
	delta := func(last uint32) batch.Batch {
		return resealed(plain(20), func(b batch.Batch) { binary.BigEndian.PutUint32(b[23:], last) })
	}
	f.mustCopy(mirroring.Write{}, plain(8))
	damaged, old := plain(20), plain(20)
	damaged[len(damaged)-1] ^= 1
	old[16] = 1
	for name, c := range map[string]struct {
		second batch.Batch
		want   error
	}{
		"overlap":            {plain(11), batch.ErrInvalidRecord},
		"negative offset":    {plain(math.MinInt64), batch.ErrInvalidRecord},
		"overflow":           {plain(math.MaxInt64), batch.ErrInvalidRecord},
		"too far":            {plain(10 + longestCopy - 1), batch.ErrInvalidRecord},
		"damaged":            {damaged, batch.ErrCorrupt},
		"cut":                {plain(20)[:70], batch.ErrCorrupt},
		"old format":         {old, batch.ErrUnsupportedFormat},
		"internal":           {storedAt(20, batch.Internal(batch.KindNoop, nil)), batch.ErrInvalidRecord},
		"gap":                {storedAt(20, batch.Gap(1, 1)), batch.ErrInvalidRecord},
		"unknown attribute":  {attribute(21, 1), batch.ErrInvalidRecord},
		"unknown codec":      {attribute(22, 7), batch.ErrUnsupportedCodec},
		"not compressed":     {attribute(22, byte(batch.CodecGzip)), batch.ErrInvalidRecord},
		"unreadable marker":  {attribute(22, batch.AttrControl), batch.ErrInvalidRecord},
		"without a producer": {attribute(22, batch.AttrTransactional), batch.ErrInvalidRecord},
		"record beyond":      {delta(0), batch.ErrInvalidRecord},
		"beyond a segment":   {delta(math.MaxInt32), batch.ErrInvalidRecord},
		"reserved producer":  {sourceTransaction(t, 20, schedule.Producer("s", 1), "a"), kerr.InvalidRecord},
	} {
		if err := f.copy(mirroring.Write{End: 10}, plain(10), c.second); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if err := f.copy(mirroring.Write{End: 10, Start: 11 + longestCopy}); !errors.Is(err, batch.ErrInvalidRecord) {
		t.Errorf("a start too far: %v", err)
	}
	for _, end := range []int64{-1, 9, 11} {
		if err := f.copy(mirroring.Write{End: end}, plain(20)); !errors.Is(err, kerr.OffsetOutOfRange) {
			t.Errorf("end %d: %v", end, err)
		}
	}
	f.space.Store(uint32(raft.SpaceLow))
	if err := f.copy(mirroring.Write{End: 10}, plain(10)); !errors.Is(err, kafkaerr.DiskFull) {
		t.Errorf("a full disk: %v", err)
	}
	if end := f.partition().plog.NextOffset(); end != 10 {
		t.Errorf("refused writes have moved the end to %d", end)
	}
	if err := newFixture(t, nil).copy(mirroring.Write{}, plain(0)); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("an ordinary topic: %v", err)
	}
}

func TestMirrorTakesWhatCompactionLeaves(t *testing.T) {
	f := newMirror(t, nil)
	emptied := func(b batch.Batch) batch.Batch {
		b, _ = b.Filter(batch.MaxLen, func(batch.Record) bool { return false })
		return b
	}
	f.mustCopy(mirroring.Write{},
		emptied(sourceTransaction(t, 0, 1, "a")), emptied(sourceMarker(1, 1, true)),
		resealed(sourceMarker(2, 1, true), func(b batch.Batch) { b[batch.HeaderLen+8] = 9 }), // an unknown type
		resealed(sourceMarker(3, 1, true), func(b batch.Batch) { b[22] |= batch.AttrDeleteHorizon }),
		storedAt(4, records(t, schedule.Producer("s", 1), 0, 5, "a tick")))
	f.wantCommitted(0, "[0 1 2 3 4] stable 5")
}

func FuzzInspectCopy(f *testing.F) {
	f.Add([]byte(sourceMarker(3, 1, false)), int64(0))
	f.Add([]byte(sourceTransaction(f, 1<<40, 1, "a")), int64(7))
	f.Add([]byte(batch.BuildSparse([]batch.Record{{Offset: 2, Key: []byte("k")}, {Offset: 9}}, 1)), int64(2))
	f.Fuzz(func(t *testing.T, raw []byte, end int64) {
		if raw = bytes.Clone(raw); len(raw) >= batch.HeaderLen {
			resealed(raw, func(batch.Batch) {})
		}
		headers, err := inspectCopy(mirroring.Write{End: max(end, 0)}, raw)
		if err != nil {
			return
		}
		next := log.Offset(end)
		for _, h := range headers {
			b := batch.Batch(raw[:h.Length])
			if raw = raw[h.Length:]; h.IsControl() {
				parseMarker(entryOf(1, &h, b))
			}
			_, err := b.Filter(batch.MaxLen, func(r batch.Record) bool {
				if r.Offset < next || r.Offset > h.LastOffset() {
					t.Fatalf("a record at offset %d after %d, in %+v", r.Offset, next, h)
				}
				next = r.Offset + 1
				return r.Offset%2 == 0
			})
			if err != nil || h.IsInternal() || h.NextOffset() <= h.BaseOffset {
				t.Fatalf("accepted %+v: %v", h, err)
			}
		}
	})
}

func TestMirrorFollowsTheLogStart(t *testing.T) {
	f := newMirror(t, nil)
	wantOffsets := func(start, end int64, open int32) {
		t.Helper()
		if s := f.mirrorState(); s.Start != start || s.End != end || s.Open != open {
			t.Fatalf("%+v, want offsets %d to %d and %d open", s, start, end, open)
		}
	}
	f.mustCopy(mirroring.Write{Start: 5e9})
	wantOffsets(5e9, 5e9, 0)
	f.mustCopy(mirroring.Write{End: 5e9, Start: 5e9 + 1}, storedAt(5e9, records(t, -1, -1, -1, "a", "b")),
		sourceTransaction(t, 5e9+2, 1, "its marker is missed"))
	wantOffsets(5e9+1, 5e9+3, 1)
	f.mustCopy(mirroring.Write{End: 5e9 + 3, Start: 5e9 + 3})
	wantOffsets(5e9+3, 5e9+3, 1)
	f.mustCopy(mirroring.Write{End: 5e9 + 3, Start: 6e9}, storedAt(5e9+10, records(t, -1, -1, -1, "c")))
	wantOffsets(5e9+11, 5e9+11, 0)
}

// A replica that takes the leader's state sees the forgotten transaction among the covered entries.
func TestReindexForgetsTransactions(t *testing.T) {
	f := newMirror(t, nil)
	f.mustCopy(mirroring.Write{}, sourceTransaction(t, 0, 1, "its marker is missed"))
	f.mustCopy(mirroring.Write{End: 1, Start: 5}, storedAt(5, records(t, -1, -1, -1, "a")))
	p := f.partition()
	for i := p.plog.FirstIndex(); i <= p.plog.LastIndex(); i++ {
		b, err := p.plog.Entry(i)
		if err != nil {
			t.Fatal(err)
		}
		p.machine.Reindex([]raft.Entry{entryOf(i, new(b.Header()), b)})
	}
	f.wantCommitted(5, "[5] stable 6")
}

func TestMirrorFollowsTheLogStartOnAFullDisk(t *testing.T) {
	f := newMirror(t, nil)
	f.mustCopy(mirroring.Write{}, storedAt(0, records(t, -1, -1, -1, "a", "b")))
	f.space.Store(uint32(raft.SpaceLow))
	err := f.copy(mirroring.Write{End: 2, Start: 1}, storedAt(2, records(t, -1, -1, -1, "c")))
	if !errors.Is(err, kafkaerr.DiskFull) {
		t.Fatal(err)
	}
	const ignored = batch.Kind(200) // it commits after the log start
	if err := f.partition().group.Load().Propose(ignored, nil).Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if s := f.mirrorState(); s.Start != 1 || s.End != 2 {
		t.Errorf("%+v, want offsets 1 to 2", s)
	}
}

func TestMirrorHasNoRetention(t *testing.T) {
	f := newMirror(t, map[string]string{"retention.ms": "1000"})
	f.mustCopy(mirroring.Write{}, storedAt(0, records(t, -1, -1, -1, "old")))
	startAfterRetention := func() log.Offset {
		f.advance(time.Hour)
		p := f.partition()
		const ignored = batch.Kind(200) // it commits after the decision
		if err := errors.Join(p.retain(f.clock()), p.group.Load().Propose(ignored, nil).Wait(t.Context())); err != nil {
			t.Fatal(err)
		}
		return p.logStartOffset()
	}
	if start := startAfterRetention(); start != 0 {
		t.Errorf("the mirror starts at %d", start)
	}
	f.promoteMirror()
	if err := f.partition().admitWriter(); err != nil {
		t.Fatal(err)
	}
	if start := startAfterRetention(); start != 1 {
		t.Errorf("the promoted topic starts at %d", start)
	}
}

func TestTwoWritersOfAMirror(t *testing.T) {
	f := newMirror(t, nil)
	const offsets = 200
	p := f.partition()
	var writers sync.WaitGroup
	var accepted atomic.Int64
	for range 2 {
		writers.Go(func() {
			for s, _ := p.MirrorState(); s.End < offsets; s, _ = p.MirrorState() {
				o := log.Offset(s.End) + 1
				switch err := f.copy(mirroring.Write{End: s.End}, storedAt(o, records(t, -1, -1, -1, fmt.Sprint(o)))); {
				case err == nil:
					accepted.Add(1)
				case !errors.Is(err, kerr.OffsetOutOfRange):
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	if got := f.values(offsets - 4); accepted.Load() != offsets/2 || fmt.Sprint(got) != "[197 199]" {
		t.Errorf("%d writes, and the log ends with %v", accepted.Load(), got)
	}
}

// An entry that the partition does not know of shifts the end of the log. The log then refuses the copy.
func TestLogEnforcesTheOffsetOfACopy(t *testing.T) {
	f := newMirror(t, nil)
	f.mustCopy(mirroring.Write{}, storedAt(0, records(t, -1, -1, -1, "a")))
	p := f.partition()
	b := storedAt(0, records(t, -1, -1, -1, "again"))
	a := &MirrorAppend{partition: p, group: p.group.Load(), epoch: p.Leadership().Epoch}
	a.proposeCopy(mirrorState{}, 0, []batch.Header{b.Header()}, b)
	if _, err := a.Wait(t.Context()); !errors.Is(err, kerr.NotLeaderForPartition) || p.plog.NextOffset() != 1 {
		t.Errorf("%v, and the log ends at %d", err, p.plog.NextOffset())
	}
}

func TestMirrorRefusesOrdinaryWriters(t *testing.T) {
	f := newMirror(t, nil)
	p := f.partition()
	for range 2 {
		errs := map[string]error{}
		_, errs["produce"] = p.Produce(Sender{}, records(t, -1, -1, -1, "a"), nil)
		_, errs["dead letters"] = p.ProduceDeadLetters(records(t, -1, -1, -1, "a"))
		_, errs["tick"] = p.ProduceTick(schedule.Producer("s", 1), f.clock(), batch.Record{})
		_, errs["verify"] = p.Verify(sourceTransaction(t, 0, 1, "a").Header(), true)
		_, errs["marker"] = p.WriteMarker(Marker{ProducerID: 1, ProducerEpoch: 1})
		_, errs["delete"] = p.DeleteRecords(t.Context(), -1)
		for name, err := range errs {
			if !errors.Is(err, kerr.PolicyViolation) || !errors.Is(err, kafkaerr.IsMirror) ||
				!strings.Contains(err.Error(), "topic t is a mirror") {
				t.Errorf("%s: %v", name, err)
			}
		}
		end := f.mirrorState().End
		f.mustCopy(mirroring.Write{End: end}, sourceTransaction(t, log.Offset(end), 1, "a"))
	}
}
