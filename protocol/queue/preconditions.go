package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// An operation of several requests makes these checks before its first change. Otherwise a later
// request could be refused when it is too late to go back.

// allows says whether the authorized operations in a response include one. It is true if the broker
// does not tell them.
func allows(authorized int32, op kmsg.ACLOperation) bool {
	return authorized&(1<<op) != 0 || authorized&(1<<kmsg.ACLOperationDescribe) == 0
}

// needRight fails unless the topics exist and the client may run an operation on them.
func (q *Queues) needRight(ctx context.Context, op kmsg.ACLOperation, names ...string) error {
	found, refused, err := q.lookUp(ctx, names, true)
	if err = cmp.Or(err, refused); err != nil {
		return err
	}
	for _, name := range names {
		switch t, exists := found[name]; {
		case !exists:
			return &NotFoundError{name}
		case !allows(t.authorized, op):
			return fmt.Errorf("this needs %s on topic %s: %w", op, name, kerr.TopicAuthorizationFailed)
		}
	}
	return nil
}

// needIdle fails with NON_EMPTY_GROUP if one of the groups has members.
func (q *Queues) needIdle(ctx context.Context, groups []string) error {
	if len(groups) == 0 { // an empty list would ask for all groups
		return nil
	}
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = groups
	var resp *kmsg.ShareGroupDescribeResponse
	err := q.askCoordinators(ctx, groups, func() (err error) {
		resp, err = request[*kmsg.ShareGroupDescribeResponse](ctx, q.client, req)
		return err
	})
	if err != nil {
		return fmt.Errorf("describe the groups: %w", err)
	}
	slices.SortFunc(resp.Groups, func(a, b kmsg.ShareGroupDescribeResponseGroup) int {
		return slices.Index(groups, a.GroupID) - slices.Index(groups, b.GroupID)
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

// mayWork fails if the client may not join one of the groups. To find out, it leaves without having joined.
func (q *Queues) mayWork(ctx context.Context, groups ...string) error {
	for _, group := range groups {
		s := subscription{queues: q, group: group, id: newID()}
		if _, err := s.heartbeat(ctx, leaveEpoch); kafkaerr.IsDenied(err) {
			return fmt.Errorf("join group %s: %w", group, err)
		}
	}
	return nil
}

// maySubscribe fails if the client lacks a right to subscribe a group to a queue. Neither need exist, so
// brokers do not tell the rights, and it tries requests that change nothing. copies says that the group
// has dead letters, which need the right to read the queue.
func (q *Queues) maySubscribe(ctx context.Context, group, queue string, copies bool) error {
	if _, err := q.describe(ctx, false, []string{group}); kafkaerr.IsDenied(err) {
		return err
	}
	if _, err := q.topic(ctx, queue); kafkaerr.IsDenied(err) {
		return err
	}
	err := q.setGroupConfigs(ctx, group, map[string]string{ConfigFilter + queue: everything}, true)
	unreadable := errors.Is(err, kerr.TopicAuthorizationFailed)
	if unreadable && (copies || kafkaerr.IsDenied(q.alter(ctx, true, ofTopic(queue, nil)))) {
		return fmt.Errorf("this needs READ on topic %s: %w", queue, kerr.TopicAuthorizationFailed)
	}
	return q.mayWork(ctx, group)
}
