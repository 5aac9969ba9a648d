package queue

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// State is the progress of a group in one partition. -1 means unknown.
type State struct {
	Start         int64 // share-partition start offset: every record before it is done
	Lag           int64 // number of records that are not done
	InFlight      int64 // locked by a member
	Delayed       int64 // released, or sent, with a delay that has not ended
	DeadLettering int64 // given up; their dead letters are not written yet
	// Decided are the offsets behind Start whose records are done. Only DescribeDecided asks for
	// them, and only balsa's brokers return them.
	Decided []protocol.OffsetRange
	// Filtered says that the group has a filter for the topic. Only balsa's brokers tell it.
	Filtered bool
	Paused   bool  // the group gets no records of the topic
	Err      error // why the partition's leader did not answer

	deadLetters letterRoute // of the group
}

// letterRoute says where the dead letters of a group are, as far as the broker tells it.
type letterRoute struct {
	topic  string
	behind string // see tagged.ExchangeTargets
}

// targets returns the queues behind a dead-letter exchange.
func (r letterRoute) targets() []string { return strings.Fields(r.behind) }

// Done says whether the record at an offset is done. Without Decided it knows only those before Start.
func (s *State) Done(offset int64) bool { return offset < s.Start || contains(s.Decided, offset) }

// States holds the states of a group by topic and partition.
type States map[string]map[int32]State

// describeTime is how long Describe retries while a leader does not answer. After that the result
// has that leader's error.
const describeTime = 2 * time.Second

// Describe returns the states of groups. A group that does not exist has none.
func (q *Queues) Describe(ctx context.Context, groups ...string) (map[string]States, error) {
	return q.describeAll(ctx, false, groups)
}

// DescribeDecided is Describe for one group, with State.Decided.
func (q *Queues) DescribeDecided(ctx context.Context, group string) (States, error) {
	described, err := q.describeAll(ctx, true, []string{group})
	return described[group], err
}

func (q *Queues) describeAll(ctx context.Context, decided bool, groups []string) (map[string]States, error) {
	for begun := time.Now(); ; {
		described, err := q.describe(ctx, decided, groups)
		again, timeout := err != nil && Temporary(err), q.timeout()
		if err == nil {
			again, timeout = leaderless(described), describeTime
		}
		if !again || time.Since(begun) >= timeout || !timers.Sleep(ctx, retryPause) {
			return described, err
		}
		if err != nil {
			kafkaerr.ForgetDeadCoordinator(ctx, q.client)
		}
	}
}

// leaderless says whether some partition's leader did not answer, but may do so soon.
func leaderless(groups map[string]States) bool {
	for _, states := range groups {
		for _, partitions := range states {
			for _, state := range partitions {
				if state.Err != nil && Temporary(state.Err) {
					return true
				}
			}
		}
	}
	return false
}

func (q *Queues) describe(ctx context.Context, decided bool, groups []string) (map[string]States, error) {
	described := make(map[string]States, len(groups))
	if len(groups) == 0 {
		return described, nil
	}
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	for _, group := range groups {
		g := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
		g.GroupID = group
		if decided {
			g.UnknownTags.Set(tagged.WantDecided, nil)
		}
		req.Groups = append(req.Groups, g)
	}
	resp, err := request[*kmsg.DescribeShareGroupOffsetsResponse](ctx, q.client, req)
	if err != nil {
		return nil, fmt.Errorf("describe share groups: %w", err)
	}
	for _, group := range resp.Groups {
		err := kafkaerr.FromCode(group.ErrorCode, group.ErrorMessage)
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, fmt.Errorf("describe share group %s: %w", group.GroupID, err)
		}
		described[group.GroupID] = states(group.Topics)
		described[group.GroupID].setDeadLetters(letterRoute{
			string(protocol.BytesTag(&group.UnknownTags, tagged.DeadLetterTopic)),
			string(protocol.BytesTag(&group.UnknownTags, tagged.ExchangeTargets)),
		})
	}
	return described, nil
}

func states(topics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) States {
	result := States{}
	for _, topic := range topics {
		result[topic.Topic] = map[int32]State{}
		for _, p := range topic.Partitions {
			state := State{Start: p.StartOffset, Lag: p.Lag, InFlight: -1, Delayed: -1, DeadLettering: -1}
			state.Filtered = protocol.HasTag(&topic.UnknownTags, tagged.Filtered)
			state.Paused = protocol.HasTag(&topic.UnknownTags, tagged.Paused)
			if state.Err = kafkaerr.FromCode(p.ErrorCode, p.ErrorMessage); state.Err != nil {
				state.Start, state.Lag = -1, -1
			}
			state.counts(&p.UnknownTags)
			state.Decided = protocol.RangesTag(&p.UnknownTags, tagged.Decided)
			result[topic.Topic][p.Partition] = state
		}
	}
	return result
}

// setDeadLetters notes the group's route in each state.
func (s States) setDeadLetters(route letterRoute) {
	for _, partitions := range s {
		for partition, state := range partitions {
			state.deadLetters = route
			partitions[partition] = state
		}
	}
}

func (s States) deadLetters() letterRoute {
	for _, partitions := range s {
		for _, state := range partitions {
			return state.deadLetters
		}
	}
	return letterRoute{}
}

// filtered says whether the group has a filter for a topic.
func (s States) filtered(topic string) bool {
	for _, state := range s[topic] {
		return state.Filtered
	}
	return false
}

// counts reads the counts that only balsa's brokers send, in tagged fields.
func (s *State) counts(tags *kmsg.Tags) {
	for tag, count := range map[uint32]*int64{
		tagged.InFlight: &s.InFlight, tagged.Delayed: &s.Delayed, tagged.DeadLettering: &s.DeadLettering,
	} {
		if n, ok := protocol.CountTag(tags, tag); ok {
			*count = n
		}
	}
}
