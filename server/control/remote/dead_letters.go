package remote

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/partition"
)

const (
	// deadLetterTimeout bounds one attempt to write dead letters.
	deadLetterTimeout = 5 * time.Second
	// maxBatchBytes bounds a batch of dead letters. A topic that refuses this size gets smaller
	// batches. A single dead letter may be larger.
	maxBatchBytes = 256 << 10
	// maxKeptHeader is the largest header that a truncated dead letter keeps. balsa's own headers
	// are smaller.
	maxKeptHeader = 256
)

// DeadLetters writes dead letters to their topics (partition.DeadLetters).
type DeadLetters struct {
	Config

	// These are only for dead-letter exchanges.
	Recent   func(context.Context) error // leadership.Contact.Recent
	Allows   func(routing.Link) bool     // ownership.Registry.Allows
	Resolver *metadata.Resolver

	drops throttle.LogLines[struct{}]
}

var _ partition.DeadLetters = (*DeadLetters)(nil)

// WriteDeadLetters implements partition.DeadLetters. If the topic does not exist, it creates the
// topic as a queue. Otherwise records that cannot be processed would block their queue for good.
func (l *DeadLetters) WriteDeadLetters(
	ctx context.Context, topic string, from metadata.TopicPartition, records []batch.Record,
) (written int, err error) {
	if topic == routing.ToExchange {
		if err := l.writeToExchange(ctx, from, records); err != nil {
			return 0, err
		}
		return len(records), nil
	}
	t, err := l.topic(ctx, topic)
	if err != nil {
		return 0, err
	}
	parts := l.place(t, from, records)
	if len(parts) == 1 {
		return l.write(ctx, parts[0])
	}
	if err := l.insist(ctx, from, parts); err != nil {
		return 0, err
	}
	return len(records), nil
}

// placedLetters are the dead letters for one partition.
type placedLetters struct {
	topic   string
	to      metadata.TopicPartition
	records []batch.Record
}

// place divides dead letters among the partitions of a topic. A queue gets them like any message.
// Otherwise their source partition decides, as in Kafka.
func (l *DeadLetters) place(t *metadata.Topic, from metadata.TopicPartition, records []batch.Record) []placedLetters {
	placement, byPartition := l.Image().Placement(t.Name), map[int32][]batch.Record{}
	isQueue := strings.Contains(t.Configs["cleanup.policy"], "ack")
	for _, r := range records {
		partition, fixed := placement.Of(r.Key, nil, nil) // dead letters are never duplicates
		if !fixed || !isQueue {
			partition = from.Partition % int32(len(t.Partitions))
		}
		byPartition[partition] = append(byPartition[partition], r)
	}
	var parts []placedLetters
	for _, p := range slices.Sorted(maps.Keys(byPartition)) {
		parts = append(parts, placedLetters{t.Name, metadata.TopicPartition{Topic: t.ID, Partition: p}, byPartition[p]})
	}
	return parts
}

// insist repeats each write while this node leads the source and the topic exists. If it gave up, the
// earlier partitions would get the same dead letters at each attempt. After a minute it does give up if
// the metadata has changed, because an operator may have chosen another route.
func (l *DeadLetters) insist(ctx context.Context, from metadata.TopicPartition, parts []placedLetters) error {
	began, version := time.Now(), l.Image().Version
	for len(parts) > 0 {
		next := &parts[0]
		written, err := l.write(ctx, *next)
		if err == nil {
			parts = parts[1:]
			continue
		}
		leads := l.Leader(from.Topic, from.Partition).Leader == l.Peers.Node()
		image := l.Image()
		outdated := image.TopicByID(next.to.Topic) == nil || image.Version != version && time.Since(began) > time.Minute
		if outdated || !leads || !timers.Sleep(ctx, time.Second) {
			return err
		}
		l.Logger.Warn("cannot write dead letters, trying again", "dead-letter topic", next.topic, "err", err)
		next.records = next.records[written:]
	}
	return nil
}

// write makes one attempt to write dead letters.
func (l *DeadLetters) write(ctx context.Context, part placedLetters) (written int, err error) {
	ctx, cancel := context.WithTimeout(ctx, deadLetterTimeout)
	defer cancel()
	topic, to, records := part.topic, part.to, part.records
	most, keyed, cut := len(records), false, false // after a refusal, the next attempt changes one of them
	for written < len(records) {
		letters := records[written:]
		letters = letters[:min(firstBatch(letters), most)]
		if cut {
			letters = []batch.Record{truncated(letters[0])}
		}
		if keyed {
			letters = withKeys(letters)
		}
		switch err := l.send(ctx, to, letters); {
		case err == nil:
			written += len(letters)
			most, keyed, cut = len(records), false, false
		case errors.Is(err, kerr.InvalidRecord) && !keyed:
			keyed = true
		case errors.Is(err, kerr.MessageTooLarge) && len(letters) > 1:
			most = len(letters) / 2
		case errors.Is(err, kerr.MessageTooLarge) && !cut:
			l.Logger.Warn("dead letter written without its record, which is too large for the topic", "topic", topic)
			cut = true
		default:
			return written, fmt.Errorf("write dead letters to %s-%d: %w", topic, to.Partition, err)
		}
	}
	return written, nil
}

