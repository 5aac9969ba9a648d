package conversation

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// positionExchanges ask for offsets by time and by epoch.
func positionExchanges() []Exchange {
	var at place
	exchanges := newTopic("l", 2, &at)
	for range 3 {
		exchanges = append(exchanges, writeTo("fill", 9, "l", &at, 0, values(3, batch.BuildOptions{}), nil))
	}
	for version := int16(1); version <= 11; version++ {
		exchanges = append(exchanges, listOffsets("the end", version, -1, nil),
			listOffsets("a time", version, recordTime+1000, nil))
	}
	for _, time := range []int64{-2, -3, recordTime - 1, recordTime, recordTime + 1, recordTime + 2000, recordTime + 2001} {
		for _, isolation := range []int8{0, 1} {
			exchanges = append(exchanges,
				listOffsets(fmt.Sprintf("at %d, isolation level %d", time, isolation), 7, time,
					func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) {
						r.IsolationLevel = isolation
					}))
		}
	}
	for _, c := range []struct {
		name   string
		change func(*kmsg.ListOffsetsRequest, *kmsg.ListOffsetsRequestTopicPartition)
	}{
		{"an empty partition", func(_ *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition) { p.Partition = 1 }},
		{"a missing partition", func(_ *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition) { p.Partition = 2 }},
		{"a missing topic", func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) {
			r.Topics[0].Topic = "missing"
		}},
		{"a topic without a name", func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) { r.Topics[0].Topic = "" }},
		{"no topics", func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) { r.Topics = nil }},
		{"no partitions", func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) {
			r.Topics[0].Partitions = nil
		}},
		{"isolation level 2", func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) { r.IsolationLevel = 2 }},
		{"the leader's epoch", func(_ *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition) {
			p.CurrentLeaderEpoch = at.epoch
		}},
		{"a later epoch", func(_ *kmsg.ListOffsetsRequest, p *kmsg.ListOffsetsRequestTopicPartition) {
			p.CurrentLeaderEpoch = at.epoch + 1
		}},
		{"a debugging consumer", func(r *kmsg.ListOffsetsRequest, _ *kmsg.ListOffsetsRequestTopicPartition) { r.ReplicaID = -2 }},
	} {
		exchanges = append(exchanges, listOffsets(c.name, 6, -1, c.change))
	}
	return append(exchanges, epochExchanges(&at)...)
}

func listOffsets(
	name string, version int16, time int64,
	change func(*kmsg.ListOffsetsRequest, *kmsg.ListOffsetsRequestTopicPartition),
) Exchange {
	return later(name, version, kmsg.NewPtrListOffsetsRequest(), func(r *kmsg.ListOffsetsRequest) {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp, p.CurrentLeaderEpoch = time, -1
		r.ReplicaID = -1
		r.Topics = append(r.Topics, kmsg.ListOffsetsRequestTopic{Topic: "l", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}})
		if change != nil {
			change(r, &r.Topics[0].Partitions[0])
		}
	})
}

func epochExchanges(at *place) []Exchange {
	var exchanges []Exchange
	for _, c := range []struct {
		name              string
		topic             string
		partition         int32
		current, asked    int32 // added to the leader's epoch
		withoutCurrent    bool
		differentVersions bool
	}{
		{name: "the leader's epoch", topic: "l", differentVersions: true},
		{name: "a later epoch", topic: "l", asked: 1, differentVersions: true},
		{name: "a later epoch of the client", topic: "l", current: 1},
		{name: "no epoch of the client", topic: "l", withoutCurrent: true},
		{name: "an empty partition", topic: "l", partition: 1},
		{name: "a missing partition", topic: "l", partition: 2},
		{name: "a missing topic", topic: "missing"},
	} {
		for version := int16(2); version <= 4; version++ {
			if version != 4 && !c.differentVersions {
				continue
			}
			exchanges = append(exchanges, later(c.name, version, kmsg.NewPtrOffsetForLeaderEpochRequest(),
				func(r *kmsg.OffsetForLeaderEpochRequest) {
					p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
					p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = c.partition, at.epoch+c.current, at.epoch+c.asked
					if c.withoutCurrent {
						p.CurrentLeaderEpoch = -1
					}
					r.ReplicaID = -1
					r.Topics = append(r.Topics, kmsg.OffsetForLeaderEpochRequestTopic{
						Topic: c.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p},
					})
				}))
		}
	}
	return exchanges
}
