package metadata

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/config"
)

// start registers a node with a configuration, and returns its resolver. protections alternates names and values.
func (w *world) start(id raft.NodeID, change func(*config.Config), protections ...string) *Resolver {
	w.t.Helper()
	c := config.Default()
	if c.NodeID = int32(id); change != nil {
		change(&c)
	}
	declared := Declared(&c)
	for i := 0; i < len(protections); i += 2 {
		declared[protections[i]] = protections[i+1]
	}
	req, err := RegistrationRequest(Broker{ID: id, Incarnation: [16]byte{byte(id)}, Host: "host", Port: 9092}, "")
	if err != nil {
		w.t.Fatal(err)
	}
	Declare(req, declared)
	w.do(req)
	return NewResolver(&c)
}

// startAll restarts all nodes with one configuration.
func (w *world) startAll(change func(*config.Config)) {
	for id := range w.image.Brokers {
		w.start(id, change)
	}
}

func retains(ms int64) func(*config.Config) {
	return func(c *config.Config) { c.RetentionMs, c.Explicit = ms, []string{"log-retention-ms"} }
}

const week = 7 * 24 * 3600 * 1000

func TestOneNodeKeepsMoreButOnlyAllDeleteMore(t *testing.T) {
	w := newWorld(t, 3)
	topic := w.create("t", 1, 3)
	for i, step := range []struct {
		node   raft.NodeID
		change func(*config.Config)
		want   int64
	}{
		{1, retains(5), week},
		{2, retains(2 * week), 2 * week},
		{2, nil, 2 * week},
		{4, nil, 2 * week}, // it joins
		{2, retains(7), 2 * week},
		{3, retains(5), 2 * week},
		{4, retains(5), 7},
		{1, retains(-1), -1},
		{1, retains(week), week}, // the default, said explicitly
	} {
		own := w.start(step.node, step.change)
		for _, r := range []*Resolver{own, NewResolver(new(config.Default()))} {
			if got := r.TopicConfig(w.image, topic).RetentionMs; got != step.want {
				t.Errorf("step %d: node %d keeps records for %d ms, want %d", i, r.node, got, step.want)
			}
		}
	}
}

func TestFirstFounderGivesTheDefaultsOfTopics(t *testing.T) {
	w := newWorld(t, 3)
	w.image.Brokers = map[raft.NodeID]Broker{} // none has registered
	first := w.start(1, func(c *config.Config) { c.NumPartitions, c.RetentionMs = 12, 5 })
	topic := w.create("t", -1, -1)
	if got := first.TopicConfig(w.image, topic).RetentionMs; len(topic.Partitions) != 12 || got != week {
		t.Errorf("%d partitions, and a retention of %d ms", len(topic.Partitions), got)
	}
}

// Each cluster setting outlasts the starts of nodes that lack it, and a snapshot.
func TestNodeThatIsAddedToThePeersChangesNoDefault(t *testing.T) {
	w := newWorld(t, 3)
	w.create("t", 1, 3)
	w.decider.Brokers = []raft.NodeID{1, 2, 3, 4}
	r := w.start(4, func(c *config.Config) { c.Replication = 1 })
	if n := r.DefaultReplicas(w.image, 4); n != 3 {
		t.Errorf("new topics get %d replicas", n)
	}
}

func TestOneNodeClosesOnlyItselfToEveryone(t *testing.T) {
	w := newWorld(t, 3)
	allows := func(on bool) func(*config.Config) {
		return func(c *config.Config) { c.AllowIfNoACL, c.Explicit = on, []string{"allow-everyone-if-no-acl-found"} }
	}
	for id := range w.image.Brokers {
		w.start(id, allows(true), SettingAuthorize, "true")
	}
	r := w.start(3, allows(false), SettingAuthorize, "true")
	if r.AllowsEveryone(w.image) || !r.ClusterAllowsEveryone(w.image) {
		t.Errorf("the node allows: %v, the cluster: %v", r.AllowsEveryone(w.image), r.ClusterAllowsEveryone(w.image))
	}
}

