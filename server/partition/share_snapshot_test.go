package partition

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// compactedQueue is a fixture with several share groups on a compacted topic.
type compactedQueue struct {
	*fixture
	rnd    *rand.Rand
	groups []string
	saved  []savedShares
	// written counts the bytes of all entries about share groups so far.
	written int64
	counted log.Index
	replays int
	// requests counts the requests of the groups' coordinator.
	requests int64
	// dropTo is the highest offset below which a compaction dropped deletions.
	dropTo log.Offset
}

// savedShares is a saved state of a replica.
type savedShares struct {
	at    log.Index
	hw    log.Offset
	state []byte
}

func newCompactedQueue(t *testing.T, seed uint64, more ...string) *compactedQueue {
	t.Helper()
	f := &compactedQueue{
		fixture: newFixture(t, compacted(append([]string{"internal.segment.bytes", "20000"}, more...)...)),
		rnd:     rand.New(rand.NewPCG(seed, 5)), groups: []string{"busy", "other", "deleted"},
	}
	for _, g := range append(f.groups, "idle") {
		f.image.SetGroupConfigs(g, map[string]string{
			"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "10", "share.record.lock.duration.ms": "20000",
		})
		f.must(f.partition().ShareInitialize(t.Context(), g, f.asked()))
	}
	return f
}

// asked returns the epoch of the coordinator's next request.
func (f *compactedQueue) asked() share.Epoch {
	f.requests++
	return share.Epoch{Shard: 1, Term: 2, Number: f.requests}
}

// work lets members of all groups acquire, acknowledge and release records, while new records are
// produced.
func (f *compactedQueue) work(rounds int) {
	f.t.Helper()
	p := f.partition()
	for range rounds {
		f.put(fmt.Sprint("key-", f.rnd.IntN(20)), "value", fmt.Sprint("key-", f.rnd.IntN(20)), "value")
		for _, g := range f.groups {
			if !f.exists(g) {
				continue
			}
			a, err := p.Delivery().Acquire(delivery.AcquireArgs{
				Group: g, Member: strings.Repeat(g, 20), MaxRecords: 1 + f.rnd.IntN(5), RecordLimit: true, MaxBytes: 1 << 20, MinOne: true,
			})
			f.must(err)
			if a == nil {
				continue
			}
			got, err := a.Wait(f.t.Context())
			f.must(err)
			for _, r := range got.Acquired {
				types := []share.AckType{share.Accept, share.Accept, share.Accept, share.Release, share.Reject}
				c, err := p.Delivery().Acknowledge(delivery.AcknowledgeArgs{Group: g, Member: strings.Repeat(g, 20), Acks: []share.Ack{
					{First: r.First, Last: r.First, Types: types[f.rnd.IntN(len(types)):][:1]},
				}})
				f.must(err)
				f.must(c.Wait(f.t.Context()))
			}
		}
		if f.rnd.IntN(20) == 0 {
			f.advance(time.Duration(f.rnd.IntN(30_000)) * time.Millisecond) // locks end
			p.Delivery().Tick()
		}
	}
	f.save()
	f.count()
}

// exists says whether a group has a state.
func (f *compactedQueue) exists(group string) bool {
	f.t.Helper()
	_, err := f.partition().Delivery().Progress(group, 0)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		f.t.Fatal(err)
	}
	return err == nil
}

// deliveryState returns the encoded replicated state of the share groups.
func deliveryState(p *Partition) (b []byte) {
	for piece := range p.delivery.Stream() {
		b = append(b, piece...)
	}
	return b
}

// groupStates returns the replicated states of all groups. It leaves out the deletions of groups,
// which follow the states, because replicas may differ there.
func groupStates(t testing.TB, p *Partition) []byte {
	t.Helper()
	all := deliveryState(p)
	d := wire.Decoder{B: all}
	for range d.Count(2) {
		_ = d.Str()
		if d.Err != nil {
			t.Fatal(d.Err)
		}
		_, rest, err := share.Decode(d.B)
		if err != nil {
			t.Fatal(err)
		}
		d.B = rest
	}
	return all[:len(all)-len(d.B)]
}

