package tier

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
	"balsa/server/metadata"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// inventoryFixture is a partition with four segments of one record each.
type inventoryFixture struct {
	*testing.T
	store  *storetest.Memory
	plog   *log.Log
	image  *metadata.Image
	view   replica.View
	leader replica.Leader
	leads  raft.NodeID
}

func (f *inventoryFixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func newInventoryFixture(t *testing.T) *inventoryFixture {
	f := &inventoryFixture{
		T: t, store: storetest.New(), image: metadata.NewImage(),
		view: replica.View{Catalog: new(catalog.Catalog)}, leads: 1,
	}
	topic := &metadata.Topic{ID: metadata.TopicID{7}, Name: "t", Partitions: make([]metadata.Partition, 1)}
	f.image.SetTopic(topic)
	f.image.Brokers[1] = metadata.Broker{}
	f.leader = replica.Leader{ID: raft.GroupID{Topic: topic.ID}, Epoch: 1, View: func() replica.View { return f.view }}
	var err error
	f.plog, _, err = log.Open("/log", log.Options{FS: vfs.NewMem()})
	f.must(err)
	t.Cleanup(func() { _ = f.plog.Close() })
	for offset := range log.Offset(4) {
		b := batch.Build([][]byte{bytes.Repeat([]byte("balsaarc"), 5000)}, 0)
		f.must(f.plog.Append([]batch.Batch{b}, []log.Epoch{1}, log.FlushAsConfigured))
		change := catalog.Add(f.upload(offset, 100+uint64(offset)), nil)
		f.view.Catalog = f.view.Catalog.Apply(&change, 0)
	}
	return f
}

func (f *inventoryFixture) upload(offset log.Offset, nonce uint64) catalog.Segment {
	run, err := object.Collect(f.plog, log.Index(offset+1), log.Index(offset+1), object.MaxBytes)
	f.must(err)
	defer run.Release()
	u := object.Upload{Folder: f.leader.Folder(), Object: catalog.Object{Base: offset, Nonce: nonce}, Run: run}
	segment, _, err := u.Put(f.Context(), f.store)
	f.must(err)
	return segment
}

func (f *inventoryFixture) path(segment int) string {
	return f.leader.Folder().Path(f.view.Catalog.Segments[segment].Object)
}

func (f *inventoryFixture) writer(node raft.NodeID, timeline int) *InventoryWriter {
	return NewInventoryWriter(InventoryConfig{
		Store: f.store, Node: node, Timeline: timeline, Image: func() *metadata.Image { return f.image },
		Health:  health.NewBoard(slog.New(slog.DiscardHandler)),
		Version: func() uint64 { return f.image.Version },
		Led: replica.Source{
			Feed: new(replica.Feed), All: func() []replica.Leader { return []replica.Leader{f.leader} },
			One: func(raft.GroupID) (replica.Leader, bool) { return f.leader, f.leads == node },
		},
	})
}

func (f *inventoryFixture) remove(name string) { f.must(f.store.Delete(f.Context(), name)) }

// damage changes a byte. A negative position counts from the end.
func (f *inventoryFixture) damage(name string, at int) {
	content, err := store.ReadAll(f.Context(), f.store, name, 1<<20)
	f.must(err)
	content[(at+len(content))%len(content)] ^= 1
	f.must(f.store.Put(f.Context(), name, bytes.NewReader(content), int64(len(content))))
}

// expect fails unless the check finds one loss with a text, or none for "".
func (f *inventoryFixture) expect(want string, writers ...raft.NodeID) *InventoryResult {
	f.Helper()
	c := InventoryCheck{
		Store: f.store, Writers: writers, Skip: func(string) bool { return false }, Progress: new(atomic.Int64),
	}
	r, err := c.Run(f.Context())
	f.must(err)
	if got := fmt.Sprint(r.Losses); len(r.Losses) != min(len(want), 1) || !strings.Contains(got, want) {
		f.Errorf("losses %s, want %q", got, want)
	}
	return r
}

func TestEveryLossIsNamed(t *testing.T) {
	for segment := range 4 {
		for name, harm := range map[string]func(*inventoryFixture){
			"gone":  func(f *inventoryFixture) { f.remove(f.path(segment)) },
			"chunk": func(f *inventoryFixture) { f.damage(f.path(segment), 100) },
			"table": func(f *inventoryFixture) { f.damage(f.path(segment), -1) },
		} {
			t.Run(fmt.Sprint(name, segment), func(t *testing.T) {
				f := newInventoryFixture(t)
				f.writer(1, 1).Finish(t.Context())
				if r := f.expect("", 1); r.Segments != 4 || len(r.Unproven) > 0 {
					t.Errorf("%+v", r)
				}
				harm(f)
				f.expect(fmt.Sprintf("offsets %d to %d of t-0", segment, segment), 1)
			})
		}
	}
}

func TestLostFolderAndInventory(t *testing.T) {
	f := newInventoryFixture(t)
	f.writer(1, 1).Finish(t.Context())
	f.must(store.DeleteFolder(t.Context(), f.store, catalog.TopicFolder(f.leader.ID.Topic)))
	f.expect("offsets 0 to 3 of t-0", 1)
	f.damage(inventoryName(1), -1)
	f.expect("inventory of node 1", 1)
	f.remove(inventoryName(1))
	f.expect("inventory of node 1", 1)
}

func TestRemnantsOfUploads(t *testing.T) {
	f := newInventoryFixture(t)
	f.writer(1, 1).Finish(t.Context())
	f.upload(1, 7)
	f.damage(f.leader.Folder().Path(f.upload(2, 8).Object), 100)
	f.expect("", 1)
	f.remove(f.path(1))
	f.expect("only another upload", 1)
}

func TestArchiveWithoutInventory(t *testing.T) {
	f := newInventoryFixture(t)
	f.remove(f.path(0))
	if r := f.expect(""); len(r.Unproven) != 1 || r.Segments != 3 {
		t.Errorf("%+v", r)
	}
	f.remove(f.path(2))
	f.expect("offsets 2 to 2")
	f.damage(f.path(3), 100)
	f.expect("is damaged")
}

func TestRetentionDuringTheCheck(t *testing.T) {
	f := newInventoryFixture(t)
	w := f.writer(1, 1)
	w.Finish(t.Context())
	var done atomic.Bool
	f.store.Intercept(func(op storetest.Op, name string) storetest.Fault {
		if op == storetest.List && name == string(f.leader.Folder()) && !done.Swap(true) {
			f.view.LogStart = 1
			w.Finish(t.Context())
			f.remove(f.path(0))
		}
		return storetest.Fault{}
	})
	f.expect("", 1)
}

func TestLeadersAndTimelines(t *testing.T) {
	f := newInventoryFixture(t)
	f.image.Brokers[2] = metadata.Broker{}
	f.writer(1, 1).Finish(t.Context())
	f.leads = raft.NoNode
	f.writer(1, 1).Finish(t.Context()) // after a restart
	f.remove(f.path(0))
	if r := f.expect("offsets 0 to 0", 1); len(r.Unproven) != 1 {
		t.Errorf("node 2 is not named: %+v", r)
	}
	f.leads, f.leader.Epoch, f.view.LogStart = 2, 5, 1
	f.writer(2, 1).Finish(t.Context())
	f.expect("", 1, 2)
	f.leads, f.leader.Epoch, f.view.LogStart = 1, 2, 0 // a promoted copy has lower epochs
	f.writer(1, 2).Finish(t.Context())
	f.expect("offsets 0 to 0", 1, 2)
}

func TestWriterRestsAndMends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newInventoryFixture(t)
		var puts atomic.Int32
		f.store.Intercept(func(op storetest.Op, _ string) storetest.Fault {
			if op == storetest.Put {
				puts.Add(1)
			}
			return storetest.Fault{}
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go f.writer(1, 1).Run(ctx)
		time.Sleep(time.Hour + time.Second/2)
		f.remove(inventoryName(1))
		time.Sleep(inventoryCheckInterval)
		if f.expect("", 1); puts.Load() != 2 {
			t.Errorf("%d writes", puts.Load())
		}
	})
}

