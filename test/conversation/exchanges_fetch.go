package conversation

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log/batch"
)

// readFrom is a request to read a partition. Later versions name the topic by its id.
func readFrom(
	name string, version int16, topic string, at *place,
	change func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition),
) Exchange {
	return later(name, version, kmsg.NewPtrFetchRequest(), func(r *kmsg.FetchRequest) {
		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes, p.CurrentLeaderEpoch, p.LastFetchedEpoch = 1<<20, -1, -1
		t := kmsg.NewFetchRequestTopic()
		t.Topic, t.TopicID, t.Partitions = topic, at.id, append(t.Partitions, p)
		r.ReplicaID, r.MinBytes, r.MaxBytes, r.SessionEpoch, r.Topics = -1, 1, 1<<20, -1, append(r.Topics, t)
		if change != nil {
			change(r, &r.Topics[0].Partitions[0])
		}
	})
}

type fetchCase struct {
	name   string
	change func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition)
}

// fetchExchanges read a partition with six batches of three records each.
func fetchExchanges() []Exchange {
	var at place
	exchanges := newTopic("f", 2, &at)
	for range 6 {
		fill := writeTo("fill", 9, "f", &at, 0, values(3, batch.BuildOptions{}), nil)
		exchanges = append(exchanges, fill)
	}
	for version := int16(4); version <= 18; version++ {
		exchanges = append(exchanges, readFrom("from 0", version, "f", &at, nil))
	}
	for _, offset := range []int64{1, 3, 17, 18, 19, 1 << 40, -1, -2} {
		exchanges = append(exchanges, readFrom(fmt.Sprintf("from offset %d", offset), 11, "f",
			&at, func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
				p.FetchOffset = offset
			}))
	}
	exchanges = append(exchanges, fetchSizeExchanges(&at)...)
	for _, c := range oddFetches(&at) {
		for _, version := range []int16{12, 17} {
			exchanges = append(exchanges, readFrom(c.name, version, "f", &at, c.change))
		}
	}
	return append(exchanges, fetchSessionExchanges(&at)...)
}

// fetchSizeExchanges test limits around the size of a batch. The broker sends the first batch
// whole, even if it exceeds them.
func fetchSizeExchanges(at *place) []Exchange {
	var exchanges []Exchange
	size := int32(len(values(3, batch.BuildOptions{})))
	for _, bytes := range []int32{-1, 0, 1, size - 1, size, size + 1, 2 * size, 3*size + 20} {
		exchanges = append(exchanges,
			readFrom(fmt.Sprintf("%d bytes of a partition", bytes), 11, "f", at, func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
				p.PartitionMaxBytes = bytes
			}),
			readFrom(fmt.Sprintf("%d bytes in all", bytes), 11, "f", at, func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) {
				r.MaxBytes = bytes
			}))
	}
	return exchanges
}

func oddFetches(at *place) []fetchCase {
	return []fetchCase{
		{"more than there is, without waiting", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.MinBytes = 1 << 20 }},
		{"no least size", func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { r.MinBytes, p.FetchOffset = 0, 18 }},
		{"a negative least size and time", func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			r.MinBytes, r.MaxWaitMillis, p.FetchOffset = -1, -1, 18
		}},
		{"an empty partition", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.Partition = 1 }},
		{"a missing partition", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.Partition = 2 }},
		{"partition -1", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.Partition = -1 }},
		{"a missing topic", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) {
			r.Topics[0].Topic, r.Topics[0].TopicID = "missing", [16]byte{9}
		}},
		{"a topic without name and id", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) {
			r.Topics[0].Topic, r.Topics[0].TopicID = "", [16]byte{}
		}},
		{"no topics", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.Topics = nil }},
		{"no partitions", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.Topics[0].Partitions = nil }},
		{"read_committed", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.IsolationLevel = 1 }},
		{"isolation level 2", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.IsolationLevel = 2 }},
		{"the leader's epoch", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.CurrentLeaderEpoch = at.epoch }},
		{"a later epoch", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.CurrentLeaderEpoch = at.epoch + 1 }},
		{"an impossible epoch", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { p.CurrentLeaderEpoch = -2 }},
		{"the last epoch read", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			p.FetchOffset, p.LastFetchedEpoch = 3, at.epoch
		}},
		{"a later epoch was read", func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			p.FetchOffset, p.LastFetchedEpoch = 3, at.epoch+1
		}},
		{"both partitions", func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			other := *p
			other.Partition = 1
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, other)
		}},
		{"the same partition twice", func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, *p)
		}},
		{"a debugging consumer", func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) {
			r.ReplicaID, r.ReplicaState.ID = -2, -2
		}},
	}
}

// fetchSessionExchanges are about incremental fetches (KIP-227).
func fetchSessionExchanges(at *place) []Exchange {
	var session int32
	next := func(
		name string, epoch int32, topics bool, change func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition),
	) Exchange {
		return keep(readFrom(name, 13, "f", at, func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			r.SessionID, r.SessionEpoch = session, epoch
			if change != nil {
				change(r, p)
			}
			if !topics {
				r.Topics = nil
			}
		}), func(r *kmsg.FetchResponse) {
			if r.SessionID != 0 {
				session = r.SessionID
			}
		})
	}
	forget := func(partition int32) func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition) {
		return func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) {
			r.ForgottenTopics = append(r.ForgottenTopics, kmsg.FetchRequestForgottenTopic{Topic: "f", TopicID: at.id, Partitions: []int32{partition}})
		}
	}
	partition := func(partition int32, offset int64) func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition) {
		return func(_ *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
			p.Partition, p.FetchOffset = partition, offset
		}
	}
	return []Exchange{
		next("session: begin", 0, true, partition(0, 0)),
		next("session: nothing new", 1, false, nil),
		next("session: move on", 2, true, partition(0, 18)),
		next("session: nothing to read", 3, false, nil),
		next("session: the same epoch again", 3, false, nil),
		next("session: an epoch is left out", 9, false, nil),
		next("session: the right epoch after a wrong one", 4, false, nil),
		next("session: one more partition", 5, true, partition(1, 0)),
		next("session: a missing partition", 6, true, partition(5, 0)),
		next("session: the missing partition stays", 7, false, nil),
		next("session: forget the missing partition", 8, false, forget(5)),
		next("session: forget what is not in it", 9, false, forget(6)),
		next("session: back to the beginning", 10, true, partition(0, 0)),
		next("session: out of range", 11, true, partition(0, 99)),
		next("session: still out of range", 12, false, nil),
		next("session: begin anew", 0, true, partition(0, 17)),
		next("session: end", -1, true, partition(0, 17)),
		next("session: after its end", 1, false, nil),
		next("session: begin without partitions", 0, false, nil),
		next("session: unknown", 1, false, func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.SessionID = 12345 }),
		next("session: epoch without a session", 1, true, func(r *kmsg.FetchRequest, _ *kmsg.FetchRequestTopicPartition) { r.SessionID = 0 }),
	}
}