// settled waits until no decision is in flight.
func (f *compactedQueue) settled() *Partition {
	f.t.Helper()
	p := f.partition()
	f.must(p.group.Load().Propose(batch.KindNoop, nil).Wait(f.t.Context()))
	return p
}

// save saves the state, like a checkpoint.
func (f *compactedQueue) save() {
	f.t.Helper()
	p := f.settled()
	f.saved = append(f.saved, savedShares{p.plog.LastIndex(), p.highWatermark(), p.machine.Snapshot()})
}

func (f *compactedQueue) count() {
	f.t.Helper()
	f.written += f.shareBytes(f.counted)
	f.counted = f.partition().plog.LastIndex()
}

// shareBytes returns the bytes of entries about share groups after an index.
func (f *compactedQueue) shareBytes(after log.Index) (n int64) {
	f.t.Helper()
	for _, e := range f.entries(after) {
		if e.Kind == batch.KindShare {
			n += int64(e.Header.Length)
		}
	}
	return n
}

// updatesOf returns the number of updates of a group in the log.
func (f *compactedQueue) updatesOf(group string) (n int) {
	f.t.Helper()
	for _, e := range f.entries(0) {
		if e.Kind != batch.KindShare {
			continue
		}
		if s, ok := delivery.ParseEntry(e.Payload); ok && s.Group == group && !s.Replaces {
			n++
		}
	}
	return n
}

// entries returns the entries after an index, as a state machine gets them.
func (f *compactedQueue) entries(after log.Index) (entries []raft.Entry) {
	f.t.Helper()
	l := f.partition().plog
	for i := max(after+1, l.FirstIndex()); i <= l.LastIndex(); {
		info, err := l.Info(i)
		f.must(err)
		e := raft.Entry{Index: info.First, Epoch: info.Header.Epoch, Kind: info.Header.Kind, Header: info.Header}
		if e.Kind != batch.KindData && e.Kind != batch.KindGap {
			b, err := l.Entry(i)
			f.must(err)
			e.Payload = b.InternalPayload()
		}
		entries = append(entries, e)
		i = info.First + log.Index(info.Header.Entries())
	}
	return entries
}

// replay returns the states of share groups on a replica that starts with a state (nil: a new
// replica) and applies all later entries.
func (f *compactedQueue) replay(from savedShares) []byte {
	f.t.Helper()
	p := f.partition()
	other := f.manager.newPartition(&localReplica{id: p.ID, plog: p.plog}, f.image.TopicByID(topicID), *p.config.Load())
	f.must(other.machine.Restore(from.state))
	for entries := f.entries(from.at); len(entries) > 0; { // in pieces, like commits
		n := min(1+f.rnd.IntN(10), len(entries))
		other.machine.Apply(entries[:n])
		entries = entries[n:]
	}
	if other.highWatermark() != p.highWatermark() {
		f.t.Fatalf("the high watermark is %d, want %d", other.highWatermark(), p.highWatermark())
	}
	return groupStates(f.t, other)
}

// agree checks that replicas reach the leader's state from any saved state. These are new replicas,
// and members that were compacted at least as far as deletions were dropped.
func (f *compactedQueue) agree() {
	f.t.Helper()
	p := f.settled()
	want := groupStates(f.t, p)
	f.dropTo = max(f.dropTo, p.compactionState().dropTo) // a later decision may drop nothing
	for _, from := range append([]savedShares{{}}, f.saved...) {
		if from.at > 0 && from.hw < f.dropTo || from.at+1 < p.plog.FirstIndex() { // the second kind gets the leader's state
			continue
		}
		f.replays++
		if got := f.replay(from); !bytes.Equal(got, want) {
			f.t.Fatalf("after entry %d of %d:\n%x\nthe leader has\n%x", from.at, f.counted, got, want)
		}
	}
}

