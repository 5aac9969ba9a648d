package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// deleteACLs answers DeleteAcls.
func (b *Broker) deleteACLs(ctx context.Context, r *Request, req *kmsg.DeleteACLsRequest) kmsg.Response {
	if !b.authorizes() {
		return controlRefusal(req, errNoAuthorizer)
	}
	if !protocol.HasTag(&req.UnknownTags, tagged.EvenIfNeeded) {
		if err := b.checkRightsStay(ctx, req); err != nil {
			return controlRefusal(req, err)
		}
	}
	return controlOrRefuse[*kmsg.DeleteACLsResponse](ctx, b, r, req, 0)
}
