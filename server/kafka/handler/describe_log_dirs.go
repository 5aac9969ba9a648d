package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// describeLogDirs answers DescribeLogDirs: the sizes of this broker's replicas, and the size and
// free space of their disk.
func (b *Broker) describeLogDirs(_ context.Context, _ *Request, req *kmsg.DescribeLogDirsRequest) kmsg.Response {
	resp := newResponse[*kmsg.DescribeLogDirsResponse](req)
	dir := kmsg.NewDescribeLogDirsResponseDir()
	dir.Dir = b.LogDir
	dir.TotalBytes, dir.UsableBytes = -1, -1
	if b.DiskUsage != nil {
		if total, usable, err := b.DiskUsage(); err == nil {
			dir.TotalBytes, dir.UsableBytes = total, usable
		}
	}
	dir.Topics = []kmsg.DescribeLogDirsResponseDirTopic{}
	img := b.Metadata.Image()
	dir.IsCordoned = img.Cordoned(b.Node)
	if req.Topics == nil {
		for _, t := range img.SortedTopics() {
			dir.Topics = b.appendSizes(dir.Topics, t, everyPartition(t))
		}
	}
	for _, rt := range req.Topics {
		if t, err := topicNamed(img, rt.Topic); err == nil {
			dir.Topics = b.appendSizes(dir.Topics, t, rt.Partitions)
		}
	}
	if b.ArchiveOnly != nil && protocol.HasTag(&req.UnknownTags, tagged.TotalSize) {
		b.addTotalSizes(img, dir.Topics)
	}
	resp.Dirs = []kmsg.DescribeLogDirsResponseDir{dir}
	if b.Health != nil && protocol.HasTag(&req.UnknownTags, tagged.WantHealth) {
		if err := protocol.SetHealthTag(&resp.UnknownTags, b.Health()); err != nil {
			resp.ErrorCode = kerr.UnknownServerError.Code
		}
	}
	if b.Owners != nil && protocol.HasTag(&req.UnknownTags, tagged.WantOwnerProblems) {
		protocol.SetScheduleProblemsTag(&resp.UnknownTags, b.Owners.ScheduleProblems())
		if err := protocol.SetOwnerProblemsTag(&resp.UnknownTags, b.Owners.Problems()); err != nil {
			resp.ErrorCode = kerr.UnknownServerError.Code
		}
	}
	return resp
}

// addTotalSizes adds tagged.TotalSize to the partitions of topics, which are in img.
func (b *Broker) addTotalSizes(img *metadata.Image, topics []kmsg.DescribeLogDirsResponseDirTopic) {
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if bytes, ok := b.ArchiveOnly(img.Topic(t.Topic).ID, p.Partition); ok {
				protocol.SetCountTag(&p.UnknownTags, tagged.TotalSize, p.Size+bytes)
			}
		}
	}
}

// appendSizes adds the partitions of t that have a replica on this broker.
func (b *Broker) appendSizes(
	topics []kmsg.DescribeLogDirsResponseDirTopic, t *metadata.Topic, partitions []int32,
) []kmsg.DescribeLogDirsResponseDirTopic {
	st := kmsg.NewDescribeLogDirsResponseDirTopic()
	st.Topic = t.Name
	for _, p := range partitions {
		if p < 0 || int(p) >= len(t.Partitions) || !slices.Contains(t.Partitions[p].Replicas, b.Node) {
			continue
		}
		size, ok := b.Partitions.Size(t.ID, p)
		if !ok {
			continue
		}
		sp := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		sp.Partition, sp.Size = p, size
		st.Partitions = append(st.Partitions, sp)
	}
	if len(st.Partitions) == 0 {
		return topics
	}
	return append(topics, st)
}
