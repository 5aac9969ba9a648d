package group

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/streams"
)

// validateStreamsHeartbeat checks the fields of a request, in the order and with the messages of
// Kafka. The coordinator supports no static members, no warm-up tasks and no regular expressions
// for source topics. It ignores the offsets of tasks, which serve only to place warm-up tasks.
func validateStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	if r := refuseUnsupported(req); r != nil {
		return r
	}
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch {
	case blank(&req.MemberID):
		return refuse(kerr.InvalidRequest, "MemberId can't be empty.")
	case blank(&req.Group):
		return refuse(kerr.InvalidRequest, "GroupId can't be empty.")
	case blank(req.RackID):
		return refuse(kerr.InvalidRequest, "RackId can't be empty.")
	case req.MemberEpoch == 0:
		if r := validateStreamsJoin(req); r != nil {
			return r
		}
	case req.MemberEpoch == staticLeftEpoch:
		return refuse(kerr.InvalidRequest, "InstanceId can't be null.")
	case req.MemberEpoch < staticLeftEpoch:
		return refuse(kerr.InvalidRequest, "MemberEpoch is %d, but must be greater than or equal to -2.", req.MemberEpoch)
	}
	anyTasks := req.ActiveTasks != nil || req.StandbyTasks != nil || req.WarmupTasks != nil
	allTasks := req.ActiveTasks != nil && req.StandbyTasks != nil && req.WarmupTasks != nil
	switch {
	case anyTasks && !allTasks:
		return refuse(kerr.InvalidRequest, "If one task-type is non-null, all must be non-null.")
	case req.MemberEpoch != 0 && req.Topology != nil:
		return refuse(kerr.InvalidRequest, "Topology can only be provided when (re-)joining.")
	}
	if n := listedTasks(req); n > streams.MaxTasks {
		return refuse(kerr.InvalidRequest, "The member lists %d tasks, at most %d are allowed.", n, streams.MaxTasks)
	}
	return nil
}

// listedTasks returns the number of tasks in a request.
func listedTasks(req *kmsg.StreamsGroupHeartbeatRequest) (n int) {
	for _, tasks := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks} {
		for i := range tasks {
			n += len(tasks[i].Partitions)
		}
	}
	return n
}

func refuseUnsupported(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	switch {
	case req.InstanceID != nil:
		return refuse(kerr.InvalidRequest, "Static membership is not yet supported.")
	case len(req.WarmupTasks) > 0:
		return refuse(kerr.InvalidRequest, "WarmupTasks are not supported yet.")
	case req.Topology == nil:
		return nil
	}
	for i := range req.Topology.Subtopologies {
		if len(req.Topology.Subtopologies[i].SourceTopicRegex) > 0 {
			return refuse(kerr.InvalidRequest, "Regular expressions for source topics are not supported yet.")
		}
	}
	return nil
}

func validateStreamsJoin(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	switch {
	case req.RebalanceTimeoutMillis == -1:
		return refuse(kerr.InvalidRequest, "RebalanceTimeoutMs must be provided in first request.")
	case len(req.ActiveTasks) > 0:
		return refuse(kerr.InvalidRequest, "ActiveTasks must be empty when (re-)joining.")
	case len(req.StandbyTasks) > 0:
		return refuse(kerr.InvalidRequest, "StandbyTasks must be empty when (re-)joining.")
	case req.Topology == nil:
		return refuse(kerr.InvalidRequest, "Topology must be non-null when (re-)joining.")
	}
	return nil
}

// checkTasks refuses a request that lists tasks which do not exist.
func (l *streamsLayout) checkTasks(req *kmsg.StreamsGroupHeartbeatRequest) *refusal {
	if !l.plan.Ready() {
		return nil
	}
	for _, tasks := range [][]kmsg.TaskIDs{req.ActiveTasks, req.StandbyTasks} {
		for _, t := range tasks {
			n, ok := l.plan.Tasks[t.SubtopologyID]
			if !ok {
				return refuse(kerr.InvalidRequest, "Subtopology %s does not exist in the topology.", t.SubtopologyID)
			}
			for _, partition := range t.Partitions {
				if partition < 0 || partition >= n {
					return refuse(kerr.InvalidRequest, "Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d",
						partition, t.SubtopologyID, n)
				}
			}
		}
	}
	return nil
}

// ownedTasks returns the tasks that a member reports to have; nil if the request does not list
// them.
func ownedTasks(req *kmsg.StreamsGroupHeartbeatRequest) *taskSet {
	if req.ActiveTasks == nil || req.StandbyTasks == nil || req.WarmupTasks == nil {
		return nil
	}
	owned := taskSet{}
	for role, tasks := range [][]kmsg.TaskIDs{activeTask: req.ActiveTasks, standbyTask: req.StandbyTasks} {
		for _, t := range tasks {
			kind := taskKind{taskRole(role), t.SubtopologyID}
			owned[kind] = append(owned[kind], t.Partitions...)
		}
	}
	for _, partitions := range owned {
		slices.Sort(partitions)
	}
	return &owned
}
