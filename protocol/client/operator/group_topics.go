package operator

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// topicsOfGroup returns at least the topics that a described group reads or has read. It names the topics
// of the group's offsets, which the client may describe. If a member reads another, it lists all topics:
// a request that names that one could be refused, and that would be a line in the audit log.
func (c *Cluster) topicsOfGroup(ctx context.Context, g *Group) ([]Topic, error) {
	var topics []Topic
	named, err := c.topicsWithOffsets(ctx, g)
	if err == nil && len(named) > 0 {
		var resp *kmsg.MetadataResponse
		if resp, err = kafkaerr.ConfirmedMetadata(ctx, c.Client, &kmsg.MetadataRequest{Topics: named}); err == nil {
			topics = topicsOf(resp)
		}
	}
	lacks := func(name string) bool {
		return !slices.ContainsFunc(topics, func(t Topic) bool { return t.Name == name })
	}
	readsAnother := func(m Member) bool {
		return slices.ContainsFunc(m.subscribes, lacks) ||
			slices.ContainsFunc(m.Reads, func(p Partition) bool { return lacks(p.Topic) })
	}
	if err != nil || g.Type != ShareGroup && slices.ContainsFunc(g.Members, readsAnother) {
		return c.Topics(ctx)
	}
	return topics, nil
}

// topicsWithOffsets returns the topics in which a group has offsets, each by its name or else its id.
func (c *Cluster) topicsWithOffsets(ctx context.Context, g *Group) (named []kmsg.MetadataRequestTopic, _ error) {
	add := func(name string, id [16]byte) {
		if name == "" {
			named = append(named, kmsg.MetadataRequestTopic{TopicID: id})
		} else {
			named = append(named, kmsg.MetadataRequestTopic{Topic: &name})
		}
	}
	if g.Type == ShareGroup {
		req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: g.Name}}
		resp, err := req.RequestWith(ctx, c.Client)
		for _, answer := range orEmpty(resp).Groups {
			err = cmp.Or(err, kerr.ErrorForCode(answer.ErrorCode))
			for _, t := range answer.Topics {
				add(t.Topic, t.TopicID)
			}
		}
		return named, err
	}
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Groups = []kmsg.OffsetFetchRequestGroup{kmsg.NewOffsetFetchRequestGroup()}
	req.Groups[0].Group = g.Name
	resp, err := req.RequestWith(ctx, c.Client)
	for _, answer := range orEmpty(resp).Groups {
		err = cmp.Or(err, kerr.ErrorForCode(answer.ErrorCode))
		for _, t := range answer.Topics {
			add(t.Topic, t.TopicID)
		}
	}
	return named, err
}
