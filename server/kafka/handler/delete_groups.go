package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteGroups answers DeleteGroups. A group that decides what a queue keeps needs a right on that
// queue as well.
func (b *Broker) deleteGroups(ctx context.Context, r *Request) Reply {
	if b.Owners == nil {
		return b.coordinate(ctx, r)
	}
	req, _ := r.Body.(*kmsg.DeleteGroupsRequest)
	rule, by := b.Owners.Rule(), b.asOwner(r)
	var answers []kmsg.DeleteGroupsResponseGroup
	req.Groups = slices.DeleteFunc(req.Groups, func(group string) bool {
		refused := rule.DeleteGroup(by, group)
		if refused != nil {
			audit(r, refused)
			answers = append(answers, kmsg.DeleteGroupsResponseGroup{
				Group: group, ErrorCode: kerr.GroupAuthorizationFailed.Code, ErrorMessage: new(refused.Error()),
			})
		}
		return refused != nil
	})
	reply := b.coordinate(ctx, r)
	if resp, ok := reply.Message.(*kmsg.DeleteGroupsResponse); ok {
		resp.Groups = append(resp.Groups, answers...)
	}
	return reply
}
