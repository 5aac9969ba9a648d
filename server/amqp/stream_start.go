package amqp

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// The arguments of a stream's consumer. The first two are also headers of its messages.
const (
	streamOffset    = "x-stream-offset"
	streamPartition = "x-stream-partition" // RabbitMQ does not have it
	streamFilter    = "x-stream-filter"
	matchUnfiltered = "x-stream-match-unfiltered"
	// filterValue is the header that streamFilter looks at.
	filterValue = "x-stream-filter-value"
)

// selection says which messages a consumer of a stream wants.
type selection struct {
	// It begins at one of these. Without any, it begins with the next message.
	offset int64     // -1: none
	time   time.Time // zero: none
	last   bool

	partition  int32    // -1: all
	values     []string // of filterValue; nil: any message
	unfiltered bool     // a message without filterValue passes too
}

// refuseStream refuses a method that streams do not have, in RabbitMQ's words.
func (s *Server) refuseStream(name routing.Name, method string) *amqp.Error {
	if !s.isStream(name) {
		return nil
	}
	return amqp.Errorf(amqp.NotImplemented, "%s not supported by stream queues %s", method, name.AsQueue())
}

func (s *Server) isStream(name routing.Name) bool {
	return s.state().Kind(name.Topic()) == routing.StreamTopic
}

// prepare checks that a new consumer suits its queue. In a stream it also finds the first offsets, so
// that the consumer misses no message that follows consume-ok.
func (c *consumer) prepare(arguments amqp.Table) *amqp.Error {
	conn, s := c.channel.conn, c.channel.server
	t := s.Machine.Image().Topic(c.queue.Topic())
	_, hasOffset := arguments.Get(streamOffset)
	switch isStream := s.isStream(c.queue); {
	case t == nil:
		return routing.NoQueue(c.queue)
	case !isStream && hasOffset:
		kind := "classic"
		if s.state().Queue(t.Name).Quorum() {
			kind = "quorum"
		}
		return failed("invalid arg '%s' for %s of queue type rabbit_%s_queue", streamOffset, c.queue.AsQueue(), kind)
	case !isStream:
		return conn.checkGroup(c.queue)
	case c.noAck:
		return amqp.Errorf(amqp.NotImplemented,
			"automatic acknowledgement not supported by stream %s", c.queue.AsQueue())
	case c.credit.limit == 0:
		return failed("consumer prefetch count is not set for stream %s", c.queue.AsQueue())
	}
	wanted, name, fault := parseSelection(arguments, len(t.Partitions), time.Now())
	if fault != "" {
		return failed("invalid arg '%s' for %s: %s", name, c.queue.AsQueue(), fault)
	}
	c.stream = &streamReader{consumer: c, topic: t, selection: wanted}
	c.stream.changed.L = &conn.mu
	var err error
	timers.FollowLeader(conn.alive, queue.DefaultPatience, func() bool {
		c.stream.starts, err = c.stream.findStarts(conn.alive)
		return err != nil && queue.Temporary(err) && s.Machine.Image().TopicByID(t.ID) != nil
	})
	if s.Machine.Image().TopicByID(t.ID) == nil {
		return routing.NoQueue(c.queue)
	}
	return queueError(c.queue, err)
}

// parseSelection reads the arguments of basic.consume. If one is wrong, it returns its name and the fault.
func parseSelection(arguments amqp.Table, partitions int, now time.Time) (s selection, name, fault string) {
	s.offset, s.partition = -1, -1
	if value, given := arguments.Get(streamPartition); given {
		n, ok := amqp.Int(value)
		if !ok || n < 0 || n >= int64(partitions) {
			return s, streamPartition, "want the number of one of its partitions, which begin with 0"
		}
		s.partition = int32(n)
	}
	if value, given := arguments.Get(streamOffset); given && !s.readOffset(value, now) {
		return s, streamOffset, "want first, last, next, an offset, a timestamp, or an age such as 1h"
	}
	if s.offset > 0 && s.partition < 0 && partitions > 1 {
		return s, streamOffset, "each of its partitions has offsets of its own: choose one with " + streamPartition
	}
	s.unfiltered, _ = amqp.Lookup[bool](arguments, matchUnfiltered)
	if value, given := arguments.Get(streamFilter); given {
		list, isList := value.([]any)
		if !isList {
			list = []any{value}
		}
		for _, element := range list {
			text, ok := element.(string)
			if s.values = append(s.values, text); !ok {
				return s, streamFilter, "want a string, or an array of strings"
			}
		}
	}
	if len(s.values) > maxFilterValues {
		return s, streamFilter, "want at most 256 values"
	}
	return s, "", ""
}

const maxFilterValues = 256

func (s *selection) readOffset(value any, now time.Time) (ok bool) {
	text, _ := value.(string)
	age, isAge := routing.ParseAge(text)
	seconds, isTime := value.(amqp.Timestamp)
	number, isNumber := amqp.Int(value)
	switch {
	case text == "next":
	case text == "last":
		s.last = true
	case isAge:
		s.time = now.Add(-age)
	case isTime:
		s.time = time.Unix(int64(min(seconds, math.MaxInt64/1000)), 0)
	case text == "first", isNumber:
		s.offset = max(number, 0)
	default:
		return false
	}
	return true
}

// wants says whether a record at or after the start is for the consumer.
func (s *selection) wants(r *kgo.Record) bool {
	if r.Offset < s.offset || s.values == nil {
		return r.Offset >= s.offset
	}
	for _, h := range r.Headers {
		if h.Key == filterValue {
			return slices.Contains(s.values, string(h.Value))
		}
	}
	return s.unfiltered
}

const (
	latestOffset, earliestOffset = -1, -2 // the timestamps that ask for the ends of a partition

	readCommitted = 1
)

// findStarts returns the first offset to fetch from each partition that the consumer reads. The ends come
// first, so a message that arrives meanwhile is not missed.
func (r *streamReader) findStarts(ctx context.Context) (map[int32]int64, error) {
	starts, err := r.listOffsets(ctx, latestOffset, r.partition)
	var timed map[int32]int64
	if err == nil && !r.time.IsZero() {
		timed, err = r.listOffsets(ctx, max(r.time.UnixMilli(), 0), r.partition)
	}
	for partition, end := range starts {
		switch at, found := timed[partition]; {
		case found && at >= 0:
			starts[partition] = at
		case r.last:
			starts[partition] = max(end-1, 0)
		case r.offset >= 0:
			starts[partition] = min(r.offset, end)
		}
	}
	return starts, err
}

// listOffsets asks one partition, or with -1 all that the stream had at first.
func (r *streamReader) listOffsets(ctx context.Context, timestamp int64, only int32) (map[int32]int64, error) {
	asked := kmsg.ListOffsetsRequestTopic{Topic: r.topic.Name}
	for partition := range max(int32(len(r.topic.Partitions)), only+1) {
		if only < 0 || only == partition {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = partition, timestamp
			asked.Partitions = append(asked.Partitions, p)
		}
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel, req.Topics = -1, readCommitted, []kmsg.ListOffsetsRequestTopic{asked}
	resp, err := r.consumer.channel.conn.client.Send(ctx, req)
	if err != nil {
		return nil, err
	}
	offsets := map[int32]int64{}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			offsets[p.Partition], err = p.Offset, cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	if err == nil && len(offsets) != len(asked.Partitions) {
		err = kerr.LeaderNotAvailable
	}
	return offsets, err
}
