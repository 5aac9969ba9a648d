package handler

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/metadata"
)

// streamsGroupHeartbeat answers StreamsGroupHeartbeat (KIP-1071): it checks the topic names of the
// topology and passes the request to the group's coordinator.
func (b *Broker) streamsGroupHeartbeat(ctx context.Context, r *Request) Reply {
	if req, _ := r.Body.(*kmsg.StreamsGroupHeartbeatRequest); req.Topology != nil {
		if message := checkTopicsOf(req.Topology); message != "" {
			resp := parts.Refuse(req, kerr.StreamsInvalidTopology).(*kmsg.StreamsGroupHeartbeatResponse)
			resp.ErrorMessage = &message
			return Reply{Message: resp}
		}
	}
	return b.coordinate(ctx, r)
}

// checkTopicsOf returns Kafka's error message for a topology with topic names that are not allowed,
// or "".
func checkTopicsOf(t *kmsg.StreamsGroupHeartbeatRequestTopology) string {
	var prohibited, invalid []string
	seen := map[string]bool{}
	check := func(name string) {
		switch {
		case seen[name]:
		case metadata.ReservedTopic(name):
			prohibited = append(prohibited, name)
		case metadata.ValidateTopicName(name) != nil:
			invalid = append(invalid, name)
		}
		seen[name] = true
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		for _, name := range s.SourceTopics {
			check(name)
		}
		for _, name := range s.RepartitionSinkTopics {
			check(name)
		}
		for _, topic := range s.RepartitionSourceTopics {
			check(topic.Topic)
		}
		for _, topic := range s.StateChangelogTopics {
			check(topic.Topic)
		}
	}
	switch {
	case len(prohibited) > 0:
		return "Use of Kafka internal topics " + strings.Join(prohibited, ",") + " in a Kafka Streams topology is prohibited."
	case len(invalid) > 0:
		return "Topic names " + strings.Join(invalid, ",") + " are not valid topic names."
	}
	return ""
}
