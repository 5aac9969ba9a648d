package queue

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol"
)

func TestUndecided(t *testing.T) {
	u := undecided{from: 10, end: 30, decided: []protocol.OffsetRange{{First: 8, Last: 10}, {First: 12, Last: 14}, {First: 20, Last: 20}, {First: 40, Last: 50}}}
	for limit, want := range map[int]int64{1: 12, 2: 16, 3: 17, 6: 20, 7: 22, 15: 30, 100: 30} {
		if got := u.after(limit); got != want {
			t.Errorf("%d are before %d, want %d", limit, got, want)
		}
		n := 0
		for o := u.from; o < u.after(limit); o++ {
			if !u.isDecided(o) {
				n++
			}
		}
		if all := 15; n != min(limit, all) {
			t.Errorf("of %d there are %d", limit, n)
		}
	}
}

func TestPeekJumpsOverDoneMessages(t *testing.T) {
	u := undecided{decided: []protocol.OffsetRange{{First: 1, Last: 9_000_000}}}
	for offset, want := range map[int64]int64{0: 0, 1: 9_000_001, 500: 9_000_001, 9_000_001: 9_000_001} {
		if got := u.next(offset); got != want {
			t.Errorf("after %d it reads on at %d, want %d", offset, got, want)
		}
	}
}

// The next message is the one with the lowest offset, even if the producers' clocks were wrong.
func TestPeekOrder(t *testing.T) {
	var records []*kgo.Record
	for _, r := range []struct {
		partition int32
		offset    int64
		sent      int64
	}{{1, 0, 200}, {0, 0, 300}, {0, 1, 100}, {0, 2, -1}, {1, 1, 400}, {0, 3, 500}} {
		records = append(records, &kgo.Record{Partition: r.partition, Offset: r.offset, Timestamp: time.UnixMilli(r.sent)})
	}
	sortByAge(records)
	var got []string
	for _, r := range records {
		got = append(got, fmt.Sprintf("%d@%d", r.Partition, r.Offset))
	}
	if want := "[1@0 0@0 0@1 0@2 1@1 0@3]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}
