package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// deadLetterDeliveries is the delivery limit of a dead-letter topic's group. It is the highest
// possible, because a dead letter must never be given up, however often it is received.
const deadLetterDeliveries = "32767"

// subscribeDeadLetters creates the group of a dead-letter topic. The topic is a queue itself, and
// the group has its name. A delivery limit that somebody has chosen stays.
func (q *Queues) subscribeDeadLetters(ctx context.Context, topic string, validateOnly bool) error {
	have, err := q.groupValues(ctx, topic)
	if unlessDenied(err) != nil {
		return err
	}
	configs := map[string]string{}
	if !have.isSetUp() {
		_, configs = queueing.ImpliedConfigs(topic)
		configs[ConfigOffsetReset] = fromStart
	}
	if !have.isSet(ConfigMaxDeliveries) && !have.isSet(ConfigDeadLetters) {
		configs[ConfigMaxDeliveries] = deadLetterDeliveries
	}
	if err := q.setGroupConfigs(ctx, topic, configs, validateOnly); err != nil || validateOnly {
		return err
	}
	return q.Subscribe(ctx, topic, topic)
}

// fromStart is the ConfigOffsetReset of a queue's groups.
const fromStart = "earliest"

// isSetUp says whether a group has got its configs from the creation of a queue, by any front end.
func (v configValues) isSetUp() bool { return v.isSet(ConfigOffsetReset) }

// Subscribe makes a group read a topic. When it returns, the group has a start offset in every
// partition, so it gets all messages that are sent from then on. For a group that is new to the
// topic, balsa's coordinator does that in one request. Otherwise Subscribe joins the group as a member,
// because every coordinator sets the start offsets before it assigns partitions.
func (q *Queues) Subscribe(ctx context.Context, group, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, q.timeout())
	defer cancel()
	t, err := q.topic(ctx, topic)
	if err != nil {
		return err
	}
	if len(t.partitions) == 0 {
		return &NotFoundError{topic}
	}
	s := subscription{queues: q, group: group, topic: topic, id: newID()}
	defer s.leave(ctx)
	for pause := time.Millisecond; ; pause = min(2*pause, retryPause) { // it usually takes two commits
		done, err := s.attempt(ctx, t)
		if !done && err == nil && pause == retryPause {
			_, err = q.topic(ctx, topic) // it may have been deleted meanwhile
		}
		if done || err != nil && !Temporary(err) {
			return err
		}
		if !timers.Sleep(ctx, pause) {
			return fmt.Errorf("subscribe group %s to %s: its coordinator assigns no partitions: %w", group, topic, cmp.Or(err, ctx.Err()))
		}
	}
}

// attempt sends a heartbeat and says whether the group has all its start offsets.
func (s *subscription) attempt(ctx context.Context, t topic) (done bool, err error) {
	assigned, err := s.heartbeat(ctx, s.epoch)
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.FencedMemberEpoch) {
		s.epoch = 0 // join again: a new coordinator may not know this member
		return false, nil
	}
	if err != nil {
		if Temporary(err) {
			s.forgetCoordinator(ctx)
		}
		return false, fmt.Errorf("subscribe group %s to %s: %w", s.group, s.topic, err)
	}
	if s.complete || assigned[t.id] == len(t.partitions) {
		return true, nil
	}
	// Some partitions may be assigned to other members. Then the offsets tell.
	all, err := s.hasOffsets(ctx, len(t.partitions))
	return all, unlessDenied(err) // the group exists by now, and a later assignment may still tell
}

// subscription is the member that Subscribe joins the group with.
type subscription struct {
	queues           *Queues
	group, topic, id string
	epoch            int32
	complete         bool // the coordinator has confirmed tagged.SubscribeOnly
}

// leaveEpoch is the member epoch with which a member leaves.
const leaveEpoch = -1

// heartbeat returns how many partitions of each topic are assigned to the member.
func (s *subscription) heartbeat(ctx context.Context, epoch int32) (map[[16]byte]int, error) {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch = s.group, s.id, epoch
	if epoch != leaveEpoch {
		req.SubscribedTopicNames = []string{s.topic} // in every heartbeat: otherwise the response has no assignment
	}
	if epoch == 0 {
		req.UnknownTags.Set(tagged.SubscribeOnly, nil)
	}
	resp, err := request[*kmsg.ShareGroupHeartbeatResponse](ctx, s.queues.client, req)
	if err != nil {
		return nil, err
	}
	if err := kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	s.epoch, s.complete = resp.MemberEpoch, protocol.HasTag(&resp.UnknownTags, tagged.SubscribeOnly)
	assigned := map[[16]byte]int{}
	if resp.Assignment != nil {
		for _, topic := range resp.Assignment.TopicPartitions {
			assigned[topic.TopicID] = len(topic.Partitions)
		}
	}
	return assigned, nil
}

// forgetCoordinator makes the client look for the coordinator, which may have moved. franz-go remembers
// the coordinator of heartbeats whatever happens, unless the member leaves.
func (s *subscription) forgetCoordinator(ctx context.Context) {
	_, _ = s.heartbeat(ctx, leaveEpoch)
	s.epoch = 0
}

// leave leaves the group, also after the context has ended. If that fails, the coordinator removes
// the member after its session timeout.
func (s *subscription) leave(ctx context.Context) {
	if s.epoch <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	_, _ = s.heartbeat(ctx, leaveEpoch)
}

// hasOffsets says whether the group has a start offset in all partitions of the topic.
func (s *subscription) hasOffsets(ctx context.Context, partitions int) (bool, error) {
	groups, err := s.queues.Describe(ctx, s.group)
	if err != nil {
		return false, err
	}
	known := 0
	for _, state := range groups[s.group][s.topic] {
		if state.Start >= 0 {
			known++
		}
	}
	return known == partitions, nil
}
