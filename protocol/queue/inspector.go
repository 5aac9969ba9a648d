package queue

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// Search chooses among the messages that are not done for a group. The zero value chooses all.
type Search struct {
	Group string       // empty: the one with the queue's name
	State MessageState // empty: any
	// Key is the whole key of a message. ID is its ID as text, its MessageId of SQS, or its
	// DeduplicationID. A dead letter also has the ids of its message. If both fields are set, a
	// message needs one of them.
	Key, ID string
	// OnlyDeduplicationID says that ID is one, also if it looks like another kind of id.
	OnlyDeduplicationID bool
	// HasKey says whether a record has Key in another encoding, such as Avro. It may be nil.
	HasKey func(*kgo.Record) (bool, error)
	// OnDenied is called for each subscribed topic that Find or FindIDs skips because the client may
	// not read it. It may be nil.
	OnDenied func(topic string)
}

// ErrNoStates means that a Search has a State, and that a broker does not tell states.
var ErrNoStates = errors.New("a broker does not tell the states of messages, as with Apache Kafka")

// Inspector applies a Search to records that the caller reads from one topic. It asks the leaders
// for the states of many records at once, so it works best in the order of the offsets. It is not
// safe for concurrent use. Most programs need only Find.
type Inspector struct {
	queues *Queues
	topic  topic
	search Search

	place     *ID       // search.ID, if it names a place in the topic
	origin    *ID       // search.ID, if it names one in another topic
	messageID *[16]byte // search.ID, if it is a UUID

	answers map[int32]statesFrom // the last one of each partition
	decided States               // for leaders that tell no states; nil until one is met
}

// statesFrom is the answer to a query for the offsets from one on.
type statesFrom struct {
	queueing.States

	from int64
}

// Inspect returns an Inspector for a queue, or for a topic that the group of s subscribes to. The
// error may be a *NotFoundError.
func (q *Queues) Inspect(ctx context.Context, topic string, s Search) (*Inspector, error) {
	t, err := q.topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	s.Group = cmp.Or(s.Group, topic)
	in := &Inspector{queues: q, topic: t, search: s, answers: map[int32]statesFrom{}}
	if s.OnlyDeduplicationID {
		return in, nil
	}
	if id, err := ParseID(s.ID); err == nil && id.Queue == topic {
		in.place = &id
	} else if err == nil {
		in.origin = &id
	}
	if id, ok := queueing.ParseMessageID(s.ID); ok {
		in.messageID = &id
	}
	return in, nil
}

// Skip returns the offset at which a reader of a partition should go on. No message between from
// and that offset matches. It may lie beyond the end of the log.
func (in *Inspector) Skip(ctx context.Context, partition int32, from int64) (int64, error) {
	if in.place != nil {
		if partition != in.place.Partition || from > in.place.Offset {
			return math.MaxInt64, nil
		}
		return in.place.Offset, nil
	}
	run, next, err := in.runFrom(ctx, partition, from)
	if run != nil {
		next = run.First
	}
	return max(from, next), err
}

// Match returns the status of a record. ok is false if the search does not choose the record.
func (in *Inspector) Match(ctx context.Context, r *kgo.Record) (s Status, ok bool, err error) {
	if named, err := in.isNamed(r); !named {
		return Status{}, false, err
	}
	run, _, err := in.runFrom(ctx, r.Partition, r.Offset)
	if run == nil || run.First > r.Offset {
		return Status{}, false, err
	}
	return statusOf(r, run), true, nil
}

// isNamed says whether a record has the key or the id of the search, or the search has neither.
func (in *Inspector) isNamed(r *kgo.Record) (bool, error) {
	switch s := &in.search; {
	case s.Key == "" && s.ID == "", s.Key != "" && string(r.Key) == s.Key, s.ID != "" && in.hasID(r):
		return true, nil
	case s.Key != "" && s.HasKey != nil:
		return s.HasKey(r)
	}
	return false, nil
}

