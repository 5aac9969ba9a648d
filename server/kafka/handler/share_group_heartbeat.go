package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareGroupHeartbeat answers ShareGroupHeartbeat (KIP-932): it checks the member id and passes the
// request to the group's coordinator.
func (b *Broker) shareGroupHeartbeat(ctx context.Context, r *Request) Reply {
	req, _ := r.Body.(*kmsg.ShareGroupHeartbeatRequest)
	if !isShareMember(req.MemberID) {
		resp := req.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, kmsg.StringPtr("Invalid member id in the request.")
		return Reply{Message: resp}
	}
	return b.coordinate(ctx, r)
}
