package server

import (
	"encoding/hex"
	"errors"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/coordinator"
	"balsa/server/handler"
	"balsa/server/internal/sessions"
	"balsa/server/partition"
	"balsa/server/peer"
	"balsa/server/share"
)

// messages has an example of each message between brokers, and the bytes that an earlier release wrote
// for it. That release can be in the same cluster during an upgrade.
func messages() []struct {
	name, bytes string
	message     peer.Message
} {
	topic := cluster.TopicID{1, 2, 3, 15: 0xff}
	led := map[raft.GroupID]log.Epoch{{Topic: topic, Partition: 7}: 9}
	partitions := []cluster.TopicPartition{{Topic: topic, Partition: 70}, {Partition: 1}}
	version := metadataVersion(300)
	return []struct {
		name, bytes string
		message     peer.Message
	}{
		{"announcement of leaders", "01010203000000000000000000000000ff0000000700000009", (*leaderships)(&led)},
		{"question for leaders", "01", &leaderships{}},
		{"answer to an announcement", "", new(leaderships)},
		{"version of the metadata", "000000000000012c", &version},
		{
			"outages", "1000000000000000000000000000000301010203000000000000000000000000ff0000000700000009",
			&outageReport{incarnation: 1 << 60, number: 3, out: led},
		},
		{"followers that are behind", "01010203000000000000000000000000ff0e06", &replicas{{raft.GroupID{Topic: topic, Partition: 7}, 3}: {}}},
		{"elections", "0000ea6001010203000000000000000000000000ff0000000700000009", &election{left: 60000, groups: led}},
		{
			"quorum", "010612808080808040020601828080808040e8878f9ac168e8878f9ac168d80400010101",
			&quorumState{Leader: 3, Epoch: 9, HighWatermark: 1 << 40, Members: []handler.QuorumMember{
				{Node: 3, Voter: true, LogEnd: 1<<40 + 1, LastFetch: 1795457933812, LastCaughtUp: 1795457933812},
				{Node: 300, LogEnd: -1, LastFetch: -1, LastCaughtUp: -1},
			}},
		},
		{
			"markers", "0102010203000000000000000000000000ff8c01904e069003010200000000000000000000000000000000020001000000",
			&markerBatch{
				{Partition: partitions[0], Marker: partition.Marker{
					ProducerID: 5000, ProducerEpoch: 3, CoordinatorEpoch: 200, Commit: true, TransactionVersion: 2,
				}},
				{Partition: partitions[1], Marker: partition.Marker{ProducerEpoch: -1}},
			},
		},
		{"logout of the console", "010365766501410e01", &logoutQuestion{Name: sessions.Name{User: "eve", ID: "A", Begun: 7}, End: true}},
		{"errors", "0103000c01", &peer.Errors{nil, kerr.NotLeaderForPartition, kerr.UnknownServerError}},
		{
			"partitions of a transaction",
			"010102027478904e06e80702010203000000000000000000000000ff8c010000000000000000000000000000000002",
			&addPartitions{TransactionalID: "tx", ProducerID: 5000, Epoch: 3, VerifyOnly: true, Version: 2, Metadata: 1000, Partitions: partitions},
		},
		{
			"request to join", hex.EncodeToString([]byte(
				`{"version":1,"node":4,"peer_address":"h:1","cluster_id":"c","ask":true,"forwarded":true}`)),
			&joinRequest{Version: 1, Node: 4, PeerAddress: "h:1", ClusterID: "c", Ask: true, Forwarded: true},
		},
		{
			"answer to a request to join", hex.EncodeToString([]byte(`{"version":1,"cluster_id":"c","registered":true,"peers":{"1":"h:1"}}`)),
			&joinAnswer{Version: 1, ClusterID: "c", Registered: true, Peers: map[raft.NodeID]string{1: "h:1"}},
		},
		{
			"request for share partitions", "0203016706a0060a01010203000000000000000000000000ff8c0101",
			&shareRequest{
				op: shareAlter, group: "g", epoch: share.Epoch{Shard: 3, Term: 400, Number: 5},
				starts: []coordinator.ShareStart{{TopicPartition: partitions[0], Offset: -1}},
			},
		},
		{
			"share partitions", "02028a010000000000000000e8070406080a0c020214b20102",
			&shareAnswer{{Err: kerr.GroupIDNotFound, Decided: []share.Range{}}, {
				Start: 500, LeaderEpoch: 2, Lag: 3, InFlight: 4, Delayed: 5, DeadLettering: 6,
				Decided: []share.Range{{First: 501, Last: 510}, {First: 600, Last: 600}},
			}},
		},
		{
			"dead letters", "01010203000000000000000000000000ff8c016261746368",
			&deadLetterBatch{to: partitions[0], batch: []byte("batch")},
		},
		{
			"question for committed offsets", "01e80702010203000000000000000000000000ff00000000000000000000000000000000",
			&floorsQuestion{version: 1000, topics: []cluster.TopicID{topic, {}}},
		},
		{
			"committed offsets", "0102068c0101010203000000000000000000000000ff8c01e807",
			&floorsAnswer{shards: []int32{3, 70}, floors: []coordinator.CommittedFloor{{Topic: topic, Partition: 70, Offset: 500}}},
		},
	}
}

