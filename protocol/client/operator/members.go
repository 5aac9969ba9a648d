package operator

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Member is a member of a group.
type Member struct {
	ID       string
	Instance string // of a static member
	Client   string
	Host     string      // as Kafka writes it, with a slash before the address
	Reads    []Partition // sorted

	subscribes []string // topics, even if the member has none of their partitions yet
}

func (m *Member) read(topic string, numbers []int32) {
	for _, number := range numbers {
		m.Reads = append(m.Reads, Partition{topic, number})
	}
}

// description is a coordinator's answer about a group of any type.
type description struct {
	code            int16
	state, assignor string
	members         []Member
}

// descriptions has the answers by group.
type descriptions map[string]description

var errNoAnswer = errors.New("its coordinator does not answer")

// describe adds State, Assignor and Members to groups of one type, or sets their Err.
func (c *Cluster) describe(ctx context.Context, kind GroupType, groups []*Group) {
	ask := map[GroupType]func(context.Context, []string, descriptions) error{
		ClassicGroup: c.describeClassic, ConsumerGroup: c.describeConsumers, ShareGroup: c.describeShares, StreamsGroup: c.describeStreams,
	}[kind]
	if ask == nil {
		return
	}
	found := descriptions{}
	err := ask(ctx, namesOf(groups), found)
	for _, g := range groups {
		d, ok := found[g.Name]
		if !ok {
			g.Err = cmp.Or(err, errNoAnswer)
			continue
		}
		g.State, g.Assignor, g.Members, g.Err = cmp.Or(d.state, g.State), d.assignor, d.members, kerr.ErrorForCode(d.code)
		for _, m := range g.Members {
			slices.SortFunc(m.Reads, Partition.compare)
		}
		slices.SortFunc(g.Members, compareMembers)
	}
}

func compareMembers(a, b Member) int {
	if (a.Instance == "") != (b.Instance == "") {
		return strings.Compare(b.Instance, a.Instance)
	}
	return cmp.Or(strings.Compare(a.Instance, b.Instance), strings.Compare(a.ID, b.ID))
}

func (c *Cluster) describeClassic(ctx context.Context, names []string, found descriptions) error {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: names}).RequestWith(ctx, c.Client)
	for _, g := range orEmpty(resp).Groups {
		d := description{code: g.ErrorCode, state: g.State, assignor: g.Protocol}
		for _, m := range g.Members {
			member := Member{ID: m.MemberID, Instance: text(m.InstanceID), Client: m.ClientID, Host: m.ClientHost}
			if g.ProtocolType == "consumer" { // others, such as Kafka Connect, assign no partitions
				member.decode(m.ProtocolMetadata, m.MemberAssignment)
			}
			d.members = append(d.members, member)
		}
		found[g.Group] = d
	}
	return err
}

// decode reads the subscription and the assignment of a classic consumer. Clients write these
// bytes, and they are empty during a rebalance. So an error only means that less is known.
func (m *Member) decode(subscription, assignment []byte) {
	var subscribed kmsg.ConsumerMemberMetadata
	var assigned kmsg.ConsumerMemberAssignment
	_, _ = subscribed.ReadFrom(subscription), assigned.ReadFrom(assignment)
	m.subscribes = subscribed.Topics
	for _, t := range assigned.Topics {
		m.read(t.Topic, t.Partitions)
	}
}

func (c *Cluster) describeConsumers(ctx context.Context, names []string, found descriptions) error {
	resp, err := (&kmsg.ConsumerGroupDescribeRequest{Groups: names}).RequestWith(ctx, c.Client)
	for _, g := range orEmpty(resp).Groups {
		d := description{code: g.ErrorCode, state: g.State, assignor: g.AssignorName}
		for _, m := range g.Members {
			member := Member{ID: m.MemberID, Instance: text(m.InstanceID), Client: m.ClientID, Host: m.ClientHost}
			for _, t := range m.Assignment.TopicPartitions {
				member.read(t.Topic, t.Partitions)
			}
			d.members = append(d.members, member)
		}
		found[g.Group] = d
	}
	return err
}

func (c *Cluster) describeShares(ctx context.Context, names []string, found descriptions) error {
	resp, err := (&kmsg.ShareGroupDescribeRequest{GroupIDs: names}).RequestWith(ctx, c.Client)
	for _, g := range orEmpty(resp).Groups {
		d := description{code: g.ErrorCode, state: g.GroupState, assignor: g.Assignor}
		for _, m := range g.Members {
			member := Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost}
			for _, t := range m.Assignment.TopicPartitions {
				member.read(t.Topic, t.Partitions)
			}
			d.members = append(d.members, member)
		}
		found[g.GroupID] = d
	}
	return err
}

// describeStreams asks each coordinator itself, because franz-go cannot route this request.
func (c *Cluster) describeStreams(ctx context.Context, names []string, found descriptions) (failed error) {
	topics, err := c.Topics(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		var resp *kmsg.StreamsGroupDescribeResponse
		coordinator, err := c.findCoordinator(ctx, name)
		if err == nil {
			resp, err = (&kmsg.StreamsGroupDescribeRequest{Groups: []string{name}}).RequestWith(ctx, c.Broker(coordinator))
		}
		failed = cmp.Or(failed, err)
		for _, g := range orEmpty(resp).Groups {
			d := description{code: g.ErrorCode, state: g.State, assignor: "sticky"}
			for _, m := range g.Members {
				reads := taskPartitions(orEmpty(g.Topology), m.Assignment.ActiveTasks, topics)
				d.members = append(d.members, Member{ID: m.MemberID, Client: m.ClientID, Host: m.ClientHost, Reads: reads})
			}
			found[g.Group] = d
		}
	}
	return failed
}

// taskPartitions returns the partitions that tasks of Kafka Streams read. Task N reads partition N
// of every source topic that has such a partition.
func taskPartitions(topology *kmsg.StreamsGroupDescribeResponseGroupTopology, tasks []kmsg.TaskIDs, topics []Topic) (reads []Partition) {
	sources := map[string][]string{} // by subtopology
	for _, s := range topology.Subtopologies {
		sources[s.SubtopologyID] = slices.Clone(s.SourceTopics)
		for _, repartition := range s.RepartitionSourceTopics {
			sources[s.SubtopologyID] = append(sources[s.SubtopologyID], repartition.Topic)
		}
	}
	for _, task := range tasks {
		for _, name := range sources[task.SubtopologyID] {
			t := find(topics, name)
			for _, number := range task.Partitions {
				if t.Has(number) {
					reads = append(reads, Partition{name, number})
				}
			}
		}
	}
	return reads
}
