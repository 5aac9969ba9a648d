package handler

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/access"
	"balsa/server/metadata"
)

// maxDescribedPartitions bounds the partitions in one answer (max.request.partition.size.limit).
const maxDescribedPartitions = 2000

// describeTopicPartitions answers DescribeTopicPartitions (KIP-966). Topics are in the order of
// their names. If the answer reaches its limit of partitions, a cursor says where the next request
// continues. There are no eligible leader replicas, because Raft does not need them.
func (b *Broker) describeTopicPartitions(_ context.Context, r *Request, req *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := newResponse[*kmsg.DescribeTopicPartitionsResponse](req)
	resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{}
	img := b.imageFor(r)
	names := describedNames(img, req, r.Rights)
	if c := req.Cursor; c != nil {
		if !reachable(req, names) {
			for _, name := range names {
				resp.Topics = append(resp.Topics, noTopic(name, kerr.InvalidRequest, operationsOmitted))
			}
			return resp
		}
		names = slices.DeleteFunc(names, func(name string) bool { return name < c.Topic })
	}
	left := int(max(1, min(req.ResponsePartitionLimit, maxDescribedPartitions)))
	for _, name := range names {
		first := int32(0)
		if req.Cursor != nil && req.Cursor.Topic == name {
			first = req.Cursor.Partition
		}
		t := img.Topic(name)
		if t == nil {
			// A missing topic is not counted, because it has no partitions.
			resp.Topics = append(resp.Topics, noTopic(name, missing(name), topicOperations))
			continue
		}
		if left == 0 {
			resp.NextCursor = cursor(name, 0)
			break
		}
		described, end := b.describedTopic(img, t, first, left)
		resp.Topics = append(resp.Topics, described)
		left -= len(described.Partitions)
		if int(end) < len(t.Partitions) {
			resp.NextCursor = cursor(name, end)
			break
		}
	}
	return resp
}

// describedNames returns the requested topic names, sorted and without duplicates. A request
// without names is for all topics that the caller may describe.
func describedNames(img *metadata.Image, req *kmsg.DescribeTopicPartitionsRequest, rights *access.Rights) []string {
	var names []string
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	if len(req.Topics) == 0 {
		for _, t := range img.SortedTopics() {
			if rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	slices.SortFunc(names, strings.Compare)
	return slices.Compact(names)
}

// reachable says whether a cursor points to a requested topic.
func reachable(req *kmsg.DescribeTopicPartitionsRequest, names []string) bool {
	if req.Cursor.Partition < 0 {
		return false
	}
	return len(req.Topics) == 0 || slices.Contains(names, req.Cursor.Topic)
}

func cursor(topic string, partition int32) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	c := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	c.Topic, c.Partition = topic, partition
	return &c
}

func missing(name string) *kerr.Error {
	if metadata.ValidateTopicName(name) != nil {
		return kerr.InvalidTopicException
	}
	return kerr.UnknownTopicOrPartition
}

func noTopic(name string, err *kerr.Error, operations int32) kmsg.DescribeTopicPartitionsResponseTopic {
	answer := kmsg.NewDescribeTopicPartitionsResponseTopic()
	answer.Topic, answer.ErrorCode = &name, err.Code
	answer.Partitions, answer.AuthorizedOperations = []kmsg.DescribeTopicPartitionsResponseTopicPartition{}, operations
	return answer
}

// describedTopic describes at most `most` partitions of a topic, beginning with first. end is the
// number of the next partition.
func (b *Broker) describedTopic(
	img *metadata.Image, t *metadata.Topic, first int32, most int,
) (answer kmsg.DescribeTopicPartitionsResponseTopic, end int32) {
	answer = kmsg.NewDescribeTopicPartitionsResponseTopic()
	answer.Topic, answer.TopicID, answer.IsInternal = &t.Name, t.ClientID(), t.Protected()
	answer.AuthorizedOperations = topicOperations
	first = min(first, int32(len(t.Partitions)))
	end = int32(min(len(t.Partitions), int(first)+most))
	answer.Partitions = make([]kmsg.DescribeTopicPartitionsResponseTopicPartition, 0, end-first)
	for number := first; number < end; number++ {
		leader := b.Metadata.Leader(t.ID, number)
		p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		p.Partition, p.LeaderID, p.LeaderEpoch = number, int32(leader.Leader), int32(leader.Epoch)
		p.Replicas, p.ISR, p.OfflineReplicas = b.replicaStates(t, number, leader.Leader)
		p.EligibleLeaderReplicas, p.LastKnownELR = []int32{}, []int32{} // never null: the Java client throws
		if !b.connectable(img, leader.Leader) {
			p.ErrorCode, p.LeaderID = b.unconnectable(leader.Leader).Code, int32(raft.NoNode)
		}
		answer.Partitions = append(answer.Partitions, p)
	}
	return answer, end
}
