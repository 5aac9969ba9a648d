package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteACLs answers DeleteAcls.
func (b *Broker) deleteACLs(ctx context.Context, r *Request, req *kmsg.DeleteACLsRequest) kmsg.Response {
	if !b.authorizes() {
		return controlRefusal(req, errNoAuthorizer)
	}
	if err := b.checkRemoval(ctx, req); err != nil {
		return controlRefusal(req, err)
	}
	return controlOrRefuse[*kmsg.DeleteACLsResponse](ctx, b, r, req, 0)
}
