// Package archivetest runs one partition on one node, with its disk and its archive in memory, for
// the tests of the packages that archive it. Nothing in it runs in the background but Raft and the
// cache.
package archivetest

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/archive/cache"
	"balsa/server/archive/health"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
	"balsa/server/partition"
	"balsa/server/partition/replica"
	"balsa/server/platform/store/storetest"
)

// Node has the topic "t" with one partition.
type Node struct {
	T      testing.TB
	Store  *storetest.Memory
	Health *health.Board
	Image  *metadata.Image

	fs      vfs.FS
	dir     string
	host    *raft.Host
	manager *partition.Manager
	cache   *cache.Cache
	damaged int64           // the position of DamageLog
	open    map[int64]int32 // the next sequence number of each transactional producer
}

// Topic returns the id of the topic.
func Topic() metadata.TopicID { return metadata.TopicID{7} }

// New starts a node. Configs are those of the topic, as name=value.
func New(t testing.TB, configs ...string) *Node {
	t.Helper()
	n := &Node{
		T: t, Store: storetest.New(), Health: health.NewBoard(slog.New(slog.DiscardHandler)), fs: vfs.NewMem(), dir: t.TempDir(),
		open: map[int64]int32{},
	}
	topic := metadata.Topic{ID: Topic(), Name: "t", Partitions: []metadata.Partition{{Replicas: []raft.NodeID{1}}}}
	n.Image = metadata.NewImage().Apply(
		1, []metadata.Record{metadata.ClusterIDSet{ID: "test"}, metadata.TopicCreated{Topic: topic}},
	)
	n.start()
	t.Cleanup(n.stop)
	n.Configure(configs...)
	return n
}

// Must fails the test on an error.
func (n *Node) Must(err error) {
	n.T.Helper()
	if err != nil {
		n.T.Fatal(err)
	}
}

func (n *Node) start() {
	settings, logger := config.Default(), slog.New(slog.DiscardHandler)
	var err error
	n.host, err = raft.NewHost(raft.HostConfig{Node: 1, Dir: n.dir, Logger: logger})
	n.Must(err)
	n.cache, err = cache.New(cache.Config{Store: n.Store, FS: n.fs, Dir: "cache", Bytes: 4 << 20, Health: n.Health})
	n.Must(err)
	n.manager, err = partition.NewManager(partition.ManagerConfig{
		Peers: new(peertest.Network).Node(1),
		Node:  1, Dir: "data", FS: n.fs, Syncer: raft.NewSyncer(4), Host: n.host,
		Resolver: metadata.NewResolver(&settings), Logger: logger, Now: time.Now, RetentionCheck: time.Millisecond,
		Archive: n.cache,
	})
	n.Must(err)
	n.manager.Sync(n.Image)
}

func (n *Node) stop() { n.Must(errors.Join(n.manager.Close(), n.cache.Close(), n.host.Close())) }

// Restart begins a new leader epoch, with an empty cache.
func (n *Node) Restart() {
	n.stop()
	n.start()
}

// Configure sets configs of the topic, as name=value.
func (n *Node) Configure(configs ...string) {
	var records []metadata.Record
	for _, c := range configs {
		name, value, _ := strings.Cut(c, "=")
		records = append(
			records, metadata.ConfigChanged{Scope: metadata.ScopeTopic, Topic: Topic(), Key: name, Value: &value},
		)
	}
	n.Image = n.Image.Apply(n.Image.Version+1, records)
	n.manager.Sync(n.Image)
}

// Manager returns the node's manager.
func (n *Node) Manager() *partition.Manager { return n.manager }

// Partition returns the partition when it leads.
func (n *Node) Partition() *partition.Partition {
	n.T.Helper()
	p, err := n.manager.Get(Topic(), 0)
	n.Must(err)
	w := partition.NewWaiter(1, false)
	p.Watch(w, -1)
	defer p.Unwatch(w)
	for !p.Leads() {
		<-w.C()
	}
	return p
}

// Leader returns the partition as the archive sees it.
func (n *Node) Leader() replica.Leader {
	n.Partition()
	l, _ := n.manager.Led().One(raft.GroupID{Topic: Topic()})
	return l
}

// AddIdle adds a tiered topic with so many partitions. They elect their leaders in the background.
func (n *Node) AddIdle(id metadata.TopicID, partitions int) {
	topic := metadata.Topic{
		ID: id, Name: id.String(),
		Partitions: slices.Repeat([]metadata.Partition{{Replicas: []raft.NodeID{1}}}, partitions),
		Configs:    map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1000"},
	}
	n.Image = n.Image.Apply(n.Image.Version+1, []metadata.Record{metadata.TopicCreated{Topic: topic}})
	n.manager.Sync(n.Image)
}

// Counted returns the node's replicas, and counts each look at one of them.
func (n *Node) Counted(visits *atomic.Int64) replica.Source {
	led := n.manager.Led()
	count := func(l replica.Leader) replica.Leader {
		if visits.Add(1); l.View != nil {
			view := l.View
			l.View = func() replica.View { visits.Add(1); return view() }
		}
		return l
	}
	return replica.Source{
		Feed: led.Feed,
		All: func() (all []replica.Leader) {
			for _, l := range led.All() {
				all = append(all, count(l))
			}
			return all
		},
		One: func(id raft.GroupID) (replica.Leader, bool) {
			l, leads := led.One(id)
			return count(l), leads
		},
	}
}

