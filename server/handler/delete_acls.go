package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteACLs answers DeleteAcls.
func (b *Broker) deleteACLs(ctx context.Context, r *Request, req *kmsg.DeleteACLsRequest) kmsg.Response {
	err := errNoAuthorizer
	if b.authorizes() {
		var resp *kmsg.DeleteACLsResponse
		if resp, err = control[*kmsg.DeleteACLsResponse](ctx, b, r.Caller.Principal, req, 0); err == nil {
			return resp
		}
	}
	resp := newResponse[*kmsg.DeleteACLsResponse](req)
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(req.Filters))
	for i := range resp.Results {
		r := kmsg.NewDeleteACLsResponseResult()
		r.ErrorCode, r.ErrorMessage = controlError(err)
		resp.Results[i] = r
	}
	return resp
}
