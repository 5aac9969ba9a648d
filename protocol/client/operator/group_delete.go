package operator

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// DeleteGroup deletes a group with its offsets. The brokers refuse a group with members, with
// NON_EMPTY_GROUP. Group.Loss names the messages that go with it.
func (c *Cluster) DeleteGroup(ctx context.Context, name string) error {
	attempts := 0
	err := c.retry(ctx, name, func() error {
		attempts++
		resp, err := (&kmsg.DeleteGroupsRequest{Groups: []string{name}}).RequestWith(ctx, c.Client)
		if err != nil {
			return err
		}
		if len(resp.Groups) != 1 {
			return errMismatch
		}
		if resp.Groups[0].ErrorCode == kerr.GroupIDNotFound.Code && attempts > 1 {
			return nil // the answer to an earlier attempt was lost
		}
		return kafkaerr.FromCode(resp.Groups[0].ErrorCode, resp.Groups[0].ErrorMessage)
	})
	if err != nil {
		return fmt.Errorf("delete group %s: %w", name, err)
	}
	return nil
}

// QueuesOf returns the queues that keep messages for a group, as far as the brokers tell them.
func (c *Cluster) QueuesOf(ctx context.Context, g *Group) []string {
	if g.Type != ShareGroup {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	queues, _ := c.queuesOf(ctx, []string{g.Name})
	return queues[g.Name]
}
