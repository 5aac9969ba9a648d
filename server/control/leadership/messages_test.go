package leadership

import (
	"testing"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer/messagetest"
)

func messages() []messagetest.Example {
	topic := metadata.TopicID{1, 2, 3, 15: 0xff}
	led := map[raft.GroupID]log.Epoch{{Topic: topic, Partition: 7}: 9}
	follower := replica{raft.GroupID{Topic: topic, Partition: 7}, 3}
	version := metadataVersion(300)
	return []messagetest.Example{
		{Name: "announcement of leaders", Hex: "01010203000000000000000000000000ff0000000700000009", Message: (*leaderships)(&led)},
		{Name: "question for leaders", Hex: "01", Message: &leaderships{}},
		{Name: "answer to an announcement", Hex: "", Message: new(leaderships)},
		{Name: "followed epoch", Hex: "0112", Message: new(followedEpoch(9))},
		{Name: "version of the metadata", Hex: "000000000000012c", Message: &version},
		{
			Name: "ISR request", Hex: "01010203000000000000000000000000ff0e06100000000000000004",
			Message: &isrRequest{follower: {incarnation: 1 << 60, partitionEpoch: 2}},
		},
		{
			Name: "verdict", Hex: "0101010203000000000000000000000000ff0e06010203000000000000000000000000ff0e0612",
			Message: &isrReport{[]replica{follower}, confirmations{follower: 9}},
		},
		{Name: "elections", Hex: "0000ea6001010203000000000000000000000000ff0000000700000009", Message: &election{left: 60000, groups: led}},
		{
			Name: "quorum",
			Hex:  "010612808080808040020601828080808040e8878f9ac168e8878f9ac168d80400010101",
			Message: &quorumState{Leader: 3, Epoch: 9, HighWatermark: 1 << 40, Members: []handler.QuorumMember{
				{Node: 3, Voter: true, LogEnd: 1<<40 + 1, LastFetch: 1795457933812, LastCaughtUp: 1795457933812},
				{Node: 300, LogEnd: -1, LastFetch: -1, LastCaughtUp: -1},
			}},
		},
	}
}

func TestMessagesAreThoseOfEarlierReleases(t *testing.T) { messagetest.Golden(t, messages()) }

func TestMessagesRefuseGarbage(t *testing.T) {
	messagetest.Garbage(t, map[wire.Message][]string{
		new(followedEpoch):   {"", "01", "0212"},
		new(election):        {"", "000000", "00000001", "0000000109", "000000010107"},
		new(isrRequest):      {"", "0101", "02"},
		new(isrReport):       {"", "01", "0101", "0200"},
		new(quorumState):     {"", "01", "0106128080808080400206", "02061200"},
		new(metadataVersion): {"", "00", "000000000000000000"},
		&leaderships{{}: 1}:  {"09", "0101"},
	})
}

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