func TestMessagesAreThoseOfEarlierReleases(t *testing.T) {
	for _, m := range messages() {
		b := peer.Encode(m.message)
		if hex.EncodeToString(b) != m.bytes {
			t.Errorf("%s: wrote %x, an earlier release %s", m.name, b, m.bytes)
		}
		read := reflect.New(reflect.TypeOf(m.message).Elem()).Interface().(peer.Message)
		if err := peer.Decode(b, read); err != nil || !reflect.DeepEqual(read, m.message) {
			t.Errorf("%s: read %+v, %v", m.name, read, err)
		}
	}
}

func TestMessagesRefuseGarbage(t *testing.T) {
	for message, payloads := range map[peer.Message][]string{
		new(election):        {"", "000000", "00000001", "0000000109", "000000010107"},
		new(replicas):        {"", "0101", "02"},
		new(outageReport):    {"", "1000000000000000", "10000000000000000000000000000003"},
		new(quorumState):     {"", "01", "0106128080808080400206", "02061200"},
		new(shareRequest):    {"", "0207016706a0060a00", "0107016706a0060a00"},
		new(markerBatch):     {"", "01ff01", "0200"},
		new(floorsQuestion):  {"", "01e807", "01e807ffffffff0f", "0901"},
		new(deadLetterBatch): {"", "01010203", "09000000000000000000000000000000000000"},
		new(joinRequest):     {"", "7b", "5b5d"},
		new(metadataVersion): {"", "00", "000000000000000000"},
		new(addPartitions):   {"", "0101"},
		new(peer.Errors):     {"", "0102", "0900"},
		new(floorsAnswer):    {"", "01ff", "010001"},
		new(shareAnswer):     {"", "0203", "0100"},
		&leaderships{{}: 1}:  {"09", "0101"},
	} {
		for _, payload := range payloads {
			b, _ := hex.DecodeString(payload)
			if err := peer.Decode(b, message); !errors.Is(err, peer.ErrMalformed) {
				t.Errorf("%T: %s: %v", message, payload, err)
			}
		}
	}
}

// FuzzMessages reads bytes as each message. A message that can be read is stable.
func FuzzMessages(f *testing.F) {
	for i, m := range messages() {
		f.Add(i, peer.Encode(m.message))
	}
	f.Fuzz(func(t *testing.T, i int, b []byte) {
		all := messages()
		kind := reflect.TypeOf(all[uint(i)%uint(len(all))].message).Elem()
		first, second := reflect.New(kind).Interface().(peer.Message), reflect.New(kind).Interface().(peer.Message)
		if peer.Decode(b, first) != nil {
			return
		}
		if err := peer.Decode(peer.Encode(first), second); err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("%x: read %+v, then %+v, %v", b, first, second, err)
		}
	})
}
