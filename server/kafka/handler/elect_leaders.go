package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/metadata"
)

// Election types of ElectLeaders.
const (
	electPreferred = 0
	electUnclean   = 1
)

// electLeaders answers ElectLeaders. A preferred election hands the leadership to the first
// replica. An unclean election is never held: Raft elects a leader by itself whenever it can, and
// never a replica that lacks acknowledged records.
func (b *Broker) electLeaders(ctx context.Context, _ *Request, req *kmsg.ElectLeadersRequest) kmsg.Response {
	resp := newResponse[*kmsg.ElectLeadersResponse](req)
	resp.Topics = []kmsg.ElectLeadersResponseTopic{}
	img := b.Metadata.Image()
	wanted, everywhere := req.Topics, req.Topics == nil
	if everywhere {
		wanted = allPartitions(img)
	}
	if req.ElectionType != electPreferred && req.ElectionType != electUnclean {
		resp.ErrorCode = kerr.InvalidRequest.Code
		if !everywhere {
			unknown := kafkaErrorf(kerr.InvalidRequest, "Unknown election type %d", req.ElectionType)
			resp.Topics = electionResults(wanted, func(string, int32) error { return unknown }, false)
		}
		return resp
	}
	if req.TimeoutMillis > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(req.TimeoutMillis)*time.Millisecond)
		defer cancel()
	}
	outcomes := b.elect(ctx, img, req.ElectionType, wanted)
	resp.Topics = electionResults(wanted, func(topic string, partition int32) error {
		return outcomes[electionKey{topic, partition}]
	}, everywhere)
	return resp
}

type electionKey struct {
	topic     string
	partition int32
}

// allPartitions returns all partitions of all topics, including the coordinator shards.
func allPartitions(img *metadata.Image) []kmsg.ElectLeadersRequestTopic {
	var all []kmsg.ElectLeadersRequestTopic
	for _, t := range img.SortedTopics() {
		rt := kmsg.NewElectLeadersRequestTopic()
		rt.Topic, rt.Partitions = t.Name, everyPartition(t)
		all = append(all, rt)
	}
	return all
}

// elect holds the elections and returns the outcome for each partition.
func (b *Broker) elect(
	ctx context.Context, img *metadata.Image, kind int8, wanted []kmsg.ElectLeadersRequestTopic,
) map[electionKey]error {
	outcomes := map[electionKey]error{}
	var due []metadata.TopicPartition
	var keys []electionKey
	for _, rt := range wanted {
		t := img.Topic(rt.Topic)
		for _, number := range rt.Partitions {
			key := electionKey{rt.Topic, number}
			if _, twice := outcomes[key]; twice {
				continue
			}
			switch {
			case t == nil:
				outcomes[key] = kafkaErrorf(kerr.UnknownTopicOrPartition, "No such topic as %s", rt.Topic)
			case number < 0 || int(number) >= len(t.Partitions):
				outcomes[key] = kafkaErrorf(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", rt.Topic, number)
			default:
				outcomes[key] = b.electionNeeded(t, number, kind)
			}
			if outcomes[key] == nil {
				due, keys = append(due, metadata.TopicPartition{Topic: t.ID, Partition: number}), append(keys, key)
			}
		}
	}
	if len(due) > 0 {
		for i, err := range b.Elections.ElectPreferred(ctx, due) {
			outcomes[keys[i]] = err
		}
	}
	return outcomes
}

// electionNeeded returns nil if an election should be held for a partition, else the error that
// says why not.
func (b *Broker) electionNeeded(t *metadata.Topic, number int32, kind int8) error {
	leader := b.Metadata.Leader(t.ID, number).Leader
	led := leader != raft.NoNode && b.Metadata.Alive(leader)
	preferred := t.Partitions[number].Replicas[0]
	switch {
	case kind == electUnclean && led, kind == electPreferred && led && leader == preferred:
		return kerr.ElectionNotNeeded
	case kind == electUnclean:
		return kerr.EligibleLeadersNotAvailable
	case !led || !b.Metadata.InService(preferred, t.ID, number):
		return kerr.PreferredLeaderNotAvailable
	}
	return nil
}

// electionResults builds the answer. If the request was for all partitions, those that needed no
// election are left out, as in Kafka.
func electionResults(
	wanted []kmsg.ElectLeadersRequestTopic, outcome func(topic string, partition int32) error, everywhere bool,
) []kmsg.ElectLeadersResponseTopic {
	topics := make([]kmsg.ElectLeadersResponseTopic, 0, len(wanted))
	for _, rt := range wanted {
		topic := kmsg.NewElectLeadersResponseTopic()
		topic.Topic = rt.Topic
		topic.Partitions = []kmsg.ElectLeadersResponseTopicPartition{}
		for _, number := range rt.Partitions {
			err := outcome(rt.Topic, number)
			code := errorCode(err)
			if everywhere && code == kerr.ElectionNotNeeded.Code {
				continue
			}
			p := kmsg.NewElectLeadersResponseTopicPartition()
			p.Partition, p.ErrorCode, p.ErrorMessage = number, code, electionMessage(err)
			topic.Partitions = append(topic.Partitions, p)
		}
		topics = append(topics, topic)
	}
	return topics
}

// electionMessage returns the message for an outcome. As in Kafka, and unlike in other APIs, an
// error without a message of its own gets the description of its code.
func electionMessage(err error) *string {
	if bare, ok := err.(*kerr.Error); ok { //nolint:errorlint // only if it is not wrapped
		return kmsg.StringPtr(bare.Description + ".")
	}
	return errorMessage(err)
}
