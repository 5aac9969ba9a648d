package handler

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTraffic(t *testing.T) {
	w := newWorld(t)
	ask[*kmsg.ProduceResponse](w, smallProduce(-1))
	lost := smallProduce(-1)
	lost.Topics[0].Topic = "missing"
	ask[*kmsg.ProduceResponse](w, lost)
	ask[*kmsg.FetchResponse](w, fetchFrom(12, t0, from{topic: "missing"}, from{topic: "gone"}))

	missing := func(n int64) map[string]int64 { return map[string]int64{"UNKNOWN_TOPIC_OR_PARTITION": n} }
	want := map[string]struct {
		requests uint64
		errors   map[string]int64
	}{"Produce": {2, missing(1)}, "Fetch": {1, missing(2)}}
	all := w.dispatcher.Traffic()
	for _, got := range all {
		if want := want[got.API]; got.Times.Count() != want.requests || !maps.Equal(got.Errors, want.errors) {
			t.Errorf("%s: %d requests with the errors %v, want %+v", got.API, got.Times.Count(), got.Errors, want)
		}
		if got.Received == 0 {
			t.Errorf("%s: no bytes were received", got.API)
		}
	}
	if len(all) != len(want) {
		t.Errorf("%d APIs were used, want %d", len(all), len(want))
	}
}

// Errors are found in the responses of all APIs.
func TestErrorsAreFoundInResponses(t *testing.T) {
	m := &meter{finder: finderFor(kmsg.OffsetCommit)}
	resp := kmsg.NewPtrOffsetCommitResponse()
	topic := kmsg.NewOffsetCommitResponseTopic()
	for _, code := range []int16{0, 25, 25, maxErrorCode + 1} {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitResponseTopicPartition{ErrorCode: code})
	}
	resp.Topics = append(resp.Topics, topic)
	m.answered(&Request{}, &Reply{Message: resp})
	if unknown, member := m.errors[0].Load(), m.errors[26].Load(); unknown != 1 || member != 2 {
		t.Errorf("%d unknown errors and %d of error 25, want 1 and 2", unknown, member)
	}
	for _, a := range apis() {
		if a.key != kmsg.PushTelemetry && a.key != kmsg.ApiVersions && finderFor(a.key) == nil {
			t.Errorf("%s: no error codes are found in its responses", a.key.Name())
		}
	}
}

func BenchmarkMeter(b *testing.B) {
	m := &meter{finder: finderFor(kmsg.Produce)}
	resp := kmsg.NewPtrProduceResponse()
	resp.Topics = []kmsg.ProduceResponseTopic{{Partitions: make([]kmsg.ProduceResponseTopicPartition, 1)}}
	b.ReportAllocs()
	for b.Loop() {
		m.answered(&Request{}, &Reply{Message: resp})
	}
}
