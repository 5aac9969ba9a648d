package history

import (
	"strings"
	"testing"

	"balsa/protocol/rules/queueing"
	"balsa/server/node/peer/messagetest"
)

func messages() []messagetest.Example {
	zero, one := strings.Repeat("00", 16), "01"+strings.Repeat("00", 15)
	k, keyHex := key{group: digest{1}}, zero+"01"+one
	r, readingHex := reading{1, 2, 3, 4, 5, 6, true, false}, "0204060805060100"
	return []messagetest.Example{
		{Name: "moment", Hex: "0102", Message: &moment{1}},
		{Name: "copy", Hex: "010204", Message: &copyRequest{1, 2}},
		{Name: "round", Hex: "01020401" + keyHex + readingHex, Message: &round{1, 2, true, map[key]reading{k: r}}},
		{
			Name: "report", Hex: "010200010401" + zero + "0002040601" + one + readingHex + keyHex + "010201010608",
			Message: &report{
				coverage: 1, shards: []int32{2},
				partitions: []partitionReport{{epoch: 1, start: 2, end: 3, shares: []shareReport{{r, k.group}}}},
				commits:    map[key]*commitsReport{k: {1, 2, true, []commit{{3, 4}}}},
			},
		},
		{
			Name: "store", Hex: "0101020401" + keyHex + readingHex + "00008080808004",
			Message: &store{[]column{{1, 2, true}}, map[key]*series{k: {r, []float32{0, 0, 2}}}},
		},
		{
			Name: "workers", Hex: "0100010167010174",
			Message: &workersRequest{queueing.ActivityRequest{
				Subjects: []queueing.Subject{{Group: "g", Topics: []string{"t"}}},
			}},
		},
		{Name: "sightings", Hex: "010102016d0163016804", Message: &sightings{{identity{"m", "c", "h"}, 1, 2}}},
	}
}

func TestMessagesAreThoseOfEarlierReleases(t *testing.T) { messagetest.Golden(t, messages()) }

func FuzzMessages(f *testing.F) { messagetest.Fuzz(f, messages()) }
