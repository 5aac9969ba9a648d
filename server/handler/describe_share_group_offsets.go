package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/server/cluster"
)

// describeShareGroupOffsets adds the dead-letter topic of each group to the coordinator's answer. So
// a client that may describe the group and that topic can count the dead letters, without the right
// to see configs.
func (b *Broker) describeShareGroupOffsets(ctx context.Context, r *Request) Reply {
	reply := b.coordinate(ctx, r)
	resp, ok := reply.Message.(*kmsg.DescribeShareGroupOffsetsResponse)
	if !ok {
		return reply
	}
	configs := b.Metadata.Image().GroupConfigs
	for i := range resp.Groups {
		g := &resp.Groups[i]
		topic := configs[g.GroupID][cluster.ConfigDeadLetterTopic]
		if topic != "" && g.ErrorCode == 0 && r.Rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic) {
			g.UnknownTags.Set(protocol.TagDeadLetterTopic, []byte(topic))
		}
	}
	return reply
}