// The log of a compacted topic with busy share groups stays small. Replicas that read the compacted
// log, from the start or from a saved state, reach the same state as one that read all entries.
func TestShareCompaction(t *testing.T) {
	f := newCompactedQueue(t, 1, "min.cleanable.dirty.ratio", "0.3")
	var largest int64
	for round := range 12 {
		f.work(150)
		switch round {
		case 4:
			f.must(f.partition().Delivery().Delete(t.Context(), "deleted", f.asked()))
		case 6:
			f.must(f.partition().ShareReset(t.Context(), "other", f.asked(), 5))
		case 8:
			f.must(f.partition().ShareInitialize(t.Context(), "deleted", f.asked()))
		}
		f.compact()
		f.agree()
		if n := f.updatesOf("deleted"); round == 6 && n > 0 {
			t.Errorf("%d updates are left of a group that was deleted two compactions ago", n)
		}
		largest = max(largest, f.shareBytes(0))
	}
	t.Logf("%d bytes about share groups were written, at most %d were left, %d are; the log has %d", f.written, largest, f.shareBytes(0), f.partition().Size())
	// The log has at most the updates that are not worth a snapshot, and those since the last
	// compaction.
	if bound := int64(len(f.groups)) * 3 * minShareUpdates; f.written < 2*bound || largest > bound || f.partition().Size() > 2*bound {
		t.Errorf("the log does not stay bounded: the bound is %d", bound)
	}
	want := groupStates(t, f.settled())
	f.restart()
	if got := groupStates(t, f.partition()); !bytes.Equal(got, want) {
		t.Errorf("after a restart\n%x\nbefore\n%x", got, want)
	}
	f.saved = f.saved[len(f.saved)-1:]
	f.work(20)
	f.agree()
}

// snapshot proposes snapshots, even after few updates.
func (f *compactedQueue) snapshot() { f.partition().Delivery().ProposeSnapshots(0) }

// Random actions of groups, administrators, retention and compaction, with snapshots at any time,
// also while decisions are in flight.
func TestShareCompactionRandom(t *testing.T) {
	replays, dropped := 0, int64(0)
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := newCompactedQueue(t, seed, "internal.segment.bytes", "3000", "delete.retention.ms", "10000")
			for range 150 {
				f.step()
			}
			f.agree()
			replays += f.replays
			dropped += f.written - f.shareBytes(0)
		})
	}
	t.Logf("%d replays, %d bytes of entries about share groups were dropped", replays, dropped)
	if replays < 500 || dropped < 50_000 {
		t.Error("that proves little")
	}
}

func (f *compactedQueue) step() {
	f.t.Helper()
	p, g := f.partition(), f.groups[f.rnd.IntN(len(f.groups))]
	switch f.rnd.IntN(12) {
	case 0:
		f.must(p.Delivery().Delete(f.t.Context(), g, f.asked()))
	case 1:
		f.must(p.ShareInitialize(f.t.Context(), g, f.asked()))
	case 2:
		to := p.logStartOffset() + log.Offset(f.rnd.Int64N(int64(p.highWatermark()-p.logStartOffset())+1))
		f.must(p.ShareReset(f.t.Context(), g, f.asked(), to))
	case 3:
		to := p.logStartOffset() + log.Offset(f.rnd.Int64N(10))
		p.group.Load().Propose(batch.KindLogStart, binary.BigEndian.AppendUint64(nil, uint64(to)))
		f.snapshot()
	case 4:
		if f.exists(g) {
			a, err := p.Delivery().Acquire(delivery.AcquireArgs{Group: g, Member: "m", MaxRecords: 3, MaxBytes: 1 << 20, MinOne: true})
			f.must(err)
			f.snapshot()
			if a != nil {
				_, err = a.Wait(f.t.Context())
				f.must(err)
			}
		}
	case 5, 6:
		f.snapshot()
	case 7, 8:
		f.settled()
		if f.compact() {
			f.agree()
		}
	case 9:
		f.restart()
	default:
		f.work(1 + f.rnd.IntN(10))
	}
}
