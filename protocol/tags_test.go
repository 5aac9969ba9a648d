package protocol

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
)

func TestMillisTag(t *testing.T) {
	for _, d := range []time.Duration{0, time.Millisecond, 12 * time.Hour, math.MaxInt32 * time.Millisecond} {
		req := kmsg.NewPtrShareFetchRequest()
		req.Version = 2
		SetMillisTag(&req.UnknownTags, tagged.Visibility, d)
		back, err := DecodeRequest(RequestHeader{Key: 78, Version: 2}, req.AppendTo(nil))
		if err != nil {
			t.Fatal(err)
		}
		tags := &back.(*kmsg.ShareFetchRequest).UnknownTags
		if got, err := MillisTag(tags, tagged.Visibility); err != nil || got != d {
			t.Errorf("%v became %v, %v", d, got, err)
		}
		if got, err := MillisTag(tags, tagged.ReleaseDelay); err != nil || got != 0 {
			t.Errorf("a tag that was not set is %v, %v", got, err)
		}
	}
	for _, bad := range [][]byte{nil, {0, 0, 1}, {0, 0, 0, 0, 1}, {0xff, 0xff, 0xff, 0xff}} {
		var tags kmsg.Tags
		tags.Set(tagged.RenewLock, bad)
		if got, err := MillisTag(&tags, tagged.RenewLock); !errors.Is(err, ErrMalformed) {
			t.Errorf("%x is %v, %v", bad, got, err)
		}
	}
	var tags kmsg.Tags
	SetMillisTag(&tags, tagged.RenewLock, math.MaxInt64)
	if got, err := MillisTag(&tags, tagged.RenewLock); err != nil || got != math.MaxInt32*time.Millisecond {
		t.Errorf("the longest time became %v, %v", got, err)
	}
}

func TestCountTag(t *testing.T) {
	var tags kmsg.Tags
	SetCountTag(&tags, tagged.InFlight, 1<<40)
	tags.Set(tagged.Delayed, []byte{1})
	if n, ok := CountTag(&tags, tagged.InFlight); n != 1<<40 || !ok {
		t.Errorf("%d, %v", n, ok)
	}
	for _, tag := range []uint32{tagged.Delayed, tagged.DeadLettering} {
		if n, ok := CountTag(&tags, tag); n != 0 || ok {
			t.Errorf("tag %d: %d, %v", tag, n, ok)
		}
	}
}

func TestRepeatedTag(t *testing.T) {
	want := []Repeated{{0, 1 << 40}, {7, 3}}
	var tags kmsg.Tags
	SetRepeatedTag(&tags, tagged.Repeated, want)
	if got := RepeatedTag(&tags, tagged.Repeated); !slices.Equal(got, want) {
		t.Errorf("%v became %v", want, got)
	}
	tags.Set(tagged.Repeated, make([]byte, repeatedLen+1))
	if got := RepeatedTag(&tags, tagged.Repeated); !slices.Equal(got, []Repeated{{}}) {
		t.Errorf("with a byte too many: %v", got)
	}
}

func TestRangesTag(t *testing.T) {
	want := []OffsetRange{{0, 0}, {2, 1 << 40}, {1<<40 + 2, math.MaxInt64 - 1}}
	var tags kmsg.Tags
	SetRangesTag(&tags, tagged.Decided, want)
	if got := RangesTag(
		&tags, tagged.Decided,
	); !slices.Equal(got, want) || !HasTag(&tags, tagged.Decided) ||
		HasTag(&tags, tagged.Delayed) {
		t.Errorf("%v became %v", want, got)
	}
	for _, bad := range [][]byte{{1}, {1, 0}, {0x80}, append([]byte{5}, bytes.Repeat([]byte{0xff}, 9)...), {1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1}} {
		tags.Set(tagged.Decided, bad)
		if got := RangesTag(&tags, tagged.Decided); got != nil {
			t.Errorf("%x is %v", bad, got)
		}
	}
}

func TestDeliveryTag(t *testing.T) {
	for _, count := range []int16{0, 1, math.MaxInt16} {
		b := kmsg.NewShareAcknowledgeRequestTopicPartitionAcknowledgementBatch()
		SetDeliveryTag(&b.UnknownTags, count)
		if got, err := DeliveryTag(&b.UnknownTags); err != nil || got != count {
			t.Errorf("%d became %d, %v", count, got, err)
		}
	}
	for _, bad := range [][]byte{nil, {1}, {0, 0}, {0x80, 0}, {0, 0, 1}} {
		var tags kmsg.Tags
		tags.Set(tagged.Delivery, bad)
		if got, err := DeliveryTag(&tags); !errors.Is(err, ErrMalformed) || got != 0 {
			t.Errorf("%x is %d, %v", bad, got, err)
		}
	}
}
