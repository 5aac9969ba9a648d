package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/streams"
)

// Status codes of StreamsGroupHeartbeat.
const (
	statusStaleTopology       = 0
	statusMissingSourceTopics = 1
	statusWronglyPartitioned  = 2
	statusMissingInternal     = 3
	statusShutdownApplication = 4
	statusAssignmentDelayed   = 5
)

// streamsWait is the shortest heartbeat interval while the first assignment or missing topics are
// expected.
const streamsWait = 100 * time.Millisecond

// taskOffsetInterval is how often a member reports the offsets of its tasks, in ms, as in Kafka.
const taskOffsetInterval = 60_000

// streamsAnswer returns the response to a heartbeat. before is the member before the request, nil
// for a new one.
func (l *Leader) streamsAnswer(g *streamsGroup, b streamsCall, before, m *streamsMember) *kmsg.StreamsGroupHeartbeatResponse {
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = m.id, m.epoch
	resp.HeartbeatIntervalMillis = int32(l.nextHeartbeat(g, b.now).Milliseconds())
	resp.TaskOffsetIntervalMillis = taskOffsetInterval
	resp.Status = g.statuses(m)

	changed := before == nil || !m.assigned.samePartitions(before.assigned)
	owned := ownedTasks(b.req)
	// The last response with an assignment may have been lost. Then the request has an older epoch,
	// or lacks tasks that the member should have.
	assigned := m.assigned.partitions()
	lost := before != nil && b.req.MemberEpoch != before.epoch || owned != nil && len(assigned.without(*owned)) > 0
	if changed || lost {
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = taskIDs(assigned, activeTask), taskIDs(assigned, standbyTask), []kmsg.TaskIDs{}
	}
	if changed && m.endpoint != nil {
		g.endpointEpoch++
	}
	resp.EndpointInformationEpoch = g.endpointEpoch
	if b.req.EndpointInformationEpoch != g.endpointEpoch {
		resp.PartitionsByUserEndpoint = g.endpoints(l.env.Topics())
	}
	return resp
}

// nextHeartbeat returns the interval until a member's next heartbeat. It is short while the first
// assignment or the creation of internal topics is expected, so that members do not wait a whole
// interval for them. While source topics are missing it is the configured interval, because members
// give up after two intervals.
func (l *Leader) nextHeartbeat(g *streamsGroup, now time.Time) time.Duration {
	interval := l.streamsInterval(g.id)
	creating := g.layout.plan.Problem == streams.MissingInternalTopics && len(g.creation.failed) == 0
	switch {
	case !creating && !g.layout.plan.Ready():
		return interval
	case g.gathering.Armed():
		return min(interval, g.gatheringEnds.Sub(now)+streamsWait)
	case creating && g.creation.running:
		return min(interval, max(now.Sub(g.creation.began), streamsWait)) // as long as the creation has taken so far
	case creating:
		return min(interval, streamsWait)
	}
	return interval
}

func (l *Leader) streamsInterval(group string) time.Duration {
	return l.heartbeatInterval(group, streamsType, l.env.Config.StreamsHeartbeatInterval, l.env.Config.StreamsSessionTimeout)
}

