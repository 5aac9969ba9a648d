package backup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/metadata"
	"balsa/server/platform/store"
	"balsa/server/platform/store/storetest"
)

// meter counts the requests to a store, and their bytes.
type meter struct {
	store.Store
	requests, written, read atomic.Int64
}

func (m *meter) Put(ctx context.Context, name string, body io.Reader, size int64) error {
	m.requests.Add(1)
	m.written.Add(size)
	return m.Store.Put(ctx, name, body, size)
}

func (m *meter) List(ctx context.Context, folder string) ([]string, error) {
	m.requests.Add(1)
	return m.Store.List(ctx, folder)
}

func (m *meter) Get(ctx context.Context, name string, from, length int64) (io.ReadCloser, int64, error) {
	m.requests.Add(1)
	body, size, err := m.Store.Get(ctx, name, from, length)
	return meteredBody{body, m}, size, err
}

type meteredBody struct {
	io.ReadCloser
	meter *meter
}

func (b meteredBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.meter.read.Add(int64(n))
	return n, err
}

func (f *fixture) metered() *meter {
	m := &meter{Store: f.Store}
	f.opened.Store = m
	return m
}

// apply changes the metadata, but opens no partition.
func (f *fixture) apply(records ...metadata.Record) {
	f.observed(f.Image)
	f.Image = f.Image.Apply(f.Image.Version+1, records)
	f.writer.Journal.Applied(f.Image, records)
}

// amqp carries out operations of AMQP.
func (f *fixture) amqp(ops ...routing.Operation) {
	f.T.Helper()
	settings := config.Default()
	random := rand.New(rand.NewPCG(f.Image.Version, 1))
	d := metadata.NewDecider(&settings, func(raft.NodeID) bool { return true }, random)
	results, err := routing.Do(f.T.Context(), func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		decision, err := d.Decide(f.Image, acl.Anonymous, req)
		f.apply(decision.Records...)
		return decision.Response, err
	}, ops...)
	f.Must(err)
	for _, result := range results {
		if result != nil {
			f.T.Fatal(result)
		}
	}
}

// declare declares a queue with a binding, and returns the operation that deletes it.
func (f *fixture) declare(queue string, connection routing.Holder) routing.Operation {
	f.T.Helper()
	q := &routing.Queue{Name: routing.Name{VHost: "/", Name: queue}, Exclusive: connection}
	binding := &routing.Binding{Source: routing.Name{VHost: "/", Name: "amq.topic"}, Destination: queue, Key: queue}
	f.amqp(routing.Operation{Entry: q, Connection: connection},
		routing.Operation{Entry: binding, Connection: connection})
	return routing.Operation{Verb: routing.Delete, Entry: q, Connection: connection}
}

// newQueuesFixture has so many queues in the metadata.
func newQueuesFixture(t *testing.T, queues int) *fixture {
	f := newFixture(t)
	f.apply(metadata.BrokerRegistered{Broker: metadata.Broker{ID: 1}})
	for i := range queues {
		f.declare(fmt.Sprint("standing-", i), routing.Holder{})
	}
	return f
}

func (f *fixture) reader() *Reader {
	r, err := NewReader(f.T.Context(), f.opened, Latest)
	f.Must(err)
	return r
}

// checkVersion fails unless the backup has some metadata at a time.
func (f *fixture) checkVersion(at int64, want *metadata.Image) {
	f.T.Helper()
	v, err := f.reader().Version(f.T.Context(), at)
	f.Must(err)
	want = WithoutExclusive(want)
	stated := func(from *metadata.Image) []byte { // without the version and the tombstones
		image := metadata.NewImage()
		image.Routing = from.Routing
		for _, t := range from.Topics() {
			image.SetTopic(t)
		}
		for group, configs := range from.AllGroupConfigs() {
			image.SetGroupConfigs(group, configs)
		}
		return image.Snapshot()
	}
	if !bytes.Equal(stated(v.Image), stated(want)) {
		f.T.Fatalf("at %d the backup has version %d, want %d", at, v.Image.Version, want.Version)
	}
	for id, t := range want.Topics() {
		if tiered := slices.Contains(v.Tiered, id); tiered != f.writer.IsTiered(want, t) {
			f.T.Fatalf("at %d, %s is tiered: %t", at, t.Name, tiered)
		}
	}
}

func TestExclusiveQueuesCauseNoUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueuesFixture(t, 3)
		f.audit()
		f.round()
		for i := range 10 {
			connection := routing.Holder{Process: routing.Process{Node: 1}, Number: 1}
			deletion := f.declare(fmt.Sprint("guest-", i), connection)
			f.round()
			f.amqp(deletion)
		}
		if objects := f.objects(kindMetadata); len(objects) != 1 || f.writer.Report().MetadataSince == 0 {
			t.Errorf("%q, and the report %+v", objects, f.writer.Report())
		}
	})
}

func TestARoundCostsWhatChangedInTheMetadata(t *testing.T) {
	const rounds = 200
	var written, requests []int64
	for _, queues := range []int{100, 1000} {
		synctest.Test(t, func(t *testing.T) {
			f := newQueuesFixture(t, queues)
			f.round()
			m := f.metered()
			for i := range rounds {
				deletion := f.declare(fmt.Sprint("guest-", i), routing.Holder{})
				f.round()
				f.amqp(deletion)
			}
			written, requests = append(written, m.written.Load()), append(requests, m.requests.Load())
		})
	}
	if t.Log(written, requests); written[1] > written[0]*3/2 || requests[1] > requests[0]*11/10 {
		t.Errorf("%d rounds beside 100 and 1,000 queues: %d bytes in %d requests", rounds, written, requests)
	}
}

// Every point has its metadata, whatever happens to the controller and its uploads. A search finds the
// times of each topic.
func TestEveryVersionOfTheMetadataComesBack(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			f, r := newQueuesFixture(t, 3), rand.New(rand.NewPCG(seed, 0))
			versions, want := map[int64]*metadata.Image{}, map[metadata.TopicID]*Candidate{}
			var deletions []routing.Operation
			var last int64
			for i := range 200 {
				switch k := r.IntN(40); {
				case k < 18:
					connection := routing.Holder{Process: routing.Process{Node: int32(k % 2)}, Number: uint64(k % 2)}
					deletions = append(deletions, f.declare(fmt.Sprint("guest-", i), connection))
				case k < 32 && len(deletions) > 0:
					k = r.IntN(len(deletions))
					f.amqp(deletions[k])
					deletions = slices.Delete(deletions, k, k+1)
				case k < 36:
					f.apply(metadata.ConfigChanged{
						Scope: metadata.ScopeTopic, Topic: f.Leader().ID.Topic,
						Key: "remote.storage.enable", Value: new(fmt.Sprint(k%2 == 0)),
					})
				case k == 36:
					f.newWriter()
				case k == 37:
					f.failPuts(storetest.Fault{Before: errStore})
					f.apply(metadata.ProducerIDsAllocated{Next: int64(i)})
					f.round()
					f.Store.Intercept(nil)
				case k > 37:
					f.now = f.now.Add(40 * time.Minute)
				}
				last = f.round()
				versions[last] = f.Image
				image := WithoutExclusive(f.Image)
				for id, topic := range image.Topics() {
					if want[id] == nil {
						want[id] = &Candidate{Outline: outlineOf(topic), Created: last}
					}
				}
				for id, c := range want {
					if image.TopicByID(id) == nil && c.Deleted == 0 {
						c.Deleted, c.Last = last, last-1
					}
				}
			}
			for at, image := range versions {
				f.checkVersion(at, image)
			}
			for _, c := range want { // a real queue would have a snapshot
				f.Store.Set(f.writer.Timeline.path(newName(c.Created, 2, 0, kindSnapshots)), nil)
			}
			for range 2 { // with and without the indexes
				found, err := f.reader().Topics(t.Context(), 0, last)
				if f.Must(err); len(found.Topics) != len(want) || found.Unread != 0 {
					t.Errorf("seed %d: %d topics, want %d; %s", seed, len(found.Topics), len(want), found.Caveat())
				}
				for _, got := range found.Topics {
					c := *want[got.ID]
					if c.Deleted == 0 {
						c.Last = last
					}
					if got != c {
						t.Errorf("seed %d: found %+v, want %+v", seed, got, c)
					}
				}
				for _, index := range f.objects(kindIndex) {
					f.Store.Lose(index)
				}
			}
		})
	}
}

