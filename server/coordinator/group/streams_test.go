package group

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/streams"
)

const everyTask = "0_0 0_1 0_2 1_0 1_1 1_2"

func want(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s\n got %s\nwant %s", what, got, want)
	}
}

// TestStreamsFirstMembers follows an application from its first heartbeat. Its internal topics are
// created. Members that join within the initial rebalance delay get one common assignment, without
// waiting a whole heartbeat interval.
func TestStreamsFirstMembers(t *testing.T) {
	h := newHarness(t)
	h.creator.hold = true
	a, b := h.streams("a", "p"), h.streams("b", "q")
	want(t, "join", a.beat(), "ok")
	want(t, "status", a.status, "[5 Assignment delayed due to the configured initial rebalance delay.]"+
		"[3 Internal topics are missing: g-changelog, g-repartition]")
	if len(h.creator.tasks) != 1 {
		t.Fatalf("%d tasks to create topics", len(h.creator.tasks))
	}
	repartition := h.creator.tasks[0].Topics[1]
	if repartition.Partitions != 3 || h.creator.tasks[0].Topics[0].Configs["cleanup.policy"] != "compact" {
		t.Errorf("topics to create: %+v", h.creator.tasks[0].Topics)
	}
	want(t, "join", b.beat(), "ok")
	want(t, "group", h.streamsState(), "NotReady epoch=3 target=1 members=2")
	h.creator.hold = false
	h.drain()
	if got := a.last.HeartbeatIntervalMillis; got != 3100 {
		t.Errorf("the next heartbeat is due in %d ms", got)
	}
	h.advance(3100 * time.Millisecond)
	want(t, "heartbeat", a.beat()+a.status, "ok")
	a.applyAssignment()
	b.beat()
	b.applyAssignment()
	want(t, "group", h.streamsState(), "Stable epoch=4 target=4 members=2")
	want(t, "a", a.has(), "0_0 0_2 1_1")
	want(t, "b", b.has(), "0_1 1_0 1_2")
	if got := a.last.HeartbeatIntervalMillis; got != 5000 {
		t.Errorf("the next heartbeat is due in %d ms", got)
	}
}

// running returns an application whose members have their tasks.
func running(t *testing.T, standbys string, members ...string) (*harness, []*streamsClient) {
	h := newHarness(t)
	h.configs = map[string]string{"g/streams.initial.rebalance.delay.ms": "0", "g/streams.num.standby.replicas": standbys}
	clients := make([]*streamsClient, len(members))
	for i, id := range members {
		clients[i] = h.streams(id, "process-"+id)
	}
	convergeStreams(clients...)
	want(t, "all", all(clients...), everyTask)
	return h, clients
}

// TestStreamsRebalance: a new member waits until the other one has revoked its tasks. Then a member
// dies.
func TestStreamsRebalance(t *testing.T) {
	h, members := running(t, "0", "a")
	a, b := members[0], h.streams("b", "process-b")
	b.beat()
	b.applyAssignment()
	want(t, "b before a has given anything up", b.has(), "")
	a.beat()
	want(t, "a is told", taskString(*a.told), "0_0 0_1 1_0")
	b.beat()
	b.applyAssignment()
	want(t, "b while a still works", b.has(), "")
	a.applyAssignment()
	a.beat()
	b.beat()
	b.applyAssignment()
	want(t, "b", b.has(), "0_2 1_1 1_2")
	want(t, "group", h.streamsState(), "Stable epoch=4 target=4 members=2")

	for range 10 { // a is dead
		h.advance(5 * time.Second)
		b.beat()
		b.applyAssignment()
	}
	want(t, "b alone", all(b), everyTask)
	want(t, "a", a.beat(), "UNKNOWN_MEMBER_ID")
}

func taskString(s taskSet) string { return (&streamsClient{owned: s}).has() }

// TestStreamsStandby: a stateful task has a copy in another process, which takes over when the
// first process stops. A new number of copies leads to a new assignment.
func TestStreamsStandby(t *testing.T) {
	h, members := running(t, "1", "a", "b")
	a, b := members[0], members[1]
	want(t, "a", a.has(), "0_0 0_2 1_1 (1_0) (1_2)")
	want(t, "b", b.has(), "0_1 1_0 1_2 (1_1)")
	want(t, "leave", a.leave(), "ok")
	convergeStreams(b)
	want(t, "b", b.has(), everyTask)
	a.beat()
	h.configs["g/streams.num.standby.replicas"] = "0"
	convergeStreams(a, b)
	if got := a.has() + b.has(); strings.Contains(got, "(") {
		t.Errorf("standby tasks are left: %s", got)
	}
	want(t, "all", all(a, b), everyTask)
}

