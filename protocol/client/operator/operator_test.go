package operator

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newKafka starts an in-process Kafka of three brokers.
func newKafka(t *testing.T) *Cluster {
	t.Helper()
	kafka, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &Cluster{Client: client, Broker: func(id int32) kmsg.Requestor { return client.Broker(int(id)) }, Timeout: time.Minute}
}

// A node can leave the metadata while the probe asks the others.
func TestProbeFailureOfForgottenNode(t *testing.T) {
	h := Health{Nodes: []Node{{ID: 99}}}
	if newKafka(t).probe(t.Context(), &h); h.Nodes[0].State != "down: no heartbeats" {
		t.Errorf("node 99 is %s", h.Nodes[0].State)
	}
}

// Fewer replicas in sync than min.insync.replicas is more than a risk: producers with acks=all fail
// already.
func TestUnwritablePartitions(t *testing.T) {
	c := newKafka(t)
	spec := TopicSpec{Partitions: 2, Replicas: 3, Configs: map[string]*string{"min.insync.replicas": kmsg.StringPtr("2")}}
	if created, err := c.CreateTopics(t.Context(), spec, "log"); err != nil || created[0].Err != nil {
		t.Fatal(created, err)
	}
	h := Health{Troubled: []Troubled{
		{Topic: "log", Partition: 0, Leader: 1, Replicas: []int32{0, 1, 2}, ISR: []int32{1}},
		{Topic: "log", Partition: 1, Leader: 1, Replicas: []int32{0, 1, 2}, ISR: []int32{1, 2}},
	}}
	if c.countUnwritable(t.Context(), &h); h.Unwritable != 1 {
		t.Errorf("%d partitions with fewer than 2 replicas in sync, want 1", h.Unwritable)
	}
}

func topicWith(name string, partitions int32) Topic {
	topic := Topic{Name: name}
	for p := range partitions {
		topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: p})
	}
	return topic
}

// Task N reads partition N of each source topic that has such a partition. That includes the
// application's internal topics.
func TestPartitionsOfTasks(t *testing.T) {
	topology := kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"small", "large"}},
		{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "repartition"}}},
	}}
	topics := []Topic{topicWith("large", 3), topicWith("repartition", 3), topicWith("small", 1)}
	tasks := []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{0, 2}}, {SubtopologyID: "1", Partitions: []int32{1}}}
	want := []Partition{{"small", 0}, {"large", 0}, {"large", 2}, {"repartition", 1}}
	if got := taskPartitions(&topology, tasks, topics); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// One commit or one assigned partition makes all partitions of its topic count, in every type of
// group that commits.
func TestPartitionsWithALag(t *testing.T) {
	topics := []Topic{topicWith("assigned", 2), topicWith("committed", 2), topicWith("other", 1)}
	for kind, want := range map[GroupType]int{ClassicGroup: 4, ConsumerGroup: 4, StreamsGroup: 4, ShareGroup: 1} {
		g := Group{Type: kind, Members: []Member{{Reads: []Partition{{"assigned", 1}}}}}
		if g.listPartitions(commits{{"committed", 0}: {}}, topics); len(g.Progress) != want {
			t.Errorf("a %s group has a lag in %v, want %d partitions", kind, g.Partitions(), want)
		}
	}
}

func TestTargetsStayInThePartition(t *testing.T) {
	for _, test := range []struct {
		to                      Target
		committed, atTime, want int64
	}{
		{Target{Kind: ToEarliest}, 15, 0, 10},
		{Target{Kind: ToLatest}, 15, 0, 20},
		{Target{Kind: ToOffset, Value: 3}, 15, 0, 10},
		{Target{Kind: ToTime}, 15, 12, 12},
		{Target{Kind: ToTime}, 15, -1, 20},
		{Target{Kind: ShiftBy, Value: 2}, -1, 0, 12},
		{Target{Kind: ShiftBy, Value: math.MaxInt64}, 15, 0, 20},
		{Target{Kind: ShiftBy, Value: math.MinInt64}, 15, 0, 10},
	} {
		if got := test.to.offset(test.committed, Extent{10, 20}, test.atTime); got != test.want {
			t.Errorf("%+v: offset %d", test, got)
		}
	}
}

func TestMessagesThatCannotBeCountedAreALoss(t *testing.T) {
	g := Group{Name: "jobs", Type: ShareGroup, Progress: []Progress{{Lag: 0}, {Lag: -1}}}
	if loss := g.Loss(); loss != "group jobs with all its messages" {
		t.Errorf("a group with a partition that has no leader: %q", loss)
	}
}

// Brokers answer INVALID_REQUEST for a partition that a request names twice.
func TestTopicNamedTwiceIsAskedOnce(t *testing.T) {
	c := Cluster{Client: requestorFunc(func(req kmsg.Request) kmsg.Response {
		if n := len(req.(*kmsg.ListOffsetsRequest).Topics); n != 1 {
			t.Errorf("the request has %d topics, want 1", n)
		}
		return req.ResponseKind()
	})}
	c.TopicLoss(t.Context(), topicWith("log", 1), topicWith("log", 1))
}

type requestorFunc func(kmsg.Request) kmsg.Response

func (f requestorFunc) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	return f(req), nil
}

// The coordinator answers that it has no classic group of this name, and then fails over.
func TestGroupWithoutCoordinatorIsNotMissing(t *testing.T) {
	c := Cluster{Client: requestorFunc(func(req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.DescribeGroupsResponse:
			resp.Groups = []kmsg.DescribeGroupsResponseGroup{{Group: "g", ErrorCode: kerr.GroupIDNotFound.Code}}
		case *kmsg.ConsumerGroupDescribeResponse:
			resp.Groups = []kmsg.ConsumerGroupDescribeResponseGroup{{Group: "g", ErrorCode: kerr.NotCoordinator.Code}}
		}
		return resp
	})}
	if _, err := c.Group(t.Context(), "g"); !errors.Is(err, kerr.NotCoordinator) {
		t.Errorf("%v, want NOT_COORDINATOR", err)
	}
}

// The coordinator deletes the group, but fails over before it answers.
func TestRepeatedDeletionOfAGroupSucceeds(t *testing.T) {
	codes := []int16{kerr.CoordinatorNotAvailable.Code, kerr.GroupIDNotFound.Code, kerr.GroupIDNotFound.Code}
	c := Cluster{Failover: time.Minute, Client: requestorFunc(func(req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind()
		if resp, ok := resp.(*kmsg.DeleteGroupsResponse); ok {
			resp.Groups, codes = []kmsg.DeleteGroupsResponseGroup{{Group: "g", ErrorCode: codes[0]}}, codes[1:]
		}
		return resp
	})}
	if err := c.DeleteGroup(t.Context(), "g"); err != nil {
		t.Error(err)
	}
	if err := c.DeleteGroup(t.Context(), "g"); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("a group that is missing at the first attempt: %v", err)
	}
}
