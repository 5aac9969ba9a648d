package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// renewDelegationToken answers RenewDelegationToken.
func (b *Broker) renewDelegationToken(ctx context.Context, r *Request, req *kmsg.RenewDelegationTokenRequest) kmsg.Response {
	resp, err := controlTokens[*kmsg.RenewDelegationTokenResponse](ctx, b, r.Caller, req)
	if err == nil {
		return resp
	}
	resp = newResponse[*kmsg.RenewDelegationTokenResponse](req)
	resp.ErrorCode, _ = controlError(err)
	resp.ExpiryTimestamp = -1
	return resp
}
