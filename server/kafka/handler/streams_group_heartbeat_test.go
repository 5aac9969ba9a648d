package handler

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

func TestStreamsGroupNeedsItsFeature(t *testing.T) {
	w := newWorld(t)
	describe := kmsg.NewPtrStreamsGroupDescribeRequest()
	describe.Groups = []string{"g"}
	w.image.Features = map[string]int16{metadata.FeatureStreams: 0}
	if r := ask[*kmsg.StreamsGroupHeartbeatResponse](w, kmsg.NewPtrStreamsGroupHeartbeatRequest()); r.ErrorCode != kerr.UnsupportedVersion.Code {
		t.Errorf("%+v", r)
	}
	if r := ask[*kmsg.StreamsGroupDescribeResponse](w, describe); len(r.Groups) != 1 || r.Groups[0].ErrorCode != kerr.UnsupportedVersion.Code {
		t.Errorf("%+v", r)
	}
	w.image.Features = map[string]int16{metadata.FeatureStreams: 1}
	if r := ask[*kmsg.StreamsGroupHeartbeatResponse](w, kmsg.NewPtrStreamsGroupHeartbeatRequest()); r.ErrorCode != 0 {
		t.Errorf("%+v", r)
	}
}

// TestStreamsTopicNames: a topology cannot name internal topics of Kafka or invalid ones.
func TestStreamsTopicNames(t *testing.T) {
	w := newWorld(t)
	w.image.Features = map[string]int16{metadata.FeatureStreams: 1}
	for topic, want := range map[string]string{
		"t":                  "",
		"__consumer_offsets": "Use of Kafka internal topics __consumer_offsets in a Kafka Streams topology is prohibited.",
		"a b":                "Topic names a b are not valid topic names.",
	} {
		s := kmsg.NewStreamsGroupHeartbeatRequestTopologySubtopology()
		s.SourceTopics, s.StateChangelogTopics = []string{"t"}, []kmsg.TopicInfo{{Topic: topic}}
		req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{s}}
		r := ask[*kmsg.StreamsGroupHeartbeatResponse](w, req)
		if want == "" && r.ErrorCode != 0 || want != "" && (r.ErrorCode != kerr.StreamsInvalidTopology.Code || *r.ErrorMessage != want) {
			t.Errorf("%s: %+v", topic, r)
		}
	}
}