// TestStreamsFailover: a new leader knows all assignments, and members do not notice the failover.
func TestStreamsFailover(t *testing.T) {
	h, members := running(t, "1", "a", "b")
	before := h.streamsState()
	h.failover()
	for _, c := range members {
		had := c.has()
		want(t, "heartbeat", c.beat()+c.status, "ok")
		c.applyAssignment()
		want(t, c.id, c.has(), had)
	}
	want(t, "group", h.streamsState(), before)
	h.advance(44 * time.Second)
	want(t, "group", h.streamsState(), before)
	h.advance(2 * time.Second)
	want(t, "group", h.streamsState(), "Empty epoch=5 target=3 members=0")
}

// TestStreamsTopics: while source topics are missing, or joined topics have different numbers of
// partitions, members have no tasks, and their status names the topics. If internal topics cannot
// be created, the status has the reason.
func TestStreamsTopics(t *testing.T) {
	h := newHarness(t)
	h.configs = map[string]string{"g/streams.initial.rebalance.delay.ms": "0"}
	h.topics.remove("u")
	h.creator.fail = "no room"
	a := h.streams("a", "p")
	both := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup()
	both.SourceTopics = []int16{0, 1}
	a.topology.Subtopologies[0].CopartitionGroups = append(a.topology.Subtopologies[0].CopartitionGroups, both)
	a.beat()
	want(t, "missing", a.status, "[1 Source topics u are missing.]")
	if got := a.last.HeartbeatIntervalMillis; got != 5000 {
		t.Errorf("members give up after two intervals, so it must not be shortened to %d ms", got)
	}
	h.topics.create("u", 4)
	a.beat()
	want(t, "copartitioned", a.status, "[2 Following topics do not have the same number of partitions: [{t=3, u=4}]]")
	h.topics.remove("u")
	h.topics.create("u", 3)
	a.beat()
	a.beat()
	want(t, "not created", a.status, "[3 Internal topics are missing: g-changelog, g-repartition; Creation failed: "+
		"g-changelog (no room), g-repartition (no room).]")
	h.creator.fail = ""
	a.beat()
	want(t, "too early to try again", h.streamsState(), "NotReady epoch=4 target=4 members=1")
	h.advance(10 * time.Second)
	convergeStreams(a)
	want(t, "all", all(a), everyTask)
	h.topics.remove("t")
	a.beat()
	a.applyAssignment()
	want(t, "status", a.status, "[1 Source topics t are missing.]")
	want(t, "a", a.has(), "")
}

// TestStreamsMessages sends requests that are refused, and lets a member shut down the application.
func TestStreamsMessages(t *testing.T) {
	h, members := running(t, "0", "a")
	a := members[0]
	refused := func(what, code, message string, change func(req *kmsg.StreamsGroupHeartbeatRequest)) {
		t.Helper()
		c := h.streams("x", "p")
		req := c.request()
		change(req)
		resp := (*h.send("x", req)).(*kmsg.StreamsGroupHeartbeatResponse)
		got := errorName(resp.ErrorCode)
		if resp.ErrorMessage != nil {
			got += ": " + *resp.ErrorMessage
		}
		want(t, what, got, code+": "+message)
	}
	refused("static", "INVALID_REQUEST", "Static membership is not yet supported.",
		func(req *kmsg.StreamsGroupHeartbeatRequest) { req.InstanceID = text("i") })
	refused("no topology", "INVALID_REQUEST", "Topology must be non-null when (re-)joining.",
		func(req *kmsg.StreamsGroupHeartbeatRequest) { req.Topology = nil })
	refused("another topology", "INVALID_REQUEST", "Topology updates are not supported yet.",
		func(req *kmsg.StreamsGroupHeartbeatRequest) {
			req.Topology.Subtopologies[0].SourceTopics = []string{"t"}
		})
	refused("index", "STREAMS_INVALID_TOPOLOGY", "Subtopology 0 has a copartition group with topics that it does not read.",
		func(req *kmsg.StreamsGroupHeartbeatRequest) {
			group := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup()
			group.SourceTopics = []int16{7}
			req.Topology.Subtopologies[0].CopartitionGroups = append(req.Topology.Subtopologies[0].CopartitionGroups, group)
		})
	refused("another group", "GROUP_ID_NOT_FOUND", "Streams group other not found.",
		func(req *kmsg.StreamsGroupHeartbeatRequest) {
			req.Group, req.MemberEpoch, req.Topology = "other", 5, nil
		})
	refused("stranger", "UNKNOWN_MEMBER_ID", "Member x is not a member of group g.",
		func(req *kmsg.StreamsGroupHeartbeatRequest) { req.MemberEpoch, req.Topology = 5, nil })
	if got := len(h.leader.streams["g"].members); got != 1 {
		t.Errorf("%d members after refusals", got)
	}

	stop := a.request()
	stop.ShutdownApplication = true
	a.take(stop, (*h.send("a", stop)).(*kmsg.StreamsGroupHeartbeatResponse))
	want(t, "shutdown", a.status, "[4 Streams group member a encountered a fatal error and requested a shutdown for the entire application.]")
	a.leave()
	a.beat()
	want(t, "after everybody has left", a.status, "")
}