func (in *Inspector) hasID(r *kgo.Record) bool {
	if in.place != nil {
		return in.place.Place == Place{r.Partition, r.Offset}
	}
	if id := in.origin; id != nil && len(r.Headers) > 0 {
		if l := ParseDeadLetter(r); l.Topic == id.Queue && l.Partition == int64(id.Partition) && l.Offset == id.Offset {
			return true
		}
	}
	if in.messageID != nil {
		split := func(h kgo.RecordHeader) (string, []byte) { return h.Key, h.Value }
		o, isLetter := queueing.OriginIn(r.Headers, split)
		if !isLetter {
			o = queueing.Origin{Topic: in.topic.id, Partition: r.Partition, Offset: r.Offset}
		}
		// SQS names the topic of a subscription by NameID.
		if queueing.MessageID(o.Topic, o.Partition, o.Offset) == *in.messageID || r.Topic != in.search.Group &&
			queueing.MessageID(queueing.NameID(r.Topic), r.Partition, r.Offset) == *in.messageID {
			return true
		}
	}
	return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
		return h.Key == deduplicationHeader && string(h.Value) == in.search.ID
	})
}

// runFrom returns the first wanted run that ends at an offset or later. It is nil if there is none
// before next.
func (in *Inspector) runFrom(
	ctx context.Context, partition int32, from int64,
) (_ *queueing.StateRun, next int64, _ error) {
	a := in.answers[partition]
	if from < a.from || from >= a.Next {
		states, err := in.ask(ctx, partition, from)
		if err != nil {
			return nil, from, fmt.Errorf("read the states of messages in %s/%d: %w", in.topic.name, partition, err)
		}
		a = statesFrom{states, from}
		in.answers[partition] = a
	}
	i, _ := slices.BinarySearchFunc(a.Runs, from, func(r queueing.StateRun, at int64) int {
		return cmp.Compare(r.Last, at)
	})
	if i == len(a.Runs) {
		return nil, a.Next, nil
	}
	return &a.Runs[i], a.Next, nil
}

func (in *Inspector) ask(ctx context.Context, partition int32, from int64) (states queueing.States, _ error) {
	query, err := json.Marshal(queueing.StateQuery{
		Group: in.search.Group, From: from, Only: queueing.State(in.search.State),
	}, jsonform.Stable)
	if err != nil {
		return states, err
	}
	var asked, told kmsg.Tags
	asked.Set(tagged.WantStates, query)
	if err := in.queues.followLeader(ctx, &in.topic, func(ctx context.Context) (err error) {
		told, err = in.queues.askLeader(ctx, in.topic, partition, asked)
		return err
	}); err != nil {
		return states, err
	}
	if !protocol.HasTag(&told, tagged.States) {
		return in.withoutStates(ctx, partition, from)
	}
	err = json.Unmarshal(protocol.BytesTag(&told, tagged.States), &states, jsonform.Lenient)
	return states, err
}

// withoutStates is ask for a leader that tells only which records are done.
func (in *Inspector) withoutStates(ctx context.Context, partition int32, from int64) (s queueing.States, err error) {
	if in.search.State != "" {
		return s, ErrNoStates
	}
	if in.decided == nil {
		if in.decided, err = in.queues.DescribeDecided(ctx, in.search.Group); err != nil {
			return s, err
		}
	}
	state := in.decided[in.topic.name][partition]
	from, s.Next = max(from, state.Start), math.MaxInt64
	for _, done := range state.Decided {
		if from < done.First {
			s.Runs = append(s.Runs, queueing.StateRun{First: from, Last: done.First - 1, State: queueing.UnknownState})
		}
		from = max(from, done.Last+1)
	}
	s.Runs = append(s.Runs, queueing.StateRun{First: from, Last: s.Next - 1, State: queueing.UnknownState})
	return s, nil
}
