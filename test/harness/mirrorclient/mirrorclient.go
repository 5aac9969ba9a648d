// Package mirrorclient sends the requests of package mirroring one by one, for tests of the broker.
package mirrorclient

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
)

// Topic is a topic with one partition. Its methods return the broker's refusal, and end the test if no
// answer comes.
type Topic struct {
	TB     testing.TB
	Client kmsg.Requestor
	Name   string
}

// Timestamp is that of all batches, in ms since 1970.
const Timestamp = 900_000_000_000

// Record returns a batch of a source. It is transactional unless producer is -1.
func Record(offset, producer int64, value string) batch.Batch {
	var o batch.BuildOptions
	if producer >= 0 {
		o = batch.BuildOptions{Producer: &batch.Producer{ID: producer}, Transactional: true}
	}
	b, _ := batch.BuildRecords([]batch.Record{{Value: []byte(value), Timestamp: Timestamp}}, o) // it is valid
	b.Stamp(batch.Offset(offset), 140)
	return b
}

// Marker returns a transaction marker of a source.
func Marker(offset, producer int64, commit bool) batch.Batch {
	b := batch.EndTransaction{ProducerID: producer, ProducerEpoch: 1, Commit: commit}.Build(Timestamp)
	b.Stamp(batch.Offset(offset), 140)
	return b
}

// Ask sends a request and returns its response.
func Ask[R kmsg.Response](t Topic, req kmsg.Request) R {
	t.TB.Helper()
	resp, err := t.Client.Request(t.TB.Context(), req)
	answer, ok := resp.(R)
	if err != nil || !ok {
		t.TB.Fatalf("%T: %v", req, err)
	}
	return answer
}

// Create creates the topic as a mirror on some nodes.
func (t Topic) Create(nodes ...int32) error {
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: t.Name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: nodes}},
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: mirroring.ConfigSource, Value: new(mirroring.Source{Cluster: "source"}.Config())},
		},
	}
	req := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	got := Ask[*kmsg.CreateTopicsResponse](t, req).Topics[0]
	return kafkaerr.FromCode(got.ErrorCode, got.ErrorMessage)
}

// Promote sets mirroring.ConfigPromoted.
func (t Topic) Promote(at int64) error {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: mirroring.ConfigPromoted, Value: new(fmt.Sprint(at))},
		},
	}}}
	got := Ask[*kmsg.IncrementalAlterConfigsResponse](t, req).Resources[0]
	return kafkaerr.FromCode(got.ErrorCode, got.ErrorMessage)
}

func (t Topic) metadata() *kmsg.MetadataResponseTopic {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &t.Name}}}
	req.UnknownTags.Set(tagged.Mirror, nil)
	return &Ask[*kmsg.MetadataResponse](t, req).Topics[0]
}

// Describe returns nil if the topic never was a mirror.
func (t Topic) Describe() *mirroring.Topic { return mirroring.TopicOf(&t.metadata().UnknownTags) }

// Produce sends batches. With a nil w it is an ordinary writer.
func (t Topic) Produce(w *mirroring.Write, batches ...batch.Batch) error {
	p := kmsg.ProduceRequestTopicPartition{Records: slices.Concat(batches...)}
	if w != nil {
		p.UnknownTags.Set(tagged.MirrorWrite, wire.Append(nil, w))
	}
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: t.Name, TopicID: t.metadata().TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{p}},
	}}
	got := Ask[*kmsg.ProduceResponse](t, req).Topics[0].Partitions[0]
	return kafkaerr.FromTagged(got.ErrorCode, got.ErrorMessage, &got.UnknownTags)
}

// ListOffset looks up a timestamp, and asks for the partition's state.
func (t Topic) ListOffset(timestamp int64) *kmsg.ListOffsetsResponseTopicPartition {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic:      t.Name,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp, CurrentLeaderEpoch: -1}},
	}}
	req.UnknownTags.Set(tagged.MirrorState, nil)
	return &Ask[*kmsg.ListOffsetsResponse](t, req).Topics[0].Partitions[0]
}

// State returns the partition's state.
func (t Topic) State() (s mirroring.State, err error) {
	got := t.ListOffset(-1)
	if err = kafkaerr.FromCode(got.ErrorCode, nil); err == nil {
		err = wire.Decode(protocol.BytesTag(&got.UnknownTags, tagged.MirrorState), &s)
	}
	return s, err
}
