package queue

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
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
// Nothing is deleted while one of the groups has members (NON_EMPTY_GROUP), or if the client lacks a
// right. After a *PartialError the queues are gone, and only empty groups are left.
func (q *Queues) Delete(ctx context.Context, queue string, letters bool) (Deleted, error) {
	groups, err := q.groupsToDelete(ctx, queue)
	if err != nil {
		return Deleted{}, err
	}
	plan, err := q.planDeletion(ctx, queue, letters, groups)
	if err != nil {
		return Deleted{}, err
	}
	var own []string
	for _, name := range plan.Queues {
		own = append(own, groups.only(name)...)
	}
	if err := q.needIdle(ctx, own); err != nil {
		return Deleted{}, err
	}
	err = q.deleteQueues(ctx, groups, plan.Queues...)
	if _, partial := errors.AsType[*PartialError](err); err != nil && !partial {
		return Deleted{}, err
	}
	return plan, err
}

// planDeletion decides which dead-letter topics go with a queue.
func (q *Queues) planDeletion(ctx context.Context, queue string, letters bool, groups shareGroups) (Deleted, error) {
	foreign, err := q.foreignDeadLetters(ctx, groups.of(queue))
	if err != nil {
		return Deleted{}, err
	}
	topics, err := q.ownDeadLetters(ctx, queue, groups, foreign)
	if _, shared := errors.AsType[*SharedLettersError](err); err != nil && (letters || !shared) {
		return Deleted{}, err
	}
	plan := Deleted{Queues: []string{queue}, Kept: foreign}
	for _, topic := range topics {
		err := q.needRight(ctx, kmsg.ACLOperationDelete, topic)
		var partitions []Stored
		if err == nil && !letters {
			partitions, err = q.Stored(ctx, topic)
		}
		_, isGone := errors.AsType[*NotFoundError](err)
		switch {
		case isGone:
		case err != nil && letters:
			return Deleted{}, err
		case err != nil, messages(partitions) > 0: // without a leader it may have some
			plan.Kept = append(plan.Kept, topic)
		case letters, topic == queue+DeadLetterSuffix && q.needIdle(ctx, groups.only(topic)) == nil:
			plan.Queues = append(plan.Queues, topic)
		}
	}
	if len(plan.Queues) > 1 { // the brokers would delete the others
		return plan, q.needRight(ctx, kmsg.ACLOperationDelete, queue)
	}
	return plan, nil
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

// Drop deletes a queue with its messages, also while others receive from it: they get a
// *NotFoundError. Groups that read nothing else are deleted too, except groups with members. Dead
// letters stay.
func (q *Queues) Drop(ctx context.Context, queue string) error {
	groups, err := q.groupsToDelete(ctx, queue)
	if err != nil {
		return err
	}
	return q.deleteQueues(ctx, groups, queue)
}

// groupsToDelete returns all share groups, but without the subscriptions of the queue that is to be
// deleted. So the queue's group counts as one that reads nothing else.
func (q *Queues) groupsToDelete(ctx context.Context, queue string) (shareGroups, error) {
	if _, err := q.queue(ctx, queue); err != nil {
		return nil, err
	}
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

// deleteQueues deletes topics with the configs of their groups in one request, and then the groups.
// A group that went first would lose its progress, and get the finished messages again.
func (q *Queues) deleteQueues(ctx context.Context, groups shareGroups, queues ...string) error {
	named := map[string]queueing.DeletedGroups{}
	for _, queue := range queues {
		g := queueing.DeletedGroups{Own: groups.only(queue)}
		others, err := q.topicConfigsOf(ctx, queue, groups.of(queue))
		if err != nil {
			return err
		}
		for _, other := range others {
			if !slices.Contains(g.Own, other.name) {
				g.Others = append(g.Others, other.name)
			}
		}
		named[queue] = g
	}
	if err := q.deleteTopics(ctx, named); err != nil {
		return err
	}
	for _, queue := range queues {
		if err := q.deleteGroups(ctx, queue, named[queue].Own); err != nil {
			return &PartialError{err}
		}
	}
	return nil
}

// deleteGroups deletes the groups that exist and have no members.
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
			err := kafkaerr.FromCode(answer.ErrorCode, nil)
			if err != nil && !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.NonEmptyGroup) {
				return fmt.Errorf("delete group %s of queue %s: %w", answer.Group, queue, err)
			}
		}
		return nil
	})
}

func (q *Queues) deleteTopics(ctx context.Context, queues map[string]queueing.DeletedGroups) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis, req.TopicNames = int32(q.timeout().Milliseconds()), slices.Sorted(maps.Keys(queues))
	for _, name := range req.TopicNames {
		t := kmsg.NewDeleteTopicsRequestTopic()
		t.Topic = &name
		groups, _ := json.Marshal(queues[name], jsonform.Stable) // strings cannot fail
		t.UnknownTags.Set(tagged.Groups, groups)
		req.Topics = append(req.Topics, t)
	}
	names := strings.Join(req.TopicNames, " and ")
	resp, err := request[*kmsg.DeleteTopicsResponse](ctx, q.client, req)
	for i := 0; err == nil && i < len(resp.Topics); i++ {
		err = kafkaerr.FromCode(resp.Topics[i].ErrorCode, resp.Topics[i].ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("delete queue %s: %w", names, err)
	}
	return nil
}