// change changes the metadata, and writes a round.
func (f *fixture) change() int64 {
	f.apply(metadata.ProducerIDsAllocated{Next: f.Image.NextProducer + 1})
	return f.round()
}

func TestALostChangeIsFoundAndMended(t *testing.T) {
	for lost := range 3 {
		f := newQueuesFixture(t, 0)
		f.audit()
		f.Fill(1)
		for range 5 {
			f.change()
		}
		f.writer.Suspect(f.writer.last)
		f.round()
		for range 4 {
			f.change()
		}
		f.Store.Lose(f.objects(kindMetadata)[5+lost])
		if _, plan := f.restore(Latest); len(plan.Losses) == 0 {
			t.Errorf("a restore does not miss object %d of the series", lost)
		}
		if f.audit().Lost != 1 {
			t.Errorf("the audit does not miss object %d of the series", lost)
		}
		f.round()
		f.round()
		if f.check(Latest, f.all()); !f.writer.metadata.last.isCopy() {
			t.Errorf("no new series begins: %q", f.objects(kindMetadata))
		}
	}
}

func TestExpiryKeepsTheCopyOfASeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newQueuesFixture(t, 0)
		versions := map[int64]int64{}
		for hour := range 40 {
			time.Sleep(time.Hour)
			f.now = time.Now()
			f.Fill(1)
			f.writer.chains = map[raft.GroupID]*chain{} // so the snapshots are newer than the copy
			f.depose(false)
			at := f.change()
			versions[at] = f.Image.NextProducer
			f.round()
			time.Sleep(time.Minute)
			f.Must(retention.Expire(t.Context(), f.Store, f.writer.Timeline, nil))
			from, _, err := f.reader().Span(t.Context())
			f.Must(err)
			for at, want := range versions {
				if hour > 24 && f.writer.last-at < time.Duration(retention).Milliseconds() {
					if _, plan := f.restore(at); at < from || plan.Image.NextProducer != want || len(plan.Losses) > 0 {
						t.Fatalf("hour %d: version %d, want %d; %v", hour, plan.Image.NextProducer, want, plan.Losses)
					}
				}
			}
		}
	})
}

func TestGoldenBytesOfTheMetadata(t *testing.T) {
	change := topicChange{Outline{metadata.TopicID{7}, "t", 2, "o"}, true, false}
	const topic = "07000000000000000000000000000000017404016f01"
	for want, table := range map[string]wire.Message{
		"020901" + topic + "ee": &changesTable{9, []topicChange{change}, []byte{0xee}},
		"0102040106" + topic:    &indexTable{1, 2, []indexedChange{{3, change}}},
		"01ee":                  &metadataTable{[]byte{0xee}},
		"0101" + topic[:32]:     &tieredTable{[]metadata.TopicID{{7}}},
		"010a":                  expiredTable{new(int64(5))},
	} {
		if got := hex.EncodeToString(wire.Append(nil, table)); got != want {
			t.Errorf("%T: got %s, want %s", table, got, want)
		}
	}
}

func FuzzMetadataTables(f *testing.F) {
	f.Add(wire.Append(nil, &changesTable{topics: make([]topicChange, 1)}))
	f.Add(wire.Append(nil, &indexTable{changes: make([]indexedChange, 1)}))
	f.Add(metadata.NewImage().Apply(1, []metadata.Record{metadata.TopicCreated{}}).Snapshot())
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _ = wire.Decode(b, new(changesTable)), wire.Decode(b, new(indexTable))
		_, _ = metadata.ReadSnapshotTopics(bufio.NewReader(bytes.NewReader(b)))
	})
}
