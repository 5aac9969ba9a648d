package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
)

// alterPartitionReassignments answers AlterPartitionReassignments (KIP-455). It only stores the new
// assignments; package membership carries them out. Each partition succeeds or fails
// by itself. As in Kafka, a partition that occurs twice is changed twice.
func (d *Decider) alterPartitionReassignments(img *Image, req *kmsg.AlterPartitionAssignmentsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	resp.Topics = make([]kmsg.AlterPartitionAssignmentsResponseTopic, 0, len(req.Topics))
	mayResize := req.Version < 1 || req.AllowReplicationFactorChange // version 0 always allows it
	now := newBuilder(img)
	var records []Record
	for _, rt := range req.Topics {
		topic := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		topic.Topic = rt.Topic
		topic.Partitions = make([]kmsg.AlterPartitionAssignmentsResponseTopicPartition, 0, len(rt.Partitions))
		for _, rp := range rt.Partitions {
			record, f := d.reassign(&now.image, rt.Topic, rp.Partition, rp.Replicas, mayResize)
			if record != nil {
				records = append(records, *record)
				now.apply(*record)
				if chosen, ok := d.choosesReplicas(&now.image, record, rp.Replicas); ok {
					records = append(records, chosen)
					now.apply(chosen)
				}
			}
			answer := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			answer.Partition, answer.ErrorCode, answer.ErrorMessage = rp.Partition, f.code(), f.text()
			topic.Partitions = append(topic.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return Decision{Records: records, Response: resp}
}

// choosesReplicas returns the record by which a topic stops following the default replication factor, if
// a reassignment asks for fewer replicas than a partition had, or for more than the default.
func (d *Decider) choosesReplicas(img *Image, r *PartitionChanged, asked []int32) (record Record, ok bool) {
	had := len(r.Partition.Original())
	chooses := asked != nil && (len(asked) < had || len(asked) > max(had, d.defaultReplication(img)))
	return defaultReplicasSet{topics: []TopicID{r.Topic}}, chooses && img.TopicByID(r.Topic).DefaultReplicas
}

// reassign returns the record that starts a reassignment to replicas, or cancels one if replicas is
// nil. It returns no record if nothing changes.
func (d *Decider) reassign(img *Image, name string, number int32, replicas []int32, mayResize bool) (*PartitionChanged, *failure) {
	topic := img.Topic(name)
	if topic == nil {
		return nil, failf(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	if number < 0 || int(number) >= len(topic.Partitions) {
		return nil, failf(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name, number)
	}
	current := topic.Partitions[number]
	original := current.Original()
	var target []raft.NodeID
	if replicas == nil { // cancel
		if !current.Reassigning() {
			return nil, failf(kerr.NoReassignmentInProgress, "%s", kerr.NoReassignmentInProgress.Description)
		}
		target = original
	} else {
		asked, f := checkAssignment(replicas, len(replicas), d.knownBrokers(img))
		if f != nil {
			return nil, f
		}
		if img.Routing.Queue(name).IsExclusive() && !slices.Equal(asked.Replicas, original) {
			return nil, failf(kerr.InvalidReplicaAssignment,
				"%s is an exclusive queue, which stays on the node of its connection.", name)
		}
		if !mayResize && len(replicas) != len(original) {
			return nil, failf(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d", len(original), len(replicas))
		}
		target = asked.Replicas
	}
	next := current.towards(target)
	if slices.Equal(next.Replicas, current.Replicas) && slices.Equal(next.Adding, current.Adding) && slices.Equal(next.Removing, current.Removing) {
		return nil, nil
	}
	return &PartitionChanged{Topic: topic.ID, Number: number, Partition: next}, nil
}

// towards returns the partition after a reassignment to target was requested: it has the old and
// the new replicas. If no replica has to be added or removed, the reassignment is complete at once.
// Replicas that an unfinished earlier reassignment added stay in Adding.
func (p Partition) towards(target []raft.NodeID) Partition {
	next := Partition{Replicas: slices.Clone(target), Epoch: p.Epoch + 1}
	original := p.Original()
	for _, id := range p.Replicas {
		if !slices.Contains(target, id) {
			next.Replicas = append(next.Replicas, id)
			next.Removing = append(next.Removing, id)
		}
	}
	for _, id := range next.Replicas {
		if !slices.Contains(original, id) {
			next.Adding = append(next.Adding, id)
		}
	}
	return next
}

// alterPartition answers AlterPartition (KIP-497). With it the leader of a partition reports that
// its Raft group has the members of the new assignment. That completes the reassignment: the other
// replicas are no longer in the metadata, so their brokers delete them.
func (d *Decider) alterPartition(img *Image, req *kmsg.AlterPartitionRequest) Decision {
	resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
	resp.Topics = make([]kmsg.AlterPartitionResponseTopic, 0, len(req.Topics))
	now := newBuilder(img)
	var records []Record
	for _, rt := range req.Topics {
		topic := kmsg.NewAlterPartitionResponseTopic()
		topic.Topic, topic.TopidID = rt.Topic, rt.TopicID
		topic.Partitions = make([]kmsg.AlterPartitionResponseTopicPartition, 0, len(rt.Partitions))
		for i := range rt.Partitions {
			rp := &rt.Partitions[i]
			record, f := completeReassignment(&now.image, req.Version, &rt, rp)
			if record != nil {
				records = append(records, *record)
				now.apply(*record)
			}
			answer := kmsg.NewAlterPartitionResponseTopicPartition()
			answer.Partition, answer.ErrorCode = rp.Partition, f.code()
			answer.LeaderID, answer.LeaderEpoch = req.BrokerID, rp.LeaderEpoch
			if p, ok := now.image.Partition(rt.TopicID, rp.Partition); ok && f == nil {
				answer.PartitionEpoch = p.Epoch
				for _, id := range p.Replicas {
					answer.ISR = append(answer.ISR, int32(id))
				}
			}
			topic.Partitions = append(topic.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return Decision{Records: records, Response: resp}
}

// completeReassignment returns the record that ends a reassignment. There is none if it has already
// ended.
func completeReassignment(
	img *Image, version int16, rt *kmsg.AlterPartitionRequestTopic, rp *kmsg.AlterPartitionRequestTopicPartition,
) (*PartitionChanged, *failure) {
	p, ok := img.Partition(rt.TopicID, rp.Partition)
	if !ok {
		return nil, failf(kerr.UnknownTopicID, "There is no partition %d of topic %s.", rp.Partition, TopicID(rt.TopicID))
	}
	members := make([]raft.NodeID, 0, len(p.Replicas))
	for _, id := range rp.NewISR {
		members = append(members, raft.NodeID(id))
	}
	if version >= 3 {
		for _, isr := range rp.NewEpochISR {
			members = append(members, raft.NodeID(isr.BrokerID))
		}
	}
	target := p.Target()
	same := sameSet(members, target)
	switch {
	case !p.Reassigning() && same:
		return nil, nil // the leader repeats a report whose answer was lost
	case rp.PartitionEpoch != p.Epoch:
		return nil, failf(kerr.InvalidUpdateVersion, "The partition is at epoch %d, not %d.", p.Epoch, rp.PartitionEpoch)
	case !same:
		return nil, failf(kerr.InvalidRequest, "The members are not those that the reassignment leads to.")
	}
	next := Partition{Replicas: slices.Clone(target), Epoch: p.Epoch + 1}
	return &PartitionChanged{Topic: rt.TopicID, Number: rp.Partition, Partition: next}, nil
}

// sameSet reports whether two lists have the same elements in any order.
func sameSet(a, b []raft.NodeID) bool {
	a, b = slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))
	return slices.Equal(a, b)
}
