package console

import (
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/client/operator"
	"balsa/protocol/rules/queueing"
)

// topicHead is the head of the pages of a topic.
type topicHead struct {
	Topic      string
	Tab        string
	About      topicSummary
	Partitions int
}

// topicHead returns the head for a page of the topic in the path, the topic itself, and the extents
// of its partitions.
func (v *visit) topicHead(tab string) (topicHead, operator.Topic, operator.Extents, error) {
	ctx := v.r.Context()
	t, err := v.ops.Topic(ctx, v.r.PathValue("topic"))
	if err != nil {
		return topicHead{}, t, nil, err
	}
	extents, err := v.ops.Extents(ctx, operator.Committed, t)
	if err != nil {
		return topicHead{}, t, nil, err
	}
	about := topicSummary{t.Name, v.ops.Summaries(ctx, extents, t)[0]}
	return topicHead{Topic: t.Name, Tab: tab, About: about, Partitions: len(t.Partitions)}, t, extents, nil
}

// messagesHead returns the head for a page that has read and counted messages. They are worth
// showing even if the rest of the head is unknown.
func (v *visit) messagesHead(page *messagesPage) *topicHead {
	about := operator.Summary{Size: operator.Size{Bytes: queueing.UnknownLag, LocalBytes: queueing.UnknownLag}}
	if t, err := v.ops.Topic(v.r.Context(), page.Topic); err == nil {
		about = v.ops.Summaries(v.r.Context(), nil, t)[0]
	}
	about.SetMessages(page.Stored)
	return &topicHead{page.Topic, page.Tab(), topicSummary{page.Topic, about}, page.Partitions}
}

// partitionsPage shows the partitions of a topic.
type partitionsPage struct {
	topicHead

	Rows  []partition
	Pages *pages
	// LocalStarts has the first offset on the disk of each row; negative: unknown. It is nil unless some
	// messages are only in the archive.
	LocalStarts []int64
}

// partition is a partition with its replicas.
type partition struct {
	Number        int32
	Leader        int32
	Replicas, ISR []int32
	Start, End    int64 // negative: unknown
}

// Messages returns how many offsets are in use; negative: unknown.
func (p partition) Messages() int64 {
	if p.End < 0 {
		return -1
	}
	return p.End - p.Start
}

func partitionOf(topic string, p *kmsg.MetadataResponseTopicPartition, extents operator.Extents) partition {
	e, known := extents[operator.Partition{Topic: topic, Number: p.Partition}]
	if !known {
		e = operator.Extent{Start: queueing.UnknownLag, End: queueing.UnknownLag}
	}
	return partition{p.Partition, p.Leader, p.Replicas, p.ISR, e.Start, e.End}
}

func (v *visit) partitions() error {
	head, t, extents, err := v.topicHead("partitions")
	if err != nil {
		return err
	}
	page := &partitionsPage{topicHead: head}
	rows, pages := pageOf(t.Partitions, v.r.URL)
	page.Pages = pages
	for i := range rows {
		page.Rows = append(page.Rows, partitionOf(t.Name, &rows[i], extents))
	}
	if archived := v.ops.Archived(v.r.Context(), t); len(archived) > 0 {
		for _, row := range page.Rows {
			start := row.Start
			if e, ok := archived[operator.Partition{Topic: t.Name, Number: row.Number}]; ok {
				start = e.End
			}
			page.LocalStarts = append(page.LocalStarts, start)
		}
	}
	v.show(http.StatusOK, "partitions", "topics", t.Name, page)
	return nil
}
