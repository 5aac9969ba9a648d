package conversation

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// recordTime is the timestamp of the first record of each batch; each next one is a second later.
const recordTime = 1_700_000_000_000

// values makes a batch of n records.
func values(n int, opts batch.BuildOptions) []byte {
	records := make([]batch.Record, n)
	for i := range records {
		records[i] = batch.Record{Key: []byte("k"), Value: []byte(strconv.Itoa(i)), Timestamp: recordTime + int64(i)*1000}
	}
	b, err := batch.BuildRecords(records, opts)
	if err != nil {
		panic(err) // the options are constants
	}
	return b
}

// writeTo is a request to write records to a partition. Later versions name the topic by its id.
func writeTo(
	name string, version int16, topic string, at *place, partition int32, records []byte,
	change func(*kmsg.ProduceRequest),
) Exchange {
	return later(name, version, kmsg.NewPtrProduceRequest(), func(r *kmsg.ProduceRequest) {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = partition, records
		t := kmsg.NewProduceRequestTopic()
		t.Topic, t.TopicID, t.Partitions = topic, at.id, append(t.Partitions, p)
		r.Acks, r.TimeoutMillis, r.Topics = -1, 10_000, append(r.Topics, t)
		if change != nil {
			change(r)
		}
	})
}

func produceExchanges() []Exchange {
	var at place
	exchanges := newTopic("p", 2, &at)
	for version := int16(3); version <= 13; version++ {
		exchanges = append(exchanges,
			writeTo("two records", version, "p", &at, 0, values(2, batch.BuildOptions{}), nil))
	}
	exchanges = append(exchanges, oddProduceExchanges(&at)...)
	exchanges = append(exchanges, codecExchanges(&at)...)
	return append(exchanges, sequenceExchanges(&at)...)
}

// oddProduceExchanges are about the request around the records.
func oddProduceExchanges(at *place) []Exchange {
	one := values(1, batch.BuildOptions{})
	var exchanges []Exchange
	for _, c := range []struct {
		name   string
		change func(*kmsg.ProduceRequest)
	}{
		{"acks=1", func(r *kmsg.ProduceRequest) { r.Acks = 1 }},
		{"acks=2", func(r *kmsg.ProduceRequest) { r.Acks = 2 }},
		{"acks=-2", func(r *kmsg.ProduceRequest) { r.Acks = -2 }},
		{"no topics", func(r *kmsg.ProduceRequest) { r.Topics = nil }},
		{"no partitions", func(r *kmsg.ProduceRequest) { r.Topics[0].Partitions = nil }},
		{"a missing partition", func(r *kmsg.ProduceRequest) { r.Topics[0].Partitions[0].Partition = 2 }},
		{"partition -1", func(r *kmsg.ProduceRequest) { r.Topics[0].Partitions[0].Partition = -1 }},
		{"a missing topic", func(r *kmsg.ProduceRequest) { r.Topics[0].Topic, r.Topics[0].TopicID = "missing", [16]byte{9} }},
		{"a topic without name and id", func(r *kmsg.ProduceRequest) { r.Topics[0].Topic, r.Topics[0].TopicID = "", [16]byte{} }},
		{"an impossible name", func(r *kmsg.ProduceRequest) { r.Topics[0].Topic = "a b" }},
		{"one good, one missing partition", func(r *kmsg.ProduceRequest) {
			p := r.Topics[0].Partitions[0]
			p.Partition = 7
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, p)
		}},
		{"both partitions", func(r *kmsg.ProduceRequest) {
			p := r.Topics[0].Partitions[0]
			p.Partition = 1
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, p)
		}},
	} {
		for _, version := range []int16{7, 12, 13} {
			exchanges = append(exchanges, writeTo(c.name, version, "p", at, 0, one, c.change))
		}
	}
	return exchanges
}

func codecExchanges(at *place) []Exchange {
	var exchanges []Exchange
	for codec := batch.CodecNone; codec <= batch.CodecZstd; codec++ {
		records := values(3, batch.BuildOptions{Codec: codec})
		for _, version := range []int16{6, 7} { // zstd came with version 7
			exchanges = append(exchanges, writeTo("codec "+strconv.Itoa(int(codec)), version, "p", at, 0, records, nil))
		}
	}
	return exchanges
}

// sequenceExchanges are about idempotent producers, whose batches have to come in order.
func sequenceExchanges(at *place) []Exchange {
	var exchanges []Exchange
	for _, b := range []struct {
		name     string
		id       int64
		epoch    int16
		sequence int32
		records  int
	}{
		{"first batch", 5000, 0, 0, 2},
		{"first batch again", 5000, 0, 0, 2},
		{"second batch", 5000, 0, 2, 1},
		{"a gap", 5000, 0, 5, 1},
		{"first batch again, late", 5000, 0, 0, 2},
		{"an overlap", 5000, 0, 1, 2},
		{"the same sequence, more records", 5000, 0, 2, 2},
		{"third batch", 5000, 0, 3, 1},
		{"fourth batch", 5000, 0, 4, 1},
		{"fifth batch", 5000, 0, 5, 1},
		{"sixth batch", 5000, 0, 6, 1},
		{"seventh batch", 5000, 0, 7, 1},
		{"first batch again, forgotten", 5000, 0, 0, 2},
		{"third batch again", 5000, 0, 3, 1},
		{"a new epoch that does not begin with 0", 5000, 1, 8, 1},
		{"a new epoch", 5000, 1, 0, 1},
		{"the old epoch", 5000, 0, 8, 1},
		{"two epochs on", 5000, 3, 0, 1},
		{"an unknown producer in the middle", 5001, 0, 7, 1},
		{"an unknown producer goes on", 5001, 0, 8, 1},
		{"before the last sequence there is", 5002, 0, 1<<31 - 2, 2},
		{"around the last sequence there is", 5002, 0, 0, 1},
		{"across the last sequence there is", 5003, 0, 1<<31 - 2, 4},
		{"after the last sequence there is", 5003, 0, 2, 1},
	} {
		records := values(b.records, batch.BuildOptions{Producer: &batch.Producer{ID: b.id, Epoch: b.epoch, Sequence: b.sequence}})
		exchanges = append(exchanges, writeTo(b.name, 11, "p", at, 1, records, nil))
	}
	return append(exchanges, exchange("producers of both partitions and a missing one", 0,
		kmsg.NewPtrDescribeProducersRequest(), func(r *kmsg.DescribeProducersRequest) {
			r.Topics = append(r.Topics, kmsg.DescribeProducersRequestTopic{Topic: "p", Partitions: []int32{0, 1, 2}})
		}))
}
