package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/keylimit"
	"balsa/internal/rules/kafkaerr"
)

// Deleted is the result of Delete.
type Deleted struct {
	Queues []string // that are gone: the queue, and dead-letter topics
	Kept   []string // dead-letter topics that still have dead letters, or may belong to somebody else
}

// Delete deletes a queue with its messages and schedules, and the groups that read nothing else. With
// letters it also deletes its dead letters; without, their topic is deleted only if it is empty. It
// stays in any case if the brokers enforce ACLs and the user who named it may not both read and
// delete it.
//
// Nothing is deleted while one of the groups has members (NON_EMPTY_GROUP). After any other error,
// Deleted lists the queues that were deleted before it.
func (q *Queues) Delete(ctx context.Context, queue string, letters bool) (Deleted, error) {
	var done Deleted
	if _, err := q.queue(ctx, queue); err != nil {
		return done, err
	}
	groups, err := q.groupsToDelete(ctx, queue)
	if err != nil {
		return done, err
	}
	foreign, err := q.foreignDeadLetters(ctx, groups.of(queue))
	if err != nil {
		return done, err
	}
	topics, err := q.ownDeadLetters(ctx, queue, groups, foreign)
	if err != nil && letters {
		return done, err
	}
	queues := []string{queue}
	if letters {
		queues = append(queues, topics...)
	}
	if err := q.idle(ctx, queues, groups); err != nil {
		return done, err
	}
	// The groups go before the topic. If a member has joined one meanwhile, that fails, and the
	// messages stay.
	for _, name := range queues {
		if err := q.deleteQueue(ctx, name, groups); err != nil {
			return done, err
		}
		done.Queues = append(done.Queues, name)
	}
	done.Kept = foreign
	if letters {
		return done, nil
	}
	err = q.deleteEmpty(ctx, queue, topics, groups, &done)
	return done, err
}

// deleteEmpty deletes the dead-letter topic that was created with the queue, if it is empty and has
// no readers.
func (q *Queues) deleteEmpty(ctx context.Context, queue string, topics []string, groups shareGroups, done *Deleted) error {
	for _, topic := range topics {
		partitions, err := q.Stored(ctx, topic)
		_, isGone := errors.AsType[*NotFoundError](err)
		switch {
		case isGone: // it was deleted before
		case err != nil && !Temporary(err):
			return err
		case err != nil, messages(partitions) > 0: // without a leader it may have some
			done.Kept = append(done.Kept, topic)
		case topic == queue+DeadLetterSuffix && q.idle(ctx, []string{topic}, groups) == nil:
			if err := q.deleteQueue(ctx, topic, groups); err != nil {
				return err
			}
			done.Queues = append(done.Queues, topic)
		}
	}
	return nil
}

// SharedLettersError means that the dead letters of a queue cannot be deleted with it, because
// another group has its dead letters in the same topic.
type SharedLettersError struct{ Topic, Group string }

func (e *SharedLettersError) Error() string {
	return fmt.Sprintf("nothing deleted: the dead letters of group %s are in %s too", e.Group, e.Topic)
}

// ownDeadLetters returns the dead-letter topics of a queue, except the foreign ones. The error is a
// *SharedLettersError if a group that is not deleted with the queue uses one of them.
func (q *Queues) ownDeadLetters(ctx context.Context, queue string, groups shareGroups, foreign []string) ([]string, error) {
	topics, err := q.allDeadLetterTopics(ctx, groups)
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(distinct(topics, groups.of(queue)), func(topic string) bool { return slices.Contains(foreign, topic) })
	own := groups.only(queue)
	for _, group := range slices.Sorted(maps.Keys(topics)) {
		if slices.Contains(found, topics[group]) && !slices.Contains(own, group) {
			return nil, &SharedLettersError{topics[group], group}
		}
	}
	return found, nil
}

// idle fails if a group that would be deleted with these queues has members. This check comes
// first, because brokers delete groups one by one. After a failure, some groups would be gone
// already, and with them the list of their finished messages.
func (q *Queues) idle(ctx context.Context, queues []string, groups shareGroups) error {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	for _, queue := range queues {
		req.GroupIDs = append(req.GroupIDs, groups.only(queue)...)
	}
	if len(req.GroupIDs) == 0 { // an empty list would ask for all groups
		return nil
	}
	var resp *kmsg.ShareGroupDescribeResponse
	err := q.askCoordinators(ctx, req.GroupIDs, func() (err error) {
		resp, err = request[*kmsg.ShareGroupDescribeResponse](ctx, q.client, req)
		return err
	})
	if err != nil {
		return fmt.Errorf("describe the groups: %w", err)
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ShareGroupDescribeResponseGroup) int {
		return slices.Index(req.GroupIDs, a.GroupID) - slices.Index(req.GroupIDs, b.GroupID)
	})
	for _, group := range resp.Groups {
		err := kafkaerr.FromCode(group.ErrorCode, group.ErrorMessage)
		if len(group.Members) > 0 {
			err = kerr.NonEmptyGroup
		}
		if err != nil {
			return fmt.Errorf("nothing deleted: group %s: %w", group.GroupID, err)
		}
	}
	return nil
}

