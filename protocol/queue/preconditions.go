package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/kafkaerr"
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
