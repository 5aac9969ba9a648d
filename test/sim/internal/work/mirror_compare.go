package work

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// compare compares the batches of both clusters, and the records that c has read as the final reader.
// With complete, the mirror must have all that the source has.
func (m *mirrorWork) compare(c, source *Client, complete bool) error {
	m.copied = make([]int64, m.Partitions)
	for partition := range int32(m.Partitions) {
		copied := check.Copy{Topic: m.Topic, Partition: partition, Complete: complete}
		copied.Compacted = m.Has(plan.Compaction)
		err := c.Await(fmt.Sprintf("read the batches of %s/%d", m.Topic, partition), func(ctx context.Context) error {
			state, err := m.state(ctx, c, partition)
			var ofSource, ofTarget error
			copied.End = state.End
			copied.Source, ofSource = m.readLog(ctx, source, partition)
			copied.Target, ofTarget = m.readLog(ctx, c, partition)
			if state.Phase == mirroring.Copying && copied.Target.Start < copied.Source.Start {
				err = fmt.Errorf("it starts at %d, the source at %d", copied.Target.Start, copied.Source.Start)
			}
			return errors.Join(err, ofSource, ofTarget)
		})
		if err != nil {
			return err
		}
		m.copied[partition] = copied.End
		m.mu.Lock()
		copied.Check(m.History.Events(func(e *history.Event) bool {
			return e.Op == history.Final && e.Client == c.Name && e.Partition == partition
		}), &m.report)
		m.mu.Unlock()
		for _, label := range copied.Reached() {
			c.note(history.Event{Op: history.Reached, Topic: m.Topic, Label: label, Offset: -1})
		}
	}
	return nil
}

// checkRestoredEnds checks that each partition has the records that were read in time. It returns
// whether no part of a promotion was restored.
func (m *mirrorWork) checkRestoredEnds(c *Client, loss check.Loss) (copying bool, err error) {
	err = c.Await("find the end of "+m.Topic, func(ctx context.Context) error {
		ends, err := c.Admin().ListEndOffsets(ctx, m.Topic)
		if err = errors.Join(err, ends.Error()); err != nil {
			return err
		}
		topic := OperatorOf(c.Kafka()).Mirrors(ctx, m.Topic)[m.Topic]
		if topic == nil {
			return errors.New("the topic never was a mirror")
		}
		copying = topic.ReadOnly()
		for partition := range int32(m.Partitions) {
			state, err := m.state(ctx, c, partition)
			if err != nil {
				return err
			}
			copying = copying && state.Phase <= mirroring.Copying
			if end, read := ends[m.Topic][partition].Offset, m.readBefore(partition, loss.Safe); end < read {
				m.violate(check.Lost, "partition %d ends at %d, but was read up to %d", partition, end, read)
			}
		}
		return nil
	})
	return copying, err
}

// state asks for the state of a partition of the mirror.
func (m *mirrorWork) state(ctx context.Context, c *Client, partition int32) (state mirroring.State, err error) {
	leader, _, err := m.leader(ctx, c, partition)
	if err != nil {
		return state, err
	}
	req, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: m.Topic}}
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	req.UnknownTags.Set(tagged.MirrorState, nil)
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return state, err
	}
	answer := &resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
		return state, err
	}
	err = wire.Decode(protocol.BytesTag(&answer.UnknownTags, tagged.MirrorState), &state)
	return state, err
}

// leader returns the leader of a partition, and the id of its topic.
func (m *mirrorWork) leader(ctx context.Context, c *Client, partition int32) (kmsg.Requestor, [16]byte, error) {
	t, err := OperatorOf(c.Kafka()).Topic(ctx, m.Topic)
	if err != nil || !t.Has(partition) {
		return nil, t.ID, errors.Join(err, kerr.UnknownTopicOrPartition)
	}
	return c.Kafka().Broker(int(t.Partitions[partition].Leader)), t.ID, nil
}

// readLog fetches all batches of a partition, also aborted ones and markers.
func (m *mirrorWork) readLog(ctx context.Context, c *Client, partition int32) (l check.Log, err error) {
	leader, id, err := m.leader(ctx, c, partition)
	starts, failed := c.Admin().ListStartOffsets(ctx, m.Topic)
	if err := errors.Join(err, failed, starts.Error()); err != nil {
		return l, err
	}
	l.Start = starts[m.Topic][partition].Offset
	for l.End = l.Start; ; {
		req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, l.End, 1<<20
		req.MaxWaitMillis, req.MinBytes = 200, 1
		req.Topics = []kmsg.FetchRequestTopic{{Topic: m.Topic, TopicID: id}}
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		resp, err := req.RequestWith(ctx, leader)
		if err != nil || len(resp.Topics) == 0 {
			return l, errors.Join(err, kerr.UnknownTopicOrPartition)
		}
		answer := &resp.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(answer.ErrorCode); err != nil || l.End >= answer.HighWatermark {
			return l, err
		}
		for rest := answer.RecordBatches; ; {
			h, err := batch.ParseHeader(rest)
			if err != nil || int(h.Length) > len(rest) {
				break // an answer may end within a batch
			}
			l.Batches, l.End, rest = append(l.Batches, rest[:h.Length]), int64(h.NextOffset()), rest[h.Length:]
		}
	}
}
