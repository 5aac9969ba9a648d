package handler

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// rackAwareVersion is the first version of Fetch with the consumer's rack in the request and a
// preferred replica in the answer (KIP-392).
const rackAwareVersion = 11

// rackAware says whether followers may serve this consumer.
func (f *fetching) rackAware() bool { return f.broker.RackAware && f.req.Version >= rackAwareVersion }

// preferredReplica returns the replica in the consumer's rack from which it should read instead of
// this leader, or -1. Like Kafka's RackAwareReplicaSelector it considers only replicas that have
// all records before the consumer's offset. A replica that a reassignment is adding is not
// considered, because it may lack records.
func (f *fetching) preferredReplica(
	img *metadata.Image, t *metadata.Topic, number int32, r Replica, offset log.Offset,
) int32 {
	rack, node := f.req.Rack, f.broker.Node
	if !f.rackAware() || rack == "" || t.Internal() || img.Brokers[node].Rack == rack {
		return -1
	}
	if q := img.Routing.Queue(t.Name); q != nil && (q.AutoDelete || q.Expires() > 0) {
		return -1 // such a queue is deleted unless its leader sees a use
	}
	if f.broker.Metadata.Leader(t.ID, number).Leader != node {
		return -1
	}
	p := t.Partitions[number]
	for _, replica := range p.Replicas {
		if replica == node || slices.Contains(p.Adding, replica) || img.Brokers[replica].Rack != rack {
			continue
		}
		if f.broker.Metadata.InService(replica, t.ID, number) && r.HasUpTo(replica, offset) {
			return int32(replica)
		}
	}
	return -1
}

// guideToLeader completes an error for a consumer that may have been sent to this broker as a
// follower. Without these hints franz-go repeats its fetch here for half an hour.
func (f *fetching) guideToLeader(img *metadata.Image, r *fetched, got partition.Fetched) {
	if !f.rackAware() || f.req.Rack == "" || !r.exists {
		return
	}
	node, number := f.broker.Node, r.response.Partition
	switch code := r.response.ErrorCode; {
	case code == kerr.OffsetOutOfRange.Code:
		// The offsets tell a consumer whose records are deleted from one that is ahead (KIP-392).
		r.response.LogStartOffset, r.response.HighWatermark = int64(got.LogStartOffset), int64(got.HighWatermark)
	case code == kerr.NotLeaderForPartition.Code &&
		!slices.Contains(img.TopicByID(r.topicID).Partitions[number].Replicas, node):
		// In Kafka the removal of a replica begins a leader epoch, which takes consumers back to
		// the leader. Here the epoch stays.
		if leader := f.broker.Metadata.Leader(r.topicID, number).Leader; leader != node {
			r.response.PreferredReadReplica = int32(leader)
		}
	}
}
