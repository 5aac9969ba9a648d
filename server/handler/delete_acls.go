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
	return controlOrRefuse[*kmsg.DeleteACLsResponse](ctx, b, r, req, 0)
}