// Drop deletes a queue with its messages, also while others receive from it: they get a
// *NotFoundError. Groups that read nothing else are deleted too, except groups with members. Dead
// letters stay.
func (q *Queues) Drop(ctx context.Context, queue string) error {
	if _, err := q.queue(ctx, queue); err != nil {
		return err
	}
	groups, err := q.groupsToDelete(ctx, queue)
	if err != nil {
		return err
	}
	// The topic goes first. Otherwise a member that receives would subscribe the group again.
	if err := q.deleteTopic(ctx, queue); err != nil {
		return err
	}
	if err := q.deleteGroups(ctx, queue, groups.only(queue)); err != nil && !errors.Is(err, kerr.NonEmptyGroup) {
		return err
	}
	if err := q.forgetFilters(ctx, queue, groups.of(queue)); err != nil {
		return err
	}
	return q.forgetConfigs(ctx, groups.only(queue))
}

// groupsToDelete returns all share groups, but without the subscriptions of the queue that is to be
// deleted. So the queue's group counts as one that reads nothing else.
func (q *Queues) groupsToDelete(ctx context.Context, queue string) (shareGroups, error) {
	groups, err := q.shareGroups(ctx)
	if err != nil {
		return nil, err
	}
	subscriptions, err := q.Subscriptions(ctx, queue)
	for _, s := range subscriptions {
		delete(groups[queue], s.Topic)
	}
	return groups, err
}

func (q *Queues) deleteQueue(ctx context.Context, queue string, groups shareGroups) error {
	own := groups.only(queue)
	steps := []func() error{
		func() error { return q.deleteGroups(ctx, queue, own) },
		func() error { return q.deleteTopic(ctx, queue) },
	}
	for _, group := range own {
		// The deletion of a group waits for the leaders of its partitions, as long as the topic exists.
		if leaderless(map[string]States{group: {queue: groups[group][queue]}}) {
			slices.Reverse(steps)
			break
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	if err := q.forgetFilters(ctx, queue, groups.of(queue)); err != nil {
		return err
	}
	return q.forgetConfigs(ctx, own)
}

// deleteGroups deletes the groups that exist. A retry finds some of them gone.
func (q *Queues) deleteGroups(ctx context.Context, queue string, groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	return q.askCoordinators(ctx, groups, func() error {
		resp, err := request[*kmsg.DeleteGroupsResponse](ctx, q.client, &kmsg.DeleteGroupsRequest{Groups: groups})
		if err != nil {
			return fmt.Errorf("delete the groups of queue %s: %w", queue, err)
		}
		for _, answer := range resp.Groups {
			if err := kafkaerr.FromCode(answer.ErrorCode, nil); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
				return fmt.Errorf("delete group %s of queue %s: %w", answer.Group, queue, err)
			}
		}
		return nil
	})
}

func (q *Queues) deleteTopic(ctx context.Context, queue string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = int32(q.timeout().Milliseconds())
	req.TopicNames = []string{queue}
	t := kmsg.NewDeleteTopicsRequestTopic()
	t.Topic = &queue
	req.Topics = append(req.Topics, t)
	resp, err := request[*kmsg.DeleteTopicsResponse](ctx, q.client, req)
	if err == nil && len(resp.Topics) == 1 {
		err = kafkaerr.FromCode(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("delete queue %s: %w", queue, err)
	}
	return nil
}

// forgetConfigs removes the configs of deleted groups, which outlive them. A new queue of the same
// name must not inherit them.
func (q *Queues) forgetConfigs(ctx context.Context, groups []string) error {
	// Brokers list these configs only if they are set. A broker refuses to remove an unknown one.
	optional, err := q.someGroupConfigs(ctx, groups, func(name string) (string, bool) {
		prefixes := []string{
			ConfigFilter, keylimit.ConfigFair, keylimit.ConfigInFlight, keylimit.ConfigRate, keylimit.ConfigPaused,
		}
		return name, slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
	if err != nil {
		return err
	}
	for _, group := range groups {
		forgotten := map[string]string{
			ConfigOffsetReset: "", ConfigVisibility: "", ConfigMaxDeliveries: "", ConfigMaxInFlight: "", ConfigOrdering: "", ConfigDeadLetters: "",
		}
		for name := range optional[group] {
			forgotten[name] = ""
		}
		if err := q.setGroupConfigs(ctx, group, forgotten, false); err != nil {
			return err
		}
	}
	return nil
}