// statuses returns the reasons why a member, or the whole application, cannot run.
func (g *streamsGroup) statuses(m *streamsMember) []kmsg.StreamsGroupHeartbeatResponseStatus {
	all := []kmsg.StreamsGroupHeartbeatResponseStatus{}
	add := func(code int8, detail string) {
		s := kmsg.NewStreamsGroupHeartbeatResponseStatus()
		s.StatusCode, s.StatusDetail = code, detail
		all = append(all, s)
	}
	if m.topologyEpoch < g.topology.Epoch {
		add(statusStaleTopology, fmt.Sprintf("The member's topology epoch %d is behind the group's topology epoch %d.",
			m.topologyEpoch, g.topology.Epoch))
	}
	if g.gathering.Armed() {
		add(statusAssignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	}
	switch plan := g.layout.plan; plan.Problem {
	case streams.MissingSourceTopics:
		add(statusMissingSourceTopics, plan.Detail)
	case streams.WronglyPartitionedTopics:
		add(statusWronglyPartitioned, plan.Detail)
	case streams.MissingInternalTopics:
		add(statusMissingInternal, g.missingDetail())
	}
	if g.shutdown != "" {
		add(statusShutdownApplication, fmt.Sprintf(
			"Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", g.shutdown))
	}
	return all
}

// taskIDs lists the tasks of one role.
func taskIDs(set taskSet, role taskRole) []kmsg.TaskIDs {
	ids := []kmsg.TaskIDs{}
	for _, kind := range sortedKinds(set) {
		if kind.role == role {
			t := kmsg.NewTaskIDs()
			t.SubtopologyID, t.Partitions = kind.subtopology, set[kind]
			ids = append(ids, t)
		}
	}
	return ids
}

// endpoints lists the endpoints for interactive queries, each with the partitions whose state it
// has.
func (g *streamsGroup) endpoints(topics Topics) []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint {
	all := []kmsg.StreamsGroupHeartbeatResponsePartitionsByUserEndpoint{}
	for _, m := range sorted(g.members) {
		if m.endpoint == nil {
			continue
		}
		e := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpoint()
		e.UserEndpoint.Host, e.UserEndpoint.Port = m.endpoint.host, m.endpoint.port
		assigned := m.assigned.partitions()
		for topic, partitions := range sorted(g.read(assigned, activeTask, topics)) {
			p := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpointActivePartition()
			p.Topic, p.Partitions = topic, partitions
			e.ActivePartitions = append(e.ActivePartitions, p)
		}
		for topic, partitions := range sorted(g.read(assigned, standbyTask, topics)) {
			p := kmsg.NewStreamsGroupHeartbeatResponsePartitionsByUserEndpointStandbyPartition()
			p.Topic, p.Partitions = topic, partitions
			e.StandbyPartitions = append(e.StandbyPartitions, p)
		}
		all = append(all, e)
	}
	return all
}

// read returns the partitions that tasks in one role read, by topic.
func (g *streamsGroup) read(assigned taskSet, role taskRole, topics Topics) map[string][]int32 {
	read := map[string][]int32{}
	for i := range g.topology.Subtopologies {
		s := &g.topology.Subtopologies[i]
		tasks := assigned[taskKind{role, s.ID}]
		if len(tasks) == 0 {
			continue
		}
		for _, topic := range s.Sources() {
			_, partitions, _ := topics.ByName(topic)
			end, _ := slices.BinarySearch(tasks, partitions) // a topic may have fewer partitions than the subtopology has tasks
			if end > 0 {
				read[topic] = tasks[:end]
			}
		}
	}
	return read
}

// streamsType and streamsProtocolType are the type of streams groups in ListGroups, and of their
// protocol.
const (
	streamsType         = "streams"
	streamsProtocolType = "streams"
)

const (
	// streamsAssignor is Kafka's name for the only assignor (KIP-1357).
	streamsAssignor = "sticky"
	// topologyNotStored is the answer of a Kafka without a plugin for descriptions (KIP-1331).
	topologyNotStored = 1
)

// describeStreams answers StreamsGroupDescribe for one group, req.Groups[0].
func (l *Leader) describeStreams(req *kmsg.StreamsGroupDescribeRequest) *kmsg.StreamsGroupDescribeResponse {
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	d := kmsg.NewStreamsGroupDescribeResponseGroup()
	d.Group = req.Groups[0]
	if g := l.streams[d.Group]; g != nil {
		layout, _ := g.layOut(g.topology, l.env.Topics())
		g.describe(&d, layout.plan)
		if req.IncludeAuthorizedOperations {
			d.AuthorizedOperations = authorizedOperations
		}
		d.AssignorName = new(streamsAssignor)
		if req.IncludeTopologyDescription {
			d.TopologyDescriptionStatus = topologyNotStored
		}
	} else {
		r := l.notFound(d.Group, streamsType)
		d.ErrorCode, d.ErrorMessage = r.err.Code, &r.message
	}
	resp.Groups = append(resp.Groups, d)
	return resp
}

func (g *streamsGroup) describe(d *kmsg.StreamsGroupDescribeResponseGroup, plan *streams.Plan) {
	d.State, d.Epoch, d.AssignmentEpoch = g.stateName(), g.epoch, g.targetEpoch
	d.Topology = describedTopology(g.topology, plan)
	for id, m := range sorted(g.members) {
		dm := kmsg.NewStreamsGroupDescribeResponseGroupMember()
		dm.MemberID, dm.MemberEpoch, dm.RackID, dm.TopologyEpoch, dm.ProcessID = id, m.epoch, m.rackID, m.topologyEpoch, m.process
		dm.ClientID, dm.ClientHost = m.client.ID, m.client.Host
		if m.endpoint != nil {
			e := kmsg.NewStreamsGroupDescribeResponseGroupMemberUserEndpoint()
			e.Host, e.Port = m.endpoint.host, m.endpoint.port
			dm.UserEndpoint = &e
		}
		for _, key := range slices.Sorted(maps.Keys(m.tags)) {
			tag := kmsg.NewStreamsGroupDescribeResponseGroupMemberClientTag()
			tag.Key, tag.Value = key, m.tags[key]
			dm.ClientTags = append(dm.ClientTags, tag)
		}
		describeTasks(&dm.Assignment, m.assigned.partitions())
		describeTasks(&dm.TargetAssignment, g.target[id])
		d.Members = append(d.Members, dm)
	}
}

func describeTasks(d *kmsg.StreamsAssignment, tasks taskSet) {
	d.ActiveTasks, d.StandbyTasks, d.WarmupTasks = taskIDs(tasks, activeTask), taskIDs(tasks, standbyTask), []kmsg.TaskIDs{}
}
