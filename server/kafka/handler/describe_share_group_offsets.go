package handler

import (
	"context"
	"encoding/json/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/metadata"
)

// describeShareGroupOffsets adds the dead-letter topic of each group to the coordinator's answer. So
// a client that may describe the group and that topic can count the dead letters, without the right
// to see configs. It also removes the keys that the client may not see.
func (b *Broker) describeShareGroupOffsets(ctx context.Context, r *Request) Reply {
	reply := b.coordinate(ctx, r)
	resp, ok := reply.Message.(*kmsg.DescribeShareGroupOffsetsResponse)
	if !ok {
		return reply
	}
	img := b.Metadata.Image()
	for i := range resp.Groups {
		g := &resp.Groups[i]
		topics := slices.DeleteFunc(b.Configs.DeadLetterTopics(img, g.GroupID), func(topic string) bool {
			return !r.Rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic)
		})
		switch {
		case len(topics) == 0 || g.ErrorCode != 0:
		case img.GroupConfigs(g.GroupID)[metadata.ConfigDeadLetterTopic] != "":
			g.UnknownTags.Set(tagged.DeadLetterTopic, []byte(topics[0]))
		default:
			g.UnknownTags.Set(tagged.ExchangeTargets, []byte(strings.Join(topics, " ")))
		}
		for j := range g.Topics {
			hideKeys(&g.Topics[j], r.Rights)
		}
	}
	return reply
}

// hideKeys removes the keys from the reports about a topic, unless the client may read its records.
func hideKeys(t *kmsg.DescribeShareGroupOffsetsResponseGroupTopic, rights *access.Rights) {
	for i := range t.Partitions {
		tags := &t.Partitions[i].UnknownTags
		value := protocol.BytesTag(tags, tagged.Report)
		if value == nil || rights.May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.Topic) {
			continue
		}
		var report keylimit.Report
		_ = json.Unmarshal(value, &report, jsonform.Lenient) // a broker has written it
		report.Keys, report.DueSince = nil, 0
		if report.Misplaced != nil {
			report.Misplaced.Client = ""
		}
		tags.Set(tagged.Report, report.JSON())
	}
}