func TestAbsentSettingsChangeNothing(t *testing.T) {
	w := newWorld(t, 3)
	w.startAll(func(c *config.Config) {
		c.RetentionMs, c.RetentionBytes, c.FlushMs, c.MinInsyncReplicas = -1, 1<<40, 5, 2
		c.TopicDefaults = []string{"log.cleanup.policy=compact", "log.cleaner.delete.retention.ms=999999999"}
		c.OffsetsRetention, c.TransactionalIDExpiry, c.ProducerIDExpiry = 1000*time.Hour, 1001*time.Hour, 100*time.Hour
		c.BackupRetention, c.ArchiveDeleteDelay = 1002*time.Hour, 3*time.Hour
		c.AutoCreate, c.DeleteTopics, c.NumPartitions, c.Replication = false, false, 4, 2
	})
	w.startAll(nil)
	r := w.start(4, nil)
	topic := w.create("t", -1, -1)
	img, err := RestoreImage(w.image.Snapshot())
	if err != nil {
		t.Fatal(err)
	}
	c := r.TopicConfig(img, topic)
	got := []any{
		c.RetentionMs, c.RetentionBytes, c.FlushMs, c.MinInsyncReplicas, c.CleanupDelete, c.DeleteRetentionMs,
		r.OffsetsRetention(img), r.TransactionalIDExpiry(img), r.ProducerIDExpiry(img), r.BackupRetention(img),
		r.ArchiveDeleteDelay(img), r.AutoCreates(img), r.deletesTopics(img), len(topic.Partitions),
		len(topic.Partitions[0].Replicas),
	}
	want := []any{
		int64(-1), int64(1 << 40), int64(5), 2, false, int64(999999999),
		1000 * time.Hour, 1001 * time.Hour, 100 * time.Hour, 1002 * time.Hour, 3 * time.Hour, false, false, 4, 2,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

// Whatever the others do, the retention is never shorter than one node has always asked for.
func TestOneCarefulNodeSuffices(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	w := newWorld(t, 3)
	topic := w.create("t", 1, 3)
	w.start(1, retains(2*week))
	for range 300 {
		node, change := raft.NodeID(1+random.IntN(5)), retains(random.Int64N(3*week))
		if node == 1 || random.IntN(3) == 0 {
			change = nil
		}
		if got := w.start(node, change).TopicConfig(w.image, topic).RetentionMs; got < 2*week {
			t.Fatalf("node %d keeps records for %d ms", node, got)
		}
	}
}

func TestDynamicConfigOfOneBrokerDeletesNothing(t *testing.T) {
	w := newWorld(t, 1)
	topic := w.create("t", 1, 1)
	w.alter(onBroker, "1", "log.retention.ms=-1", "log.cleanup.policy=compact")
	joiner := w.start(2, nil)
	if c := joiner.TopicConfig(w.image, topic); c.RetentionMs != -1 || c.CleanupDelete || c.CleanupCompact {
		t.Errorf("at a node that has joined: %+v", c)
	}
	w.alter(onBroker, "1", "-log.retention.ms")
	w.alter(onBroker, "2", "log.retention.ms=1")
	if got := joiner.TopicConfig(w.image, topic).RetentionMs; got != week {
		t.Errorf("one broker of two has lowered the retention to %d ms", got)
	}
}

func TestOneNodeGivesNobodyMoreRights(t *testing.T) {
	w := newWorld(t, 2)
	start := func(id raft.NodeID, allow bool, users ...string) *Resolver {
		change := func(c *config.Config) { c.SuperUsers, c.AllowIfNoACL = users, allow }
		return w.start(id, change, SettingAuthorize, "true")
	}
	want := func(r *Resolver, allow bool, users ...string) {
		t.Helper()
		if got := r.SuperUsers(w.image); !slices.Equal(got, users) || r.AllowsEveryone(w.image) != allow {
			t.Errorf("super users %v, want %v; everybody is allowed: %v", got, users, r.AllowsEveryone(w.image))
		}
	}
	want(start(1, false, "User:ANONYMOUS", "User:a"), false, "User:ANONYMOUS", "User:a") // node 2 is still open
	want(start(2, false, "User:ANONYMOUS", "User:a"), false, "User:ANONYMOUS", "User:a")
	want(start(1, false), false, "User:a")
	first := start(1, true, "User:a", "User:b")
	want(first, false, "User:a")
	if got := first.Overruled(w.image); len(got) != 2 || !slices.Equal(got[1].Others, []raft.NodeID{2}) {
		t.Errorf("overruled: %+v", got)
	}
	want(start(2, true, "User:b", "User:a"), true, "User:a", "User:b")
	want(start(2, true, "User:b"), true, "User:b")
}

// newHeldWorld returns a world below ReleaseLevel.
func newHeldWorld(t *testing.T, n int) *world {
	w := newWorld(t, n)
	w.image.Features = maps.Clone(w.image.Features)
	w.image.Settings = nil
	delete(w.image.Features, FeatureRelease)
	var err error
	if w.image, err = RestoreImage(w.image.Snapshot()); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestUpgradeTakesTheSafestSettings(t *testing.T) {
	w := newHeldWorld(t, 2)
	usual, single := w.create("usual", 1, -1), w.create("single", 1, 1)
	if w.start(1, retains(-1)); len(w.image.Settings) > 0 || usual.DefaultReplicas {
		t.Fatal("the metadata has something that the last release cannot read")
	}
	first := Process{Incarnation: [16]byte{1}, Declared: Settings{"log.retention.ms": "-1"}}
	for name, processes := range map[string]map[raft.NodeID]Process{
		"does not answer":   {1: first},
		"holds it back":     {1: first, 2: {Incarnation: [16]byte{2}, HoldsUpgrade: true}},
		"has started again": {1: first, 2: {Incarnation: [16]byte{9}}},
	} {
		if records := w.decider.Upgrade(w.image, processes); records != nil {
			t.Errorf("node 2 %s: %+v", name, records)
		}
	}
	w.apply(w.decider.Upgrade(w.image, map[raft.NodeID]Process{1: first, 2: {Incarnation: [16]byte{2}}}))
	if got := w.start(2, nil).TopicConfig(w.image, usual).RetentionMs; got != -1 {
		t.Errorf("node 2 keeps records for %d ms", got)
	}
	if !w.image.TopicByID(usual.ID).DefaultReplicas || w.image.TopicByID(single.ID).DefaultReplicas {
		t.Error("only the topic with the default replication factor should follow it")
	}
}

func TestTopicFollowsTheDefaultUntilSomebodyChooses(t *testing.T) {
	w := newWorld(t, 1)
	if w.create("t", 1, -1); w.create("chosen", 1, 1).DefaultReplicas {
		t.Error("a topic with a chosen replication factor follows the default")
	}
	w.start(2, nil)
	w.start(3, nil)
	for _, step := range []struct {
		replicas []int32
		follows  bool
	}{{[]int32{1, 2, 3}, true}, {[]int32{2}, true}, {[]int32{1, 2, 3, 4}, false}} {
		if len(step.replicas) == 4 {
			w.start(4, nil)
		}
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: step.replicas}}},
		}
		if w.do(req); w.image.Topic("t").DefaultReplicas != step.follows {
			t.Errorf("after a move to %v: follows is %v", step.replicas, !step.follows)
		}
	}
}

