package protocol

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
)

// produced returns a response in which every kind of field occurs.
func produced(version int16) *kmsg.ProduceResponse {
	failed := kmsg.NewProduceResponseTopicPartition()
	failed.ErrorCode, failed.ErrorMessage, failed.BaseOffset = 6, kmsg.StringPtr("moved"), -1
	if version >= 10 {
		failed.CurrentLeader.LeaderID, failed.CurrentLeader.LeaderEpoch = 2, 7
	}
	for i, message := range []*string{nil, kmsg.StringPtr("no key")} {
		r := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		r.RelativeOffset, r.ErrorMessage = int32(i), message
		failed.ErrorRecords = append(failed.ErrorRecords, r)
	}
	written := kmsg.NewProduceResponseTopicPartition()
	written.Partition, written.BaseOffset, written.LogAppendTime, written.LogStartOffset = 300, 1<<40, 1_700_000_000_000, 17
	SetRepeatedTag(&written.UnknownTags, tagged.Repeated, []Repeated{{0, 9}, {7, 1 << 40}})
	SetRepeatedTag(&failed.UnknownTags, tagged.Repeated, nil)
	t := kmsg.NewProduceResponseTopic()
	t.Topic, t.TopicID, t.Partitions = "topic", [16]byte{1, 2, 3}, []kmsg.ProduceResponseTopicPartition{failed, written}
	resp := kmsg.NewPtrProduceResponse()
	resp.Version, resp.ThrottleMillis, resp.Topics = version, 9, []kmsg.ProduceResponseTopic{t, {Topic: "empty"}}
	for _, rack := range []*string{nil, kmsg.StringPtr("r1")} {
		b := kmsg.NewProduceResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = 2, "host", 9092, rack
		resp.Brokers = append(resp.Brokers, b)
	}
	return resp
}

func TestProduceResponseIsThatOfKmsg(t *testing.T) {
	for version := range int16(14) {
		for _, brokers := range []int{0, 2} {
			resp := produced(version)
			resp.Brokers = resp.Brokers[:brokers]
			if got, want := appendProduce(nil, resp), resp.AppendTo(nil); !bytes.Equal(got, want) {
				t.Errorf("v%d with %d brokers:\n%x, want\n%x", version, brokers, got, want)
			}
		}
	}
}

func BenchmarkProduceResponse(b *testing.B) {
	resp := produced(9)
	for partitions := &resp.Topics[0].Partitions; len(*partitions) < 100; {
		*partitions = append(*partitions, (*partitions)[1])
	}
	resp.Topics[0].Partitions[0] = resp.Topics[0].Partitions[1]
	var out []byte
	for b.Loop() {
		out = AppendResponse(out[:0], 1, resp)
	}
}
