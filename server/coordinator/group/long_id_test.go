package group

import (
	"strings"
	"testing"
)

// TestLongGroupIDsAreLeftOut: a log may have groups with ids that are too long for
// requests. They are neither listed nor kept.
func TestLongGroupIDsAreLeftOut(t *testing.T) {
	about := func(id string) []record {
		committed := offsetCommitted{group: id, topic: "t", offset: Offset{Offset: 7}}
		return []record{
			committed,
			offsetPending{5, 0, committed},
			groupStored{id, Membership{ProtocolType: "consumer"}},
			consumerGroupStored{group: id, epoch: 1},
			consumerMemberStored{id, memberSubscription{id: "m"}},
			shareGroupStored{group: id, epoch: 1},
		}
	}
	fits, tooLong := strings.Repeat("f", maxID), strings.Repeat("l", maxID+1)
	s := NewState()
	for _, id := range []string{fits, tooLong} {
		for _, r := range about(id) {
			if err := s.Replay(encodeRecord(r)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if s.groups[fits] == nil || len(s.groups) != 1 {
		t.Errorf("%d groups are there", len(s.groups))
	}
	if l := s.TakeLeftOut(); l.Records != len(about("")) || !strings.HasPrefix(tooLong, l.Example) {
		t.Errorf("left out: %+v", l)
	}
	if l := s.TakeLeftOut(); l.Records != 0 {
		t.Errorf("left out again: %+v", l)
	}
	roundTrip(t, s)
}
