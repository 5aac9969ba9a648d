package group

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicCreator creates the internal topics that the Leader asks for.
type topicCreator struct {
	tasks []*TopicsTask
	hold  bool   // create topics only when the test says so
	fail  string // error for all topics; "" for none
}

func (h *harness) createOne() {
	t := h.creator.tasks[0]
	h.creator.tasks = h.creator.tasks[1:]
	failed := map[string]string{}
	for _, topic := range t.Topics {
		if h.creator.fail != "" {
			failed[topic.Name] = h.creator.fail
		} else if _, exists := h.topics.ids[topic.Name]; !exists {
			h.topics.create(topic.Name, topic.Partitions)
		}
	}
	h.leader.TopicsCreated(h.now, t, failed)
}

// streamsClient is a thread of a Kafka Streams application.
type streamsClient struct {
	h        *harness
	id       string
	process  string
	topology *kmsg.StreamsGroupHeartbeatRequestTopology
	endpoint *kmsg.StreamsGroupHeartbeatRequestUserEndpoint

	epoch         int32
	endpointEpoch int32
	owned         taskSet
	// told is the last assignment from the coordinator; nil before the first.
	told   *taskSet
	said   bool // the last heartbeat that was answered listed its tasks
	status string
	last   *kmsg.StreamsGroupHeartbeatResponse
}

func (h *harness) streams(id, process string) *streamsClient {
	return &streamsClient{h: h, id: id, process: process, topology: wordCount(0), owned: taskSet{}, endpointEpoch: -1}
}

// wordCount is a topology of two subtopologies: "0" reads t and u, and writes to the repartition
// topic of "1", which has a store.
func wordCount(epoch int32) *kmsg.StreamsGroupHeartbeatRequestTopology {
	t := kmsg.NewStreamsGroupHeartbeatRequestTopology()
	t.Epoch = epoch
	split := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	split.SubtopologyID, split.SourceTopics, split.RepartitionSinkTopics = "0", []string{"t", "u"}, []string{"g-repartition"}
	count := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
	count.SubtopologyID = "1"
	config := kmsg.NewTopicInfoConfig()
	config.Key, config.Value = "cleanup.policy", "compact"
	count.RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: "g-repartition"}}
	count.StateChangelogTopics = []kmsg.TopicInfo{{Topic: "g-changelog", Configs: []kmsg.TopicInfoConfig{config}}}
	t.Subtopologies = append(t.Subtopologies, split, count)
	return &t
}

// request returns a heartbeat. It lists the member's tasks only if the member has applied its last
// assignment, because the coordinator may give all other tasks to other members.
func (c *streamsClient) request() *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch, req.EndpointInformationEpoch = "g", c.id, c.epoch, c.endpointEpoch
	if c.epoch == 0 {
		c.owned, c.told, c.said = taskSet{}, nil, false
		req.RebalanceTimeoutMillis, req.ProcessID, req.Topology, req.UserEndpoint = 60_000, &c.process, c.topology, c.endpoint
	}
	if c.said || c.told != nil && !c.told.equal(c.owned) {
		return req
	}
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = taskIDs(c.owned, activeTask), taskIDs(c.owned, standbyTask), []kmsg.TaskIDs{}
	return req
}

// beat sends a heartbeat, reads the response and returns its error.
func (c *streamsClient) beat() string {
	req := c.request()
	answer := c.h.send(c.id, req)
	if *answer == nil {
		return "parked"
	}
	return c.take(req, (*answer).(*kmsg.StreamsGroupHeartbeatResponse))
}

func (c *streamsClient) take(req *kmsg.StreamsGroupHeartbeatRequest, resp *kmsg.StreamsGroupHeartbeatResponse) string {
	c.last = resp
	switch e := errorName(resp.ErrorCode); e {
	case "ok":
	case "FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "GROUP_ID_NOT_FOUND":
		c.epoch, c.owned, c.told, c.said = 0, taskSet{}, nil, false
		return e
	default:
		c.said = false
		return e
	}
	c.epoch, c.endpointEpoch = resp.MemberEpoch, resp.EndpointInformationEpoch
	c.said = c.said || req.ActiveTasks != nil
	if resp.ActiveTasks != nil {
		told := taskSet{}
		for role, tasks := range [][]kmsg.TaskIDs{activeTask: resp.ActiveTasks, standbyTask: resp.StandbyTasks} {
			for _, t := range tasks {
				told[taskKind{taskRole(role), t.SubtopologyID}] = t.Partitions
			}
		}
		c.told, c.said = &told, false
	}
	c.status = ""
	for _, s := range resp.Status {
		c.status += fmt.Sprint("[", s.StatusCode, " ", s.StatusDetail, "]")
	}
	return "ok"
}

// applyAssignment applies the last assignment.
func (c *streamsClient) applyAssignment() {
	if c.told != nil && !c.told.equal(c.owned) {
		c.owned, c.said = *c.told, false
	}
}

func (c *streamsClient) leave() string {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = "g", c.id, leftEpoch
	answer := c.h.send(c.id, req)
	c.epoch, c.owned, c.told = 0, taskSet{}, nil
	if *answer == nil {
		return "parked"
	}
	return errorName((*answer).(*kmsg.StreamsGroupHeartbeatResponse).ErrorCode)
}

// has shows the tasks of a member: active tasks as 0_1, standby tasks in parentheses.
func (c *streamsClient) has() string {
	var shown []string
	for _, kind := range sortedKinds(c.owned) {
		for _, partition := range c.owned[kind] {
			task := fmt.Sprintf("%s_%d", kind.subtopology, partition)
			if kind.role == standbyTask {
				task = "(" + task + ")"
			}
			shown = append(shown, task)
		}
	}
	return strings.Join(shown, " ")
}

// convergeStreams lets all members send heartbeats until nothing changes.
func convergeStreams(members ...*streamsClient) {
	for range 5 {
		for _, c := range members {
			c.beat()
			c.applyAssignment()
		}
	}
}

func (h *harness) streamsState() string {
	g := h.leader.streams["g"]
	if g == nil {
		return "none"
	}
	return fmt.Sprintf("%s epoch=%d target=%d members=%d", g.stateName(), g.epoch, g.targetEpoch, len(g.members))
}

// all returns the active tasks of some members, in order.
func all(members ...*streamsClient) string {
	var tasks []string
	for _, c := range members {
		for task := range strings.FieldsSeq(c.has()) {
			if task[0] != '(' {
				tasks = append(tasks, task)
			}
		}
	}
	slices.Sort(tasks)
	return strings.Join(tasks, " ")
}
