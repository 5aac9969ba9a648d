package conversation

import (
	"encoding/binary"
	"hash/crc32"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// recordExchanges test unusual records, timestamps and names, and requests with a timeout that is
// too short.
func recordExchanges() []Exchange {
	var all []Exchange
	for _, part := range [][]Exchange{
		newTopicExchanges(), badRecordExchanges(), timestampExchanges(), transactionalBatchExchanges(),
		offsetsExchanges(), deleteRecordsExchanges(), timeoutExchanges(),
		reservedNameExchanges(), nameListExchanges(), knownConfigExchanges(),
	} {
		all = append(all, part...)
	}
	return all
}

func newTopicExchanges() []Exchange {
	var exchanges []Exchange
	for _, t := range [...]struct{ name, config, value string }{
		{"plain", "", ""},
		{"zipped", "compression.type", "gzip"},
		{"compacted", "cleanup.policy", "compact"},
		{"compacted-zipped", "cleanup.policy", "compact"},
		{"kept", "cleanup.policy", "compact,delete"},
		{"appended", "message.timestamp.type", "LogAppendTime"},
		{"punctual", "message.timestamp.before.max.ms", "3600000"},
		{"historic", "", ""},
	} {
		create := exchange("topic "+t.name, 7, kmsg.NewPtrCreateTopicsRequest(), func(r *kmsg.CreateTopicsRequest) {
			r.TimeoutMillis = 5000
			nt := kmsg.NewCreateTopicsRequestTopic()
			nt.Topic, nt.NumPartitions, nt.ReplicationFactor = t.name, 1, 1
			nt.Configs = append(nt.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "retention.ms", Value: ptr("-1")}) // otherwise retention would delete the old records
			if t.config != "" {
				nt.Configs = append(nt.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: t.config, Value: &t.value})
			}
			r.Topics = append(r.Topics, nt)
		})
		create.Setup = true
		exchanges = append(exchanges, create)
	}
	return exchanges
}

// produceExchange writes one batch to partition 0 of a topic.
func produceExchange(name string, version int16, topic string, b []byte, fill func(*kmsg.ProduceRequest)) Exchange {
	return exchange(name, version, kmsg.NewPtrProduceRequest(), func(r *kmsg.ProduceRequest) {
		r.Acks, r.TimeoutMillis = -1, 5000
		p := kmsg.NewProduceRequestTopicPartition()
		p.Records = b
		t := kmsg.NewProduceRequestTopic()
		t.Topic, t.Partitions = topic, []kmsg.ProduceRequestTopicPartition{p}
		r.Topics = append(r.Topics, t)
		if fill != nil {
			fill(r)
		}
	})
}

// batchOf makes a batch with a record for each key; an empty key stands for none.
func batchOf(opts batch.BuildOptions, at []int64, keys ...string) batch.Batch {
	var records []batch.Record
	for i, k := range keys {
		r := batch.Record{Value: []byte("v" + strconv.Itoa(i)), Timestamp: 1_700_000_000_000}
		if k != "" {
			r.Key = []byte(k)
		}
		if len(at) > 0 {
			r.Timestamp = at[i]
		}
		records = append(records, r)
	}
	b, err := batch.BuildRecords(records, opts)
	if err != nil {
		panic(err)
	}
	return b
}