func TestKeepMore(t *testing.T) {
	w := newWorld(t, 1)
	topic := w.create("t", 1, 1, "retention.bytes", "100", "cleanup.policy", "delete")
	for _, c := range []struct{ wanted, want map[string]string }{
		{map[string]string{"retention.ms": "-1", "retention.bytes": "99"}, map[string]string{"retention.ms": "-1"}},
		{map[string]string{"retention.ms": "5", "retention.bytes": "101"}, map[string]string{"retention.bytes": "101"}},
		{map[string]string{"cleanup.policy": "compact"}, map[string]string{"cleanup.policy": ""}},
		{map[string]string{"cleanup.policy": "compact,delete", "compression.type": "zstd", "x": "1"}, nil},
	} {
		if got := w.decider.resolver.KeepMore(w.image, topic, c.wanted); !maps.Equal(got, c.want) {
			t.Errorf("%v: %v, want %v", c.wanted, got, c.want)
		}
	}
}

// One of three nodes has lost its settings in the upgrade, or has too many.
func TestSlipAtTheUpgrade(t *testing.T) {
	usual := Settings{
		SettingAuthorize: "true", configSuperUsers: "User:a", configCleanupPolicy: "compact", "message.max.bytes": "9",
	}
	for _, odd := range []Settings{
		{SettingAuthorize: "true"},
		{SettingAuthorize: "true", configSuperUsers: "User:a;User:b", configAllowEveryone: "true"},
	} {
		w := newHeldWorld(t, 3)
		topic, processes := w.create("t", 1, 3), map[raft.NodeID]Process{}
		for i, declared := range []Settings{usual, usual, odd} {
			processes[raft.NodeID(i+1)] = Process{Incarnation: [16]byte{byte(i + 1)}, Declared: declared}
		}
		w.apply(w.decider.Upgrade(w.image, processes))
		r := w.decider.resolver
		if c := r.TopicConfig(w.image, topic); c.CleanupDelete || c.MaxMessageBytes != 9 {
			t.Errorf("beside %v: %+v", odd, c)
		}
		if users := r.SuperUsers(w.image); !slices.Equal(users, []string{"User:a"}) || r.AllowsEveryone(w.image) {
			t.Errorf("beside %v: super users %v, everybody is allowed: %v", odd, users, r.AllowsEveryone(w.image))
		}
	}
}

func TestRemovalSettlesUnlessOneNodeIsLeft(t *testing.T) {
	w := newWorld(t, 3)
	topic := w.create("t", 1, 1)
	remove := func(id int32, code int16, retention int64) {
		t.Helper()
		got := w.do(&kmsg.UnregisterBrokerRequest{BrokerID: id}).(*kmsg.UnregisterBrokerResponse).ErrorCode
		if kept := w.decider.resolver.TopicConfig(w.image, topic).RetentionMs; got != code || kept != retention {
			t.Errorf("node %d: code %d, and a retention of %d ms", id, got, kept)
		}
	}
	w.start(1, retains(7))
	w.start(2, retains(7))
	remove(3, 0, 7)
	w.start(1, retains(5))
	remove(2, kerr.PolicyViolation.Code, 7)
	w.start(1, nil)
	remove(2, 0, 7)
}

func TestRestoreJudgesByItsOwnSettings(t *testing.T) {
	w := newWorld(t, 3)
	topic := w.create("t", 1, 1)
	w.startAll(retains(-1))
	c := config.Default()
	retains(5)(&c)
	if r := NewResolver(&c); r.TopicConfig(r.Agreed(w.image), topic).RetentionMs != 5 {
		t.Error("the retention of the backup counts, although the new nodes will lower it")
	}
}
