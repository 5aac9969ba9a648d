package partition

import (
	"math"
	"strings"
	"testing"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

func (f *fixture) retain() {
	f.t.Helper()
	if err := f.partition().retain(f.clock()); err != nil {
		f.t.Fatal(err)
	}
}

// A topic with a record now and then loses expired records long before segment.ms, and no others.
func TestRetentionOfATrickle(t *testing.T) {
	f := newFixture(t, map[string]string{"retention.ms": "3600000", "message.timestamp.type": "LogAppendTime"})
	const each = 10 * time.Minute
	for range 20 {
		if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil {
			t.Fatal(err)
		}
		f.advance(each)
		f.retain()
	}
	if _, err := f.produce(records(t, -1, -1, -1, "x")); err != nil { // follows the proposed log start
		t.Fatal(err)
	}
	start, _, _ := f.partition().Offsets()
	if oldest := time.Duration(20-start) * each; oldest < time.Hour || oldest > 75*time.Minute {
		t.Errorf("the oldest record is %v old", oldest)
	}
}

func TestSizeOfAStreamQueueIsLimitedBetweenTwoChecks(t *testing.T) {
	f := newFixture(t, map[string]string{"retention.bytes": "4096", "internal.segment.bytes": "1024"})
	f.image.Routing = f.image.Routing.Apply(routing.Change{Entry: &routing.Queue{
		Name:      routing.Name{VHost: routing.DefaultVHost, Name: f.partition().Topic},
		Arguments: amqp.Table{}.With(routing.ArgQueueType, "stream"),
	}})
	produce := func() {
		if _, err := f.produce(records(t, -1, -1, -1, strings.Repeat("x", 500))); err != nil {
			t.Fatal(err)
		}
	}
	for range 40 {
		produce()
	}
	if err := f.manager.sweep(f.manager.lookup(f.partition().ID), math.MaxInt64, false); err != nil {
		t.Fatal(err)
	}
	produce() // follows the proposed log start
	if start, _, _ := f.partition().Offsets(); start < 30 {
		t.Errorf("the log starts at %d", start)
	}
}

func TestSegmentsFollowRetentionBytes(t *testing.T) {
	for _, c := range []struct {
		deletes                  bool
		segment, retention, want int64
	}{
		{true, 1 << 30, -1, 1 << 30},
		{true, 1 << 30, 10 << 20, 16 << 20},
		{true, 1 << 30, 1 << 30, 256 << 20},
		{true, 1 << 30, 1 << 40, 1 << 30},
		{true, 1 << 20, 10 << 20, 1 << 20},
		{false, 1 << 30, 10 << 20, 1 << 30},
	} {
		topic := metadata.TopicConfig{CleanupDelete: c.deletes, SegmentBytes: c.segment, RetentionBytes: c.retention}
		if got := logConfig(topic, maxQueueSegmentBytes).SegmentBytes; got != c.want {
			t.Errorf("%+v: segments of %d bytes", c, got)
		}
	}
}