// patched changes bytes of a batch and renews its checksum.
func patched(b batch.Batch, change func(batch.Batch)) batch.Batch {
	change(b)
	const crcAt, covered = 17, 21
	binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[covered:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

func badRecordExchanges() []Exchange {
	plain, gzip := batch.BuildOptions{}, batch.BuildOptions{Codec: batch.CodecGzip}
	const attributesAt, lastDeltaAt, countAt = 21, 23, 57
	attribute := func(bits uint16) batch.Batch {
		return patched(batchOf(plain, nil, "a"), func(b batch.Batch) { binary.BigEndian.PutUint16(b[attributesAt:], bits) })
	}
	return []Exchange{
		produceExchange("one without a key", 9, "compacted", batchOf(plain, nil, "a", "", "c"), nil),
		produceExchange("one without a key, compressed", 9, "compacted-zipped", batchOf(gzip, nil, "a", "", "c"), nil),
		produceExchange("five without a key", 9, "compacted", batchOf(plain, nil, "", "", "c", "", "", ""), nil),
		produceExchange("one without a key, old version", 7, "compacted", batchOf(plain, nil, "a", "", "c"), nil),
		produceExchange("wrong offset delta", 9, "plain",
			patched(batchOf(plain, nil, "a", "b", "c"), func(b batch.Batch) {
				b[len(b)-6-4-1] += 2
			}), nil),
		produceExchange("wrong offset delta, recompressed", 9, "zipped",
			patched(batchOf(plain, nil, "a", "b", "c"), func(b batch.Batch) {
				b[len(b)-6-4-1] += 2
			}), nil),
		produceExchange("a record is cut off", 9, "plain",
			patched(batchOf(plain, nil, "a", "b", "c"), func(b batch.Batch) { b[61] += 2 }), nil),
		produceExchange("fewer records than said", 9, "plain",
			patched(batchOf(plain, nil, "a", "b", "c"), func(b batch.Batch) {
				b[countAt+3]++
				b[lastDeltaAt+3]++
			}), nil),
		produceExchange("more records than said", 9, "plain",
			patched(batchOf(plain, nil, "a", "b", "c"), func(b batch.Batch) {
				b[countAt+3]--
				b[lastDeltaAt+3]--
			}), nil),
		produceExchange("last offset delta", 9, "plain",
			patched(batchOf(plain, nil, "a", "b", "c"), func(b batch.Batch) {
				b[lastDeltaAt+3]++
			}), nil),
		produceExchange("no records", 9, "plain", patched(batchOf(plain, nil, "a")[:61], func(b batch.Batch) {
			binary.BigEndian.PutUint32(b[8:], 49)
			b[countAt+3]--
		}), nil),
		produceExchange("negative count", 9, "plain", patched(batchOf(plain, nil, "a"), func(b batch.Batch) {
			binary.BigEndian.PutUint32(b[countAt:], 1<<32-1)
		}), nil),
		produceExchange("control batch", 9, "plain", attribute(0x20), nil),
		produceExchange("codec 5", 9, "plain", attribute(5), nil),
		produceExchange("gzip that is none", 9, "plain", attribute(1), nil),
		produceExchange("wrong CRC", 9, "plain",
			func() []byte { b := batchOf(plain, nil, "a"); b[17]++; return b }(), nil),
		produceExchange("nothing", 9, "plain", []byte{}, nil),
		produceExchange("two batches", 9, "plain", append(batchOf(plain, nil, "a"), batchOf(plain, nil, "b")...), nil),
		produceExchange("magic 1", 9, "plain",
			func() []byte { b := batchOf(plain, nil, "a"); b[16] = 1; return b }(), nil),
		produceExchange("magic 3", 9, "plain",
			func() []byte { b := batchOf(plain, nil, "a"); b[16] = 3; return b }(), nil),
	}
}

func timestampExchanges() []Exchange {
	plain, appended := batch.BuildOptions{}, batch.BuildOptions{LogAppendTime: true}
	const far = 32_503_680_000_000 // in the year 3000
	return []Exchange{
		produceExchange("before 1970", 9, "historic",
			batchOf(plain, []int64{-86_400_000, -1000, -2}, "a", "b", "c"), nil),
		produceExchange("without a time", 9, "historic", batchOf(plain, []int64{-1, -1}, "a", "b"), nil),
		produceExchange("across 1970", 9, "historic", batchOf(plain, []int64{-5, 0, 5}, "a", "b", "c"), nil),
		produceExchange("the first times there are", 9, "historic",
			batchOf(plain, []int64{-1 << 63, -1 << 62}, "a", "b"), nil),
		produceExchange("one too old", 9, "punctual", batchOf(plain, []int64{-1, 1000, -1}, "a", "b", "c"), nil),
		produceExchange("before 1970, too old", 9, "punctual",
			batchOf(plain, []int64{-1000, -1, -2}, "a", "b", "c"), nil),
		produceExchange("one too far ahead", 9, "plain", batchOf(plain, []int64{1000, far, 1000}, "a", "b", "c"), nil),
		produceExchange("too far ahead and without a key", 9, "compacted",
			batchOf(plain, []int64{1000, far, 1000}, "a", "b", ""), nil),
		produceExchange("too far ahead and without a key, one record", 9, "compacted",
			batchOf(plain, []int64{1000, far, 1000}, "a", "", "c"), nil),
		produceExchange("log append time", 9, "plain", batchOf(appended, nil, "a"), nil),
		produceExchange("log append time, recompressed", 9, "zipped", batchOf(appended, nil, "a"), nil),
		produceExchange("log append time, too far ahead", 9, "plain", batchOf(appended, []int64{far}, "a"), nil),
		produceExchange("wrong largest timestamp", 9, "plain",
			patched(batchOf(plain, []int64{1000, 2000}, "a", "b"), func(b batch.Batch) {
				binary.BigEndian.PutUint64(b[35:], 5000)
			}), nil),
	}
}

func transactionalBatchExchanges() []Exchange {
	transactional := batch.BuildOptions{Transactional: true, Producer: &batch.Producer{ID: 4711}}
	return []Exchange{
		produceExchange("transactional batch without an id", 9, "plain", batchOf(transactional, nil, "a"), nil),
		produceExchange("transactional batch without an id, new version", 12, "plain",
			batchOf(transactional, nil, "a"), nil),
		produceExchange("transactional batch without a producer", 9, "plain",
			batchOf(batch.BuildOptions{Transactional: true}, nil, "a"), nil),
		produceExchange("transactional id with an ordinary batch", 9, "plain", batchOf(batch.BuildOptions{}, nil, "a"),
			func(r *kmsg.ProduceRequest) {
				r.TransactionID = ptr("nobody")
			}),
		produceExchange("producer without a sequence", 9, "plain",
			batchOf(batch.BuildOptions{Producer: &batch.Producer{ID: 4713, Sequence: -1}}, nil, "a"), nil),
	}
}

func offsetsExchanges() []Exchange {
	offsets := func(name string, version int16, topic string, partitions []int32, at ...int64) Exchange {
		return exchange(name, version, kmsg.NewPtrListOffsetsRequest(), func(r *kmsg.ListOffsetsRequest) {
			t := kmsg.NewListOffsetsRequestTopic()
			t.Topic = topic
			for i, ts := range at {
				p := kmsg.NewListOffsetsRequestTopicPartition()
				p.Partition, p.Timestamp = partitions[i], ts
				t.Partitions = append(t.Partitions, p)
			}
			r.Topics = append(r.Topics, t)
		})
	}
	zero := []int32{0, 0, 0}
	exchanges := []Exchange{
		offsets("ListOffsets, the same partition twice", 7, "plain", zero, -1, -2),
		offsets("ListOffsets, the same partition twice, old version", 1, "plain", zero, -1, -1),
		offsets("ListOffsets, the same partition three times and another", 7, "plain", []int32{0, 1, 0, 0}, -1, -1, -1, -1),
	}
	for _, at := range []int64{0, 1, 5, 6, -1, -2, -3, -4, -5, -7, -1000} {
		exchanges = append(exchanges, offsets("ListOffsets at "+strconv.FormatInt(at, 10), 9, "historic", zero, at))
	}
	return exchanges
}

func deleteRecordsExchanges() []Exchange {
	del := func(name, topic string, timeout int32, before ...int64) Exchange {
		return exchange(name, 2, kmsg.NewPtrDeleteRecordsRequest(), func(r *kmsg.DeleteRecordsRequest) {
			r.TimeoutMillis = timeout
			t := kmsg.NewDeleteRecordsRequestTopic()
			t.Topic = topic
			for _, o := range before {
				p := kmsg.NewDeleteRecordsRequestTopicPartition()
				p.Offset = o
				t.Partitions = append(t.Partitions, p)
			}
			r.Topics = append(r.Topics, t)
		})
	}
	with := func(topic string) Exchange {
		return produceExchange("fill "+topic, 9, topic, batchOf(batch.BuildOptions{}, nil, "a", "b", "c"), nil)
	}
	return []Exchange{
		with("compacted"), with("kept"), with("punctual"), with("appended"),
		del("DeleteRecords of a compacted topic", "compacted", 5000, 1),
		del("DeleteRecords of a compacted topic, all", "compacted", 5000, -1),
		del("DeleteRecords of a compacted topic, beyond the end", "compacted", 5000, 100),
		del("DeleteRecords with compact,delete", "kept", 5000, 1),
		del("DeleteRecords without time", "kept", 0, 2),
		del("DeleteRecords with a negative timeout", "kept", -1, 3),
		del("DeleteRecords, the same partition twice", "appended", 5000, 1, 2),
		del("DeleteRecords, beyond the end", "kept", 5000, 100),
		del("DeleteRecords, -2", "kept", 5000, -2),
		del("DeleteRecords of no topic", "none", 5000, 0),
	}
}

func timeoutExchanges() []Exchange {
	return []Exchange{
		produceExchange("without time", 9, "plain", batchOf(batch.BuildOptions{}, nil, "a"),
			func(r *kmsg.ProduceRequest) { r.TimeoutMillis = 0 }),
		produceExchange("with a negative timeout", 9, "plain", batchOf(batch.BuildOptions{}, nil, "a"),
			func(r *kmsg.ProduceRequest) {
				r.TimeoutMillis = -1
			}),
		exchange("CreateTopics without time", 7, kmsg.NewPtrCreateTopicsRequest(), func(r *kmsg.CreateTopicsRequest) {
			r.TimeoutMillis = 0
			t := kmsg.NewCreateTopicsRequestTopic()
			t.Topic, t.NumPartitions, t.ReplicationFactor = "hasty", 1, 1
			r.Topics = append(r.Topics, t)
		}),
		exchange("CreateTopics with a negative timeout", 7, kmsg.NewPtrCreateTopicsRequest(),
			func(r *kmsg.CreateTopicsRequest) {
				r.TimeoutMillis = -1
				t := kmsg.NewCreateTopicsRequestTopic()
				t.Topic, t.NumPartitions, t.ReplicationFactor = "hastier", 1, 1
				r.Topics = append(r.Topics, t)
			}),
		exchange("CreatePartitions without time", 3, kmsg.NewPtrCreatePartitionsRequest(),
			func(r *kmsg.CreatePartitionsRequest) {
				r.TimeoutMillis = 0
				t := kmsg.NewCreatePartitionsRequestTopic()
				t.Topic, t.Count = "plain", 2
				r.Topics = append(r.Topics, t)
			}),
		exchange("ElectLeaders without time", 2, kmsg.NewPtrElectLeadersRequest(), func(r *kmsg.ElectLeadersRequest) {
			r.TimeoutMillis = 0
			t := kmsg.NewElectLeadersRequestTopic()
			t.Topic, t.Partitions = "plain", []int32{0}
			r.Topics = append(r.Topics, t)
		}),
		exchange("AlterPartitionReassignments without time", 0, kmsg.NewPtrAlterPartitionAssignmentsRequest(),
			func(r *kmsg.AlterPartitionAssignmentsRequest) {
				r.TimeoutMillis = 0
				p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
				p.Replicas = []int32{1}
				t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
				t.Topic, t.Partitions = "plain", append(t.Partitions, p)
				r.Topics = append(r.Topics, t)
			}),
		exchange("ListPartitionReassignments without time", 0, kmsg.NewPtrListPartitionReassignmentsRequest(),
			func(r *kmsg.ListPartitionReassignmentsRequest) { r.TimeoutMillis = 0 }),
		exchange("UpdateFeatures without time", 1, kmsg.NewPtrUpdateFeaturesRequest(),
			func(r *kmsg.UpdateFeaturesRequest) { r.TimeoutMillis = 0 }),
		exchange("DeleteTopics without time", 5, kmsg.NewPtrDeleteTopicsRequest(), func(r *kmsg.DeleteTopicsRequest) {
			r.TimeoutMillis, r.TopicNames = 0, []string{"punctual"}
		}),
	}
}

func reservedNameExchanges() []Exchange {
	const name = "__cluster_metadata"
	return []Exchange{
		exchange("CreateTopics "+name, 7, kmsg.NewPtrCreateTopicsRequest(), func(r *kmsg.CreateTopicsRequest) {
			r.TimeoutMillis = 5000
			t := kmsg.NewCreateTopicsRequestTopic()
			t.Topic, t.NumPartitions, t.ReplicationFactor = name, 1, 1
			r.Topics = append(r.Topics, t)
		}),
		produceExchange("to "+name, 9, name, batchOf(batch.BuildOptions{}, nil, "a"), nil),
	}
}

func describe(name string, t kmsg.ConfigResourceType, resource string, names []string) Exchange {
	return exchange(name, 4, kmsg.NewPtrDescribeConfigsRequest(), func(r *kmsg.DescribeConfigsRequest) {
		r.Resources = append(r.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: t, ResourceName: resource, ConfigNames: names})
	})
}

func nameListExchanges() []Exchange {
	return []Exchange{
		describe("DescribeConfigs of a topic, no names", kmsg.ConfigResourceTypeTopic, "plain", []string{}),
		describe("DescribeConfigs of a group, no names", kmsg.ConfigResourceTypeGroupConfig, "g", []string{}),
		describe("DescribeConfigs of client metrics, no names", 16, "m", []string{}),
		describe("DescribeConfigs of a topic, an unknown name", kmsg.ConfigResourceTypeTopic, "plain", []string{"none"}),
	}
}

func knownConfigExchanges() []Exchange {
	var exchanges []Exchange
	set := func(broker, name, value string) {
		exchanges = append(exchanges, exchange("set "+name+"="+value+" of "+broker, 1,
			kmsg.NewPtrIncrementalAlterConfigsRequest(), func(r *kmsg.IncrementalAlterConfigsRequest) {
				r.Resources = append(r.Resources, kmsg.IncrementalAlterConfigsRequestResource{
					ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: broker,
					Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
				})
			}))
	}
	for _, c := range [...]struct{ name, good, bad string }{
		{"log.cleaner.io.buffer.size", "1048576", "x"},
		{"log.cleaner.io.buffer.load.factor", "0.8", "x"},
		{"transaction.partition.verification.enable", "true", "x"},
	} {
		set("", c.name, c.bad)
		set("", c.name, c.good)
		set("1", c.name, c.good)
		exchanges = append(exchanges,
			describe("DescribeConfigs, "+c.name, kmsg.ConfigResourceTypeBroker, "1", []string{c.name}))
	}
	return exchanges
}