// topic returns the dead-letter topic, and creates it if it does not exist.
func (l *DeadLetters) topic(ctx context.Context, name string) (*metadata.Topic, error) {
	if t := l.Image().Topic(name); t != nil {
		return t, nil
	}
	ctx, cancel := context.WithTimeout(ctx, deadLetterTimeout)
	defer cancel()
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
	if _, err := l.Control(ctx, req); err != nil {
		return nil, fmt.Errorf("create dead-letter topic %q: %w", name, err)
	}
	t := l.Image().Topic(name)
	if t == nil {
		return nil, fmt.Errorf("dead-letter topic %q: %w", name, kerr.UnknownTopicOrPartition)
	}
	l.Logger.Info("dead-letter topic created", "topic", name)
	return t, nil
}

// send writes one batch. It calls serveDeadLetters on the partition's leader, and follows that
// leader until ctx ends.
func (l *DeadLetters) send(ctx context.Context, to metadata.TopicPartition, records []batch.Record) error {
	b, err := batch.BuildRecords(records, batch.BuildOptions{Codec: codecFor(records)})
	if err != nil {
		return err
	}
	timers.FollowLeader(ctx, deadLetterTimeout, func() bool {
		leader := l.Leader(to.Topic, to.Partition).Leader
		if leader == raft.NoNode {
			err = kerr.NotLeaderForPartition
			return true
		}
		outcome, failed := peer.Call(ctx, l.Peers, leader, deadLettersService, deadLetterRequest{to, b})
		if failed = peer.Complete(outcome, 1, failed); failed != nil {
			err = fmt.Errorf("%w: %w", kerr.NotLeaderForPartition, failed)
			return true
		}
		err = outcome[0]
		return errors.Is(err, kerr.NotLeaderForPartition)
	})
	return err
}

// serveDeadLetters appends a copy of the batch, because appending changes it.
func (r receiver) serveDeadLetters(ctx context.Context, _ raft.NodeID, req deadLetterRequest) (peer.Errors, error) {
	p, err := r.partitions.Get(req.to.Topic, req.to.Partition)
	if err != nil {
		return peer.Errors{err}, nil
	}
	appended, err := p.ProduceDeadLetters(slices.Clone(req.batch))
	if err == nil {
		_, err = appended.Wait(ctx)
	}
	return peer.Errors{err}, nil
}

const deadLettersService peer.Service[deadLetterRequest, peer.Errors] = peer.DeadLetters

// deadLetterRequest asks the leader of a partition to append a batch of dead letters.
type deadLetterRequest struct {
	to    metadata.TopicPartition
	batch []byte
}

// Fields implements wire.Message.
func (r *deadLetterRequest) Fields(f *wire.Fields) {
	f.Version(1)
	wire.ID(f, &r.to.Topic)
	wire.Int(f, &r.to.Partition)
	f.Rest(&r.batch)
}

// firstBatch returns how many of the records go into the next batch.
func firstBatch(records []batch.Record) int {
	bytes := 0
	for i := range records {
		if bytes += records[i].Size(); bytes > maxBatchBytes && i > 0 {
			return i
		}
	}
	return len(records)
}

// codecFor compresses a single large dead letter. Its record may have arrived compressed, and would
// otherwise be too large for clients.
func codecFor(records []batch.Record) batch.Codec {
	if records[0].Size() > maxBatchBytes {
		return batch.CodecZstd
	}
	return batch.CodecNone
}

// truncated returns a dead letter without its key, its value and its large headers.
func truncated(r batch.Record) batch.Record {
	headers := []batch.RecordHeader{{Key: []byte(queueing.TruncatedHeader), Value: []byte("true")}}
	for _, h := range r.Headers {
		if len(h.Key) > len(queueing.TruncatedHeader) || len(h.Value) > maxKeptHeader {
			continue
		}
		headers = append(headers, h)
	}
	return batch.Record{Timestamp: r.Timestamp, Headers: headers}
}

// withKeys returns a copy in which each record has a key, because a compacted topic refuses the
// others.
func withKeys(records []batch.Record) []batch.Record {
	keyed := slices.Clone(records)
	for i := range keyed {
		if r := &keyed[i]; r.Key == nil {
			r.Key = []byte(rand.Text())
			r.Headers = slices.Concat([]batch.RecordHeader{
				{Key: []byte(queueing.KeylessHeader), Value: []byte("true")},
			}, r.Headers)
		}
	}
	return keyed
}
