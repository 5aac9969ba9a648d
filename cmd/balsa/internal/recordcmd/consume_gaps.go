package recordcmd

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// gapTimeout limits one search for gaps. The next idle poll searches again.
const gapTimeout = 2 * time.Second

// skipGaps moves past offsets that will deliver no record: deleted, compacted and aborted ones.
// Otherwise a reader would wait for them, because the client reports only records.
func (p *readProgress) skipGaps(ctx context.Context, client *kgo.Client) (moved bool) {
	unread := p.unread()
	if len(unread) == 0 { // an empty list would ask for all topics
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, gapTimeout)
	defer cancel()
	admin, names := kadm.NewClient(client), slices.Collect(maps.Keys(unread))
	starts, _ := admin.ListStartOffsets(ctx, names...) // leaders that do not answer are left out
	topics, _ := admin.ListTopics(ctx, names...)
	slow := false // records are on their way, so the search can wait
	for topic, partitions := range unread {
		for partition, next := range partitions {
			if start, ok := starts.Lookup(topic, partition); ok && start.Err == nil {
				next = max(next, start.Offset)
			}
			if !slow && next >= 0 && next < p.ends[topic][partition] {
				next, slow = nextRecord(ctx, client, topics[topic], partition, next, 0)
			}
			moved = moved || next > partitions[partition]
			p.skip(topic, partition, next)
		}
	}
	return moved
}

// unread returns the next offsets of the partitions that are not read to their end.
func (p *readProgress) unread() map[string]map[int32]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	unread := map[string]map[int32]int64{}
	for topic, partitions := range p.next {
		for partition, next := range partitions {
			if end := p.ends[topic][partition]; end <= 0 || next >= end {
				continue
			}
			if unread[topic] == nil {
				unread[topic] = map[int32]int64{}
			}
			unread[topic][partition] = next
		}
	}
	return unread
}

func (p *readProgress) skip(topic string, partition int32, to int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if next, ok := p.next[topic][partition]; ok {
		p.next[topic][partition] = max(next, to)
	}
}

// nextRecord fetches once, as the client does. It returns the offset of the first record that the
// client would deliver. If it finds none, it returns the offset behind the fetched batches. The
// broker may wait for batches as long as wait.
func nextRecord(ctx context.Context, client *kgo.Client, topic kadm.TopicDetail, partition int32, offset int64, wait time.Duration) (next int64, found bool) {
	const maxBytes = 1 << 20
	detail, ok := topic.Partitions[partition]
	if !ok || detail.Leader < 0 {
		return offset, false
	}
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = partition, offset, maxBytes
	request := kmsg.NewPtrFetchRequest()
	request.MaxBytes = maxBytes
	if wait > 0 {
		request.MinBytes, request.MaxWaitMillis = 1, int32(wait.Milliseconds())
	}
	request.Topics = []kmsg.FetchRequestTopic{{Topic: topic.Topic, TopicID: topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
	options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: offset}
	if request.IsolationLevel, _ = client.OptValue(kgo.FetchIsolationLevel).(int8); request.IsolationLevel == 1 {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	response, err := request.RequestWith(ctx, client.Broker(int(detail.Leader)))
	if err != nil || len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return offset, false
	}
	fetched, next := kgo.ProcessFetchPartition(options, &response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	switch {
	case fetched.Err != nil:
		return offset, false
	case len(fetched.Records) > 0:
		return fetched.Records[0].Offset, true
	}
	return next, false
}
