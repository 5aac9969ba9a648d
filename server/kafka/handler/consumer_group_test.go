package handler

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

func TestConsumerGroupNeedsItsFeature(t *testing.T) {
	w := newWorld(t)
	w.image.Features = map[string]int16{metadata.FeatureGroup: 0}
	describe := kmsg.NewPtrConsumerGroupDescribeRequest()
	describe.Groups = []string{"g"}
	for _, version := range []int16{0, 1} {
		beat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		beat.Version, describe.Version = version, version
		if r := ask[*kmsg.ConsumerGroupHeartbeatResponse](w, beat); r.ErrorCode != kerr.UnsupportedVersion.Code || r.Version != version {
			t.Errorf("v%d: %+v", version, r)
		}
		if r := ask[*kmsg.ConsumerGroupDescribeResponse](w, describe); len(r.Groups) != 1 || r.Groups[0].ErrorCode != kerr.UnsupportedVersion.Code {
			t.Errorf("v%d: %+v", version, r)
		}
	}
	w.image.Features[metadata.FeatureGroup] = 1
	if r := ask[*kmsg.ConsumerGroupHeartbeatResponse](w, kmsg.NewPtrConsumerGroupHeartbeatRequest()); r.ErrorCode != 0 {
		t.Errorf("%+v", r)
	}
}

// askedTransactions records the requests that it gets.
type askedTransactions struct {
	partitions []metadata.TopicPartition
	verifyOnly bool
}

func (a *askedTransactions) AddPartitions(
	_ context.Context, _ string, _ int64, _ int16, partitions []metadata.TopicPartition, verifyOnly bool,
) []error {
	a.partitions, a.verifyOnly = partitions, verifyOnly
	return []error{kerr.ConcurrentTransactions}
}

// The group's shard takes part in the transaction. For clients of version 5 the broker adds it.
// Older clients have added it themselves, so the broker only verifies it.
func TestTxnOffsetCommitVerifies(t *testing.T) {
	for version := int16(0); version <= 5; version++ {
		w := newWorld(t)
		asked := &askedTransactions{}
		w.broker.Transactions = asked
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.Version, req.Group = version, "g"
		topic := kmsg.NewTxnOffsetCommitRequestTopic()
		topic.Topic = "t"
		req.Topics = append(req.Topics, topic)
		r := ask[*kmsg.TxnOffsetCommitResponse](w, req)
		if r.Topics[0].Partitions[0].ErrorCode != kerr.ConcurrentTransactions.Code {
			t.Errorf("v%d: %+v", version, r)
		}
		want := metadata.TopicPartition{Topic: metadata.CoordinatorTopic, Partition: 7}
		if len(asked.partitions) != 1 || asked.partitions[0] != want || asked.verifyOnly != (version < 5) {
			t.Errorf("v%d: asked %+v", version, asked)
		}
	}
}