// Trim deletes the local files that the partition no longer needs.
func (n *Node) Trim() { n.Must(n.Leader().Group.Checkpoint()) }

// DamageLog inverts a byte of the last batch. Further calls invert the same byte.
func (n *Node) DamageLog() {
	l := n.Leader().Log
	f, err := n.fs.OpenFile(l.Dir()+"/00000000000000000000.log", false)
	n.Must(err)
	if n.damaged == 0 {
		n.damaged = l.Size() - 2
	}
	b := []byte{0}
	_, err = f.ReadAt(b, n.damaged)
	_, again := f.WriteAt([]byte{^b[0]}, n.damaged)
	n.Must(errors.Join(err, again, f.Close()))
}

// Record is a record as a consumer sees it.
type Record struct {
	Offset    log.Offset
	Epoch     log.Epoch
	Timestamp int64
	Value     string
}

// NoProducer is the producer of records outside of transactions.
const NoProducer = -1

// Produce appends one batch whose records have a timestamp. With a producer it belongs to that
// one's transaction.
func (n *Node) Produce(producer, timestamp int64, values ...string) {
	n.T.Helper()
	var records []batch.Record
	for _, v := range values {
		records = append(records, batch.Record{Key: []byte("k"), Value: []byte(v), Timestamp: timestamp})
	}
	var options batch.BuildOptions
	if producer != NoProducer {
		options.Producer, options.Transactional = &batch.Producer{ID: producer, Sequence: n.open[producer]}, true
		n.open[producer] += int32(len(values))
	}
	b, err := batch.BuildRecords(records, options)
	n.Must(err)
	p := n.Partition()
	var verified *partition.Verification
	if options.Transactional {
		verified, err = p.Verify(b.Header(), false)
		n.Must(err)
		defer p.Release(b.Header(), verified)
	}
	appended, err := p.Produce(partition.Sender{}, b, verified)
	n.Must(err)
	_, err = appended.Wait(n.T.Context())
	n.Must(err)
}

// Fill appends so many batches of one record with about 100 bytes and the present time.
func (n *Node) Fill(batches int) {
	n.T.Helper()
	_, end, _ := n.Partition().Offsets()
	for i := range batches {
		n.Produce(NoProducer, time.Now().UnixMilli(), fmt.Sprintf("%0100d", int(end)+i))
	}
}

// End ends a producer's transaction.
func (n *Node) End(producer int64, commit bool) {
	n.T.Helper()
	appended, err := n.Partition().WriteMarker(partition.Marker{ProducerID: producer, Commit: commit})
	n.Must(err)
	_, err = appended.Wait(n.T.Context())
	n.Must(err)
}

// Fetch is a fetch with read_committed that waits for the archive.
func (n *Node) Fetch(from log.Offset, maxBytes int) (partition.Fetched, error) {
	p, w := n.Partition(), partition.NewWaiter(1, false)
	_, end, _ := p.Offsets()
	p.Watch(w, end)
	defer p.Unwatch(w)
	for {
		got, err := p.Fetch(partition.FetchArgs{
			Offset: from, MaxBytes: maxBytes, MinOne: true, ReadCommitted: true, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1,
		})
		if !got.Loading {
			return got, err
		}
		<-w.C()
	}
}

// Consume returns the committed records from an offset on, as a consumer with fetches of maxBytes
// finds them.
func (n *Node) Consume(from log.Offset, maxBytes int) (records []Record) {
	n.T.Helper()
	for {
		got, err := n.Fetch(from, maxBytes)
		n.Must(err)
		stored, err := got.Slice.AppendTo(nil)
		got.Slice.Release()
		n.Must(err)
		if len(stored) == 0 {
			return records
		}
		if first := batch.Batch(stored).Header(); len(stored) > max(maxBytes, int(first.Length)) || first.NextOffset() <= from {
			n.T.Fatalf("a fetch of %d bytes from offset %d got %d bytes from offset %d", maxBytes, from, len(stored), first.BaseOffset)
		}
		records, from = append(records, n.committed(stored, from, got.Aborted)...), got.Slice.NextOffset
	}
}

// committed follows the rule of Kafka's consumer: an aborted transaction lasts from its first
// offset to the next marker of its producer.
func (n *Node) committed(stored batch.Batch, from log.Offset, aborted []log.AbortedTxn) (records []Record) {
	later := map[log.AbortedTxn]bool{}
	for _, a := range aborted {
		later[a] = true
	}
	skipping := map[int64]bool{}
	for len(stored) > 0 {
		h := stored.Header()
		b := stored[:h.Length]
		stored = stored[h.Length:]
		maps.DeleteFunc(later, func(a log.AbortedTxn, _ bool) bool {
			skipping[a.ProducerID] = skipping[a.ProducerID] || a.First <= h.LastOffset()
			return a.First <= h.LastOffset()
		})
		if h.IsInternal() {
			n.T.Fatalf("a consumer got an internal batch at offset %d", h.BaseOffset)
		}
		if h.IsControl() {
			delete(skipping, h.ProducerID)
		}
		if h.IsControl() || skipping[h.ProducerID] {
			continue
		}
		all := b.Records(batch.MaxLen)
		for all.Next() {
			if r := all.Record(); r.Offset >= from {
				records = append(records, Record{r.Offset, h.Epoch, r.Timestamp, string(r.Value)})
			}
		}
		n.Must(all.Err())
		all.Close()
	}
	return records
}
