package queue

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
)

// letterHeaders begins the names of the headers of a dead letter.
const letterHeaders = "__dlq."

// DeadLetter is a message that a group has given up. A missing number is -1.
type DeadLetter struct {
	Record     *kgo.Record // in the dead-letter topic
	Queue      string      // that a redrive sends the message to: Topic, a queue that reads Topic, or none
	Topic      string      // where the message was: its topic, partition and offset
	Partition  int64
	Offset     int64
	Group      string
	Deliveries int64
	Reason     string    // such as: rejected, delivery count limit reached, expired
	LastError  string    // the last one that a worker has reported; see Failure
	At         time.Time // when it was given up
	Truncated  bool      // key and value were too large for the dead-letter topic, so they are gone

	redirected bool // the broker has named Queue
}

// ParseDeadLetter reads the headers that a broker has written at the beginning of a record of a
// dead-letter topic. Later headers of the same names come from the message's sender, and do not
// count. A record that only poses as a dead letter has no topic and no queue.
func ParseDeadLetter(record *kgo.Record) DeadLetter {
	headers := map[string]string{}
	for _, header := range record.Headers {
		if _, again := headers[header.Key]; !again && strings.HasPrefix(header.Key, letterHeaders) {
			headers[header.Key] = string(header.Value)
		}
		if header.Key == queueing.TimeHeader || header.Key == queueing.UnverifiedHeader {
			break
		}
	}
	l := DeadLetter{
		Record: record, Topic: headers[queueing.TopicHeader], Group: headers[queueing.GroupHeader],
		Partition:  letterNumber(headers[queueing.PartitionHeader]),
		Offset:     letterNumber(headers[queueing.OffsetHeader]),
		Deliveries: letterNumber(headers[queueing.DeliveriesHeader]), Reason: headers[queueing.ReasonHeader],
		At:        record.Timestamp,
		LastError: headers[queueing.WorkerErrorHeader],
	}
	if l.Queue, l.redirected = headers[queueing.QueueHeader]; !l.redirected {
		l.Queue = l.Topic
	}
	if ms := letterNumber(headers[queueing.TimeHeader]); ms >= 0 {
		l.At = time.UnixMilli(ms)
	}
	l.Truncated = slices.ContainsFunc(record.Headers, func(h kgo.RecordHeader) bool {
		return h.Key == queueing.TruncatedHeader
	})
	return l
}

func letterNumber(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// Message returns the original message, as Redrive sends it again: without the headers of the dead
// letter, and without the delay, which has passed. A priority that a queue would refuse is left out too.
func (l *DeadLetter) Message() *kgo.Record { return l.message(false) }

// message is Message. ranks says that the queue has numeric priorities.
func (l *DeadLetter) message(ranks bool) *kgo.Record {
	record := &kgo.Record{Topic: l.Queue, Key: l.Record.Key, Value: l.Record.Value}
	checker := queueing.HeaderChecker{Ranks: ranks}
	for _, header := range l.Record.Headers {
		if checker.Add([]byte(header.Key), header.Value) != nil {
			continue
		}
		if header.Key == queueing.KeylessHeader {
			record.Key = nil
		}
		if !strings.HasPrefix(header.Key, letterHeaders) && header.Key != deliverAtHeader && header.Key != delayHeader {
			record.Headers = append(record.Headers, header)
		}
	}
	if _, routed := headerOf(l.Record.Headers, queueing.ExchangeHeader); routed {
		routing.Revive(record)
	}
	return record
}

// LetterFilter chooses among dead letters. The zero value chooses all.
type LetterFilter struct {
	Reason    string         // is part of the reason
	Key       *regexp.Regexp // matches the key; nil: any
	Group     string         // gave the message up; empty: any
	LastError string         // is part of the worker's last error
	At        *Place         // of the dead letter in its topic; nil: any
}

// matches says whether the filter accepts a dead letter of a queue. Several queues can share a
// dead-letter topic. If queue is a dead-letter topic itself, it has those of all queues.
func (f *LetterFilter) matches(queue string, l *DeadLetter) bool {
	return (cmp.Or(l.Queue, l.Topic) == queue || l.Record.Topic == queue) && strings.Contains(l.Reason, f.Reason) &&
		(f.Group == "" || l.Group == f.Group) && (f.Key == nil || f.Key.Match(l.Record.Key)) &&
		(f.At == nil || *f.At == l.place()) && strings.Contains(l.LastError, f.LastError)
}

// MaxLetters is how many dead letters of a topic DeadLetters looks at.
const MaxLetters = 100_000

// Letters are the dead letters of a queue.
type Letters struct {
	Letters []DeadLetter // by topic, the oldest first
	Topics  []string     // that were read
	Partial []string     // topics with more dead letters than MaxLetters
}

// DeadLetters returns the dead letters of a queue that a filter accepts. The error is a
// *NoDeadLettersError if the queue has no dead-letter topic.
func (q *Queues) DeadLetters(ctx context.Context, queue string, filter LetterFilter) (Letters, error) {
	topics, _, err := q.letterTopics(ctx, queue)
	if err != nil {
		return Letters{}, err
	}
	found, homes := Letters{Topics: topics}, letterHomes{queues: q}
	for _, topic := range topics {
		records, err := q.Peek(ctx, topic, topic, MaxLetters)
		if err != nil {
			return found, err
		}
		if len(records) == MaxLetters {
			found.Partial = append(found.Partial, topic)
		}
		for _, record := range records {
			letter, err := homes.parse(ctx, record)
			if err != nil {
				return found, err
			}
			if filter.matches(queue, &letter) {
				found.Letters = append(found.Letters, letter)
			}
		}
	}
	return found, nil
}

// letterTopics returns the dead-letter topics of a queue.
func (q *Queues) letterTopics(ctx context.Context, queue string) (_ []string, topo topology, err error) {
	if _, err := q.topic(ctx, queue); err != nil {
		return nil, topo, err
	}
	if topo, err = q.topology(ctx, queue); err != nil {
		return nil, topo, err
	}
	if own := topo.letterTopics(topo.groups.of(queue)...); len(own) > 0 {
		return own, topo, nil
	}
	all := topo.letterTopics(slices.Collect(maps.Keys(topo.groups))...)
	if slices.Contains(all, queue) || q.beginsWithLetter(ctx, queue) {
		return []string{queue}, topo, nil // it is a dead-letter topic itself
	}
	if err := q.groupsVisible(ctx, topo.groups.of(queue)); err != nil {
		return nil, topo, err
	}
	return nil, topo, &NoDeadLettersError{queue}
}

// beginsWithLetter says whether the oldest message of a queue has failed in another, which may no
// longer send its dead letters here. An expired one does not count: delay queues pass messages on so.
func (q *Queues) beginsWithLetter(ctx context.Context, queue string) bool {
	records, _ := q.Peek(ctx, queue, queue, 1)
	if len(records) == 0 {
		return false
	}
	l := ParseDeadLetter(records[0])
	return l.Topic != "" && l.Reason != queueing.ExpiredReason
}

// groupsVisible returns an error if the client may not see the configs of one of these groups, which
// name their dead-letter topics.
func (q *Queues) groupsVisible(ctx context.Context, groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	resources, err := q.describeConfigs(ctx, kmsg.ConfigResourceTypeGroupConfig, groups, []string{ConfigDeadLetters})
	if err != nil {
		return err
	}
	for _, r := range resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return fmt.Errorf("read the configs of group %s: %w", r.ResourceName, err)
		}
	}
	return nil
}
