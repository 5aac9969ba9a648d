package metadata

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/config"
)

// world is a decider and its current image, as on the leader of the metadata group, but without
// Raft.
type world struct {
	t       testing.TB
	config  *config.Config
	decider *Decider
	image   *Image
	dead    map[raft.NodeID]bool
}

// newWorld returns a world with the registered brokers 1 to n.
func newWorld(t testing.TB, n int) *world {
	c := config.Default()
	w := &world{t: t, config: &c, image: NewImage(), dead: map[raft.NodeID]bool{}}
	for i := 1; i <= n; i++ {
		c.Peers = append(c.Peers, config.Peer{ID: int32(i), Address: "peer:1"})
	}
	w.decider = NewDecider(&c, func(id raft.NodeID) bool { return !w.dead[id] }, rand.New(rand.NewPCG(1, 2)))
	w.apply(w.decider.Bootstrap(w.image))
	for i := 1; i <= n; i++ {
		w.register(raft.NodeID(i), "")
	}
	return w
}

func (w *world) register(id raft.NodeID, rack string) {
	w.t.Helper()
	req, err := RegistrationRequest(Broker{ID: id, Incarnation: [16]byte{byte(id)}, Host: "host", Port: 9092, PeerAddress: "peer:1", Rack: rack}, "")
	if err != nil {
		w.t.Fatal(err)
	}
	if resp := w.do(req).(*kmsg.BrokerRegistrationResponse); resp.ErrorCode != 0 {
		w.t.Fatalf("register %d: code %d", id, resp.ErrorCode)
	}
}

// do decides a request and applies the records. It also checks that the decision does not change
// its image.
func (w *world) do(req kmsg.Request) kmsg.Response {
	w.t.Helper()
	before := w.image.Snapshot()
	d, err := w.decider.Decide(w.image, acl.Anonymous, req)
	if err != nil {
		w.t.Fatalf("decide %T: %v", req, err)
	}
	old := w.image
	w.apply(d.Records)
	if !bytes.Equal(before, old.Snapshot()) {
		w.t.Fatalf("%T changed the image that it was decided from", req)
	}
	if d.Response.GetVersion() != req.GetVersion() {
		w.t.Fatalf("%T v%d answered with v%d", req, req.GetVersion(), d.Response.GetVersion())
	}
	// Encode the response, because clients get only the fields that exist in its version.
	encoded := d.Response.AppendTo(nil)
	resp := req.ResponseKind()
	if err := resp.ReadFrom(encoded); err != nil {
		w.t.Fatalf("%T: response does not decode: %v", req, err)
	}
	return resp
}

// apply encodes and decodes the records, as the metadata group does.
func (w *world) apply(records []Record) {
	w.t.Helper()
	if len(records) == 0 {
		return
	}
	e, err := DecodeEntry(Entry{Base: w.image.Version, Records: records}.Encode())
	if err != nil {
		w.t.Fatal(err)
	}
	w.image = w.image.Apply(w.image.Version+1, e.Records)
}

// create creates a topic, and fails the test if that is refused.
func (w *world) create(name string, partitions int32, factor int16, configs ...string) *Topic {
	w.t.Helper()
	r := w.tryCreate(topicRequest(name, partitions, factor, configs...))
	if r.ErrorCode != 0 {
		w.t.Fatalf("create %s: code %d, %s", name, r.ErrorCode, *r.ErrorMessage)
	}
	return w.image.Topic(name)
}

func (w *world) tryCreate(topic kmsg.CreateTopicsRequestTopic) kmsg.CreateTopicsResponseTopic {
	w.t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.Topics = append(req.Topics, topic)
	resp := w.do(req).(*kmsg.CreateTopicsResponse)
	if len(resp.Topics) != 1 {
		w.t.Fatalf("%d answers to one topic", len(resp.Topics))
	}
	return resp.Topics[0]
}

// topicRequest returns a request for a topic. configs alternates names and values.
func topicRequest(name string, partitions int32, factor int16, configs ...string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, factor
	for i := 0; i < len(configs); i += 2 {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: configs[i], Value: &configs[i+1]})
	}
	return t
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// equalImages compares two images. It ignores the history of the images. It also ignores the layout
// of trees in memory, because that depends on the order in which they were made.
func equalImages(a, b *Image) bool {
	if !slices.Equal(slices.Collect(a.ACLs.All()), slices.Collect(b.ACLs.All())) {
		return false
	}
	same := func(x, y any) bool { return reflect.DeepEqual(x, y) }
	if !same(maps.Collect(a.Topics()), maps.Collect(b.Topics())) ||
		!same(maps.Collect(a.TopicsByName()), maps.Collect(b.TopicsByName())) ||
		!same(maps.Collect(a.topics.dotted.All()), maps.Collect(b.topics.dotted.All())) ||
		!same(maps.Collect(a.AllGroupConfigs()), maps.Collect(b.AllGroupConfigs())) ||
		!same(maps.Collect(a.AllOwners()), maps.Collect(b.AllOwners())) {
		return false
	}
	x, y := *a, *b
	y.topics, y.groupConfigs, y.owners = x.topics, x.groupConfigs, x.owners
	x.ACLs, y.ACLs, x.last, y.last = nil, nil, nil, nil
	return reflect.DeepEqual(x, y)
}
