package remote

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/wire"
	"balsa/server/coordinator"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/messagetest"
	"balsa/server/partition"
	"balsa/server/queue/share"
)

func messages() []messagetest.Example {
	topic := metadata.TopicID{1, 2, 3, 15: 0xff}
	partitions := []metadata.TopicPartition{{Topic: topic, Partition: 70}, {Partition: 1}}
	return []messagetest.Example{
		{
			Name: "markers",
			Hex:  "0102010203000000000000000000000000ff8c01904e069003010200000000000000000000000000000000020001000000",
			Message: &markerBatch{
				{Partition: partitions[0], Marker: partition.Marker{
					ProducerID: 5000, ProducerEpoch: 3, CoordinatorEpoch: 200, Commit: true, TransactionVersion: 2,
				}},
				{Partition: partitions[1], Marker: partition.Marker{ProducerEpoch: -1}},
			},
		},
		{Name: "errors", Hex: "0103000c01", Message: &peer.Errors{nil, kerr.NotLeaderForPartition, kerr.UnknownServerError}},
		{
			Name:    "partitions of a transaction",
			Hex:     "010102027478904e06e80702010203000000000000000000000000ff8c010000000000000000000000000000000002",
			Message: &addPartitions{TransactionalID: "tx", ProducerID: 5000, Epoch: 3, VerifyOnly: true, Version: 2, Metadata: 1000, Partitions: partitions},
		},
		{
			Name: "request for share partitions",
			Hex:  "0203016706a0060a01010203000000000000000000000000ff8c0101",
			Message: &shareRequest{
				op: shareAlter, group: "g", epoch: share.Epoch{Shard: 3, Term: 400, Number: 5},
				starts: []coordinator.ShareStart{{TopicPartition: partitions[0], Offset: -1}},
			},
		},
		{
			Name: "share partitions",
			Hex:  "02028a010000000000000000e8070406080a0c020214b20102",
			Message: &shareAnswer{{Err: kerr.GroupIDNotFound, Decided: []share.Range{}}, {
				Start: 500, LeaderEpoch: 2, Lag: 3, InFlight: 4, Delayed: 5, DeadLettering: 6,
				Decided: []share.Range{{First: 501, Last: 510}, {First: 600, Last: 600}},
			}},
		},
		{
			Name:    "share partitions with reports",
			Hex:     "0202" + "0000000000000000" + "0000000000000000" + "00027b7d",
			Message: &shareAnswer{{Decided: []share.Range{}}, {Decided: []share.Range{}, Report: "{}"}},
		},
		{
			Name:    "dead letters",
			Hex:     "01010203000000000000000000000000ff8c016261746368",
			Message: &deadLetterRequest{to: partitions[0], batch: []byte("batch")},
		},
		{
			Name:    "question for committed offsets",
			Hex:     "01e80702010203000000000000000000000000ff00000000000000000000000000000000",
			Message: &floorsRequest{version: 1000, topics: []metadata.TopicID{topic, {}}},
		},
		{
			Name: "committed offsets",
			Hex:  "0102068c0101010203000000000000000000000000ff8c01e807",
			Message: &floorsResponse{
				shards: []int32{3, 70},
				floors: []coordinator.CommittedFloor{{Topic: topic, Partition: 70, Offset: 500}},
			},
		},
	}
}

func TestMessagesAreThoseOfEarlierReleases(t *testing.T) { messagetest.Golden(t, messages()) }

func TestMessagesRefuseGarbage(t *testing.T) {
	messagetest.Garbage(t, map[wire.Message][]string{
		new(shareRequest):      {"", "0208016706a0060a00", "0107016706a0060a00"},
		new(markerBatch):       {"", "01ff01", "0200"},
		new(floorsRequest):     {"", "01e807", "01e807ffffffff0f", "0901"},
		new(deadLetterRequest): {"", "01010203", "09000000000000000000000000000000000000"},
		new(addPartitions):     {"", "0101"},
		new(peer.Errors):       {"", "0102", "0900"},
		new(floorsResponse):    {"", "01ff", "010001"},
		new(shareAnswer):       {"", "0203", "0100"},
	})
}

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