// TestStreamsLostAnswer: a member gets its assignment again if the response was lost.
func TestStreamsLostAnswer(t *testing.T) {
	h := newHarness(t)
	h.configs = map[string]string{"g/streams.initial.rebalance.delay.ms": "0"}
	a := h.streams("a", "p")
	a.beat()
	h.send("a", a.request()) // the response with the tasks is lost
	a.said = false
	want(t, "heartbeat", a.beat(), "ok")
	a.applyAssignment()
	want(t, "all", all(a), everyTask)
}

// TestStreamsEndpoints: every member gets the endpoints of all partitions, once.
func TestStreamsEndpoints(t *testing.T) {
	h := newHarness(t)
	h.configs = map[string]string{"g/streams.initial.rebalance.delay.ms": "0"}
	a := h.streams("a", "p")
	a.endpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "host", Port: 80}
	convergeStreams(a)
	b := h.streams("b", "p")
	b.beat()
	got := b.last.PartitionsByUserEndpoint
	if len(got) != 1 || got[0].UserEndpoint.Host != "host" || len(got[0].ActivePartitions) != 3 {
		t.Fatalf("endpoints: %+v", got)
	}
	convergeStreams(a, b)
	if b.last.PartitionsByUserEndpoint != nil {
		t.Error("b is told again what it knows")
	}
}

// TestStreamsTopicsCreatedAgain: if an internal topic is deleted while the application runs,
// members soon learn that it was created again.
func TestStreamsTopicsCreatedAgain(t *testing.T) {
	h, members := running(t, "0", "a")
	a := members[0]
	h.advance(40 * time.Second)
	h.creator.hold = true
	h.topics.remove("g-changelog")
	a.beat()
	a.beat()
	want(t, "status", a.status, "[3 Internal topics are missing: g-changelog]")
	if got := a.last.HeartbeatIntervalMillis; got != 100 {
		t.Errorf("the next heartbeat is due in %d ms", got)
	}
}

// TestStreamsEndpointsAfterFailover: after a failover members get changed endpoints, however many
// changes there were before and after it.
func TestStreamsEndpointsAfterFailover(t *testing.T) {
	h := newHarness(t)
	h.configs = map[string]string{"g/streams.initial.rebalance.delay.ms": "0"}
	served, asking := h.streams("a", "p"), h.streams("b", "q")
	served.endpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "old", Port: 80}
	convergeStreams(served, asking)
	known := asking.endpointEpoch
	h.failover()
	served.endpoint.Host = "new"
	for range known { // as many changes as there were before
		served.leave()
		served.beat()
		if asking.beat(); h.leader.streams["g"].endpointEpoch == known {
			t.Errorf("the new endpoints have epoch %d, as those of the last leader", known)
		}
	}
}

// TestStreamsRequestLimits: the numbers of tasks in a heartbeat and of topic names in a topology
// are limited. Larger requests are refused before they are copied.
func TestStreamsRequestLimits(t *testing.T) {
	h, members := running(t, "0", "a")
	listing := func(tasks int) string {
		req := members[0].request()
		req.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: make([]int32, tasks)}}
		req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		return errorName((*h.send("a", req)).(*kmsg.StreamsGroupHeartbeatResponse).ErrorCode)
	}
	want(t, "tasks at the limit", listing(streams.MaxTasks), "ok")
	want(t, "one task more", listing(streams.MaxTasks+1), "INVALID_REQUEST")

	copartitioned := func(positions int, topic int16) *refusal {
		topology := wordCount(0)
		group := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup()
		group.SourceTopics = slices.Repeat([]int16{topic}, positions)
		topology.Subtopologies[0].CopartitionGroups = append(topology.Subtopologies[0].CopartitionGroups, group)
		_, r := requestedTopology(topology)
		return r
	}
	others := topicNames(wordCount(0))
	const maxTopics = 5000
	if r := copartitioned(maxTopics-others, 0); r != nil {
		t.Errorf("names at the limit: %s", r.message)
	}
	const missing = 7 // a topic that is not there, which copying the names would find
	if r := copartitioned(maxTopics-others+1, missing); r == nil || !strings.Contains(r.message, "5001 topics") {
		t.Errorf("one name more: %+v", r)
	}
}
