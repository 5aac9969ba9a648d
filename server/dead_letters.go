package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/deadletter"
	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/partition"
	"balsa/server/peer"
)

const (
	// deadLetterTimeout bounds one attempt to write dead letters.
	deadLetterTimeout = 5 * time.Second
	// deadLetterBytes is the size from which on dead letters are split into several batches.
	// Batches are smaller if the topic's max.message.bytes requires it. A single dead letter may be
	// larger.
	deadLetterBytes = 256 << 10
	// maxKeptHeader is the largest header that a truncated dead letter keeps. balsa's own headers
	// are smaller.
	maxKeptHeader = 256
)

// deadLetters writes dead letters to their topics (partition.DeadLetters).
type deadLetters struct {
	peers      *peer.Peers
	partitions *partition.Manager
	image      func() *cluster.Image
	leader     func(topic cluster.TopicID, partition int32) raft.Leadership
	create     func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	logger     *slog.Logger
}

var _ partition.DeadLetters = (*deadLetters)(nil)

// WriteDeadLetters implements partition.DeadLetters. If the topic does not exist, it creates the
// topic as a queue. Otherwise records that cannot be processed would block their queue for good.
func (l *deadLetters) WriteDeadLetters(
	ctx context.Context, topic string, from cluster.TopicPartition, records []batch.Record,
) (written int, err error) {
	ctx, cancel := context.WithTimeout(ctx, deadLetterTimeout)
	defer cancel()
	t, err := l.topic(ctx, topic)
	if err != nil {
		return 0, err
	}
	to := cluster.TopicPartition{Topic: t.ID, Partition: from.Partition % int32(len(t.Partitions))}
	for written < len(records) {
		left := records[written:]
		n := firstBatch(left)
		err := l.writeKeyed(ctx, to, left[:n])
		for ; errors.Is(err, kerr.MessageTooLarge) && n > 1; err = l.writeKeyed(ctx, to, left[:n]) {
			n /= 2
		}
		if errors.Is(err, kerr.MessageTooLarge) {
			l.logger.Warn("dead letter written without its record, which is too large for the topic", "topic", topic)
			err = l.writeKeyed(ctx, to, []batch.Record{truncated(left[0])})
		}
		if err != nil {
			return written, fmt.Errorf("write dead letters to %s-%d: %w", topic, to.Partition, err)
		}
		written += n
	}
	return written, nil
}

// firstBatch returns how many of the records go into the next batch.
func firstBatch(records []batch.Record) int {
	bytes := 0
	for i := range records {
		if bytes += records[i].Size(); bytes > deadLetterBytes && i > 0 {
			return i
		}
	}
	return len(records)
}

// codecFor compresses a single large dead letter. Its record may have arrived compressed, and would
// otherwise be too large for clients.
func codecFor(records []batch.Record) batch.Codec {
	if records[0].Size() > deadLetterBytes {
		return batch.CodecZstd
	}
	return batch.CodecNone
}

func truncated(r batch.Record) batch.Record {
	headers := []batch.RecordHeader{{Key: []byte(deadletter.TruncatedHeader), Value: []byte("true")}}
	for _, h := range r.Headers {
		if len(h.Key) > len(deadletter.TruncatedHeader) || len(h.Value) > maxKeptHeader {
			continue
		}
		headers = append(headers, h)
	}
	return batch.Record{Timestamp: r.Timestamp, Headers: headers}
}

// topic returns the dead-letter topic, and creates it if it does not exist.
func (l *deadLetters) topic(ctx context.Context, name string) (*cluster.Topic, error) {
	if t := l.image().TopicsByName[name]; t != nil {
		return t, nil
	}
	policy := "ack"
	config := kmsg.NewCreateTopicsRequestTopicConfig()
	config.Name, config.Value = "cleanup.policy", &policy
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, -1
	topic.Configs = append(topic.Configs, config)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = req.MaxVersion()
	req.Topics = append(req.Topics, topic)
	req.TimeoutMillis = int32(deadLetterTimeout.Milliseconds())
	if _, err := l.create(ctx, req); err != nil {
		return nil, fmt.Errorf("create dead-letter topic %q: %w", name, err)
	}
	t := l.image().TopicsByName[name]
	if t == nil {
		return nil, fmt.Errorf("dead-letter topic %q: %w", name, kerr.UnknownTopicOrPartition)
	}
	l.logger.Info("dead-letter topic created", "topic", name)
	return t, nil
}

// writeKeyed is write. If the topic refuses records without a key, because it is compacted, each of
// them gets a key of its own.
func (l *deadLetters) writeKeyed(ctx context.Context, to cluster.TopicPartition, records []batch.Record) error {
	err := l.write(ctx, to, records)
	if !errors.Is(err, kerr.InvalidRecord) {
		return err
	}
	keyed := slices.Clone(records)
	for i := range keyed {
		if r := &keyed[i]; r.Key == nil {
			r.Key = []byte(rand.Text())
			r.Headers = slices.Concat([]batch.RecordHeader{{Key: []byte(deadletter.KeylessHeader), Value: []byte("true")}}, r.Headers)
		}
	}
	return l.write(ctx, to, keyed)
}

// write writes one batch, and follows the partition's leader until ctx ends.
func (l *deadLetters) write(ctx context.Context, to cluster.TopicPartition, records []batch.Record) error {
	b, err := batch.BuildRecords(records, batch.BuildOptions{Codec: codecFor(records)})
	if err != nil {
		return err
	}
	for {
		err := l.attempt(ctx, to, b)
		if !errors.Is(err, kerr.NotLeaderForPartition) || !timers.Sleep(ctx, sharePause) {
			return err
		}
	}
}

func (l *deadLetters) attempt(ctx context.Context, to cluster.TopicPartition, b batch.Batch) error {
	leader := l.leader(to.Topic, to.Partition).Leader
	if leader == raft.NoNode {
		return kerr.NotLeaderForPartition
	}
	outcome, err := peer.Call(ctx, l.peers, leader, deadLettersService, deadLetterBatch{to, b})
	if err = peer.Complete(outcome, 1, err); err != nil {
		return fmt.Errorf("%w: %w", kerr.NotLeaderForPartition, err)
	}
	return outcome[0]
}

const deadLettersService peer.Service[deadLetterBatch, peer.Errors] = peer.DeadLetters

// deadLetterBatch asks the leader of a partition to append a batch of dead letters.
type deadLetterBatch struct {
	to    cluster.TopicPartition
	batch []byte
}

// Fields implements peer.Message.
func (b *deadLetterBatch) Fields(f *peer.Fields) {
	f.Version(1)
	peer.ID(f, &b.to.Topic)
	peer.Int(f, &b.to.Partition)
	f.Rest(&b.batch)
}

// serve appends a copy of the batch, because appending changes it.
func (l *deadLetters) serve(ctx context.Context, _ raft.NodeID, b deadLetterBatch) (peer.Errors, error) {
	return peer.Errors{l.append(ctx, b.to, slices.Clone(b.batch))}, nil
}

func (l *deadLetters) append(ctx context.Context, to cluster.TopicPartition, b batch.Batch) error {
	p, err := l.partitions.Get(to.Topic, to.Partition)
	if err != nil {
		return err
	}
	a, err := p.ProduceDeadLetters(b)
	if err != nil {
		return err
	}
	_, err = a.Wait(ctx)
	return err
}