func TestInventoryOutlastsALimitOfVersions(t *testing.T) {
	f := newInventoryFixture(t)
	versions := map[string]int{}
	f.store.Intercept(func(op storetest.Op, name string) (fault storetest.Fault) {
		if op == storetest.Put {
			if versions[name]++; versions[name] > 2 {
				fault.Before = errors.New("too many versions")
			}
		}
		return fault
	})
	first := f.path(0)
	for range 7 { // each is a restart
		f.writer(1, 1).Finish(t.Context())
	}
	f.view.LogStart = 1
	f.writer(1, 1).Finish(t.Context())
	f.remove(first)
	f.expect("", 1)
	if names, _ := f.store.List(t.Context(), catalog.Root); len(names) != 2 {
		t.Errorf("%q, want a topic and an inventory", names)
	}

	// A writer has gone back to the first name.
	f.view.LogStart, f.image.Version = 2, f.image.Version+1
	released := f.writer(1, 1)
	released.poll()
	f.store.Set(inventoryName(1), object.AppendTable(nil, released.content()))
	f.remove(f.path(1))
	f.expect("", 1)
}

func example() *inventory {
	return &inventory{
		timeline: 1, version: 300, nodes: []raft.NodeID{1}, topics: []InventoryTopic{{[16]byte{7}, "t", 2}},
		ranges: []archivedRange{
			{id: raft.GroupID{Topic: [16]byte{7}, Partition: 1}, epoch: 3, from: 4, to: 9, nonces: 5},
		},
	}
}

func TestGoldenBytes(t *testing.T) {
	const want = "0102ac0201020107000000000000000000000000000000017404" +
		"0107000000000000000000000000000000020608120000000000000005"
	if got := hex.EncodeToString(wire.Append(nil, example())); got != want {
		t.Errorf("got %s", got)
	}
}

func FuzzInventory(f *testing.F) {
	f.Add(wire.Append(nil, example()))
	f.Add(object.AppendTable(nil, &object.SegmentTable{Chunks: make([]object.SegmentChunk, 1)}))
	f.Fuzz(func(t *testing.T, b []byte) {
		findTable(b, 0)
		var first, second inventory
		if wire.Decode(b, &first) != nil {
			return
		}
		if err := wire.Decode(wire.Append(nil, &first), &second); err != nil ||
			!slices.Equal(first.ranges, second.ranges) {
			t.Errorf("%+v became %+v: %v", first, second, err)
		}
	})
}
