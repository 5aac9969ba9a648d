package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/access"
)

// expireDelegationToken answers ExpireDelegationToken. A caller that may change passwords may also
// expire the access keys of others. The controller lets only the owner of a key do that, so it gets
// the request in the owner's name.
func (b *Broker) expireDelegationToken(ctx context.Context, r *Request, req *kmsg.ExpireDelegationTokenRequest) kmsg.Response {
	caller := r.Caller
	if key, ok := b.Metadata.Image().Tokens[string(req.HMAC)]; ok && key.IsAccessKey() && mayHaveTokens(caller) && access.MayManageKeys(r.Rights, key.Owner) {
		caller.Principal = key.Owner
	}
	resp, err := controlTokens[*kmsg.ExpireDelegationTokenResponse](ctx, b, caller, req)
	if err == nil {
		return resp
	}
	resp = newResponse[*kmsg.ExpireDelegationTokenResponse](req)
	resp.ErrorCode, _ = controlError(err)
	resp.ExpiryTimestamp = -1
	return resp
}
