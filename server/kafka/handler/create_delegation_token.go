package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/tagged"
	"balsa/server/access"
	"balsa/server/metadata"
)

// mayHaveTokens says whether a caller may create and manage delegation tokens. As in Kafka, it must
// have authenticated, and not with a token: that would make tokens endless.
func mayHaveTokens(c access.Caller) bool { return c.Principal != acl.Anonymous && !c.Token }

// controlTokens sends a request about delegation tokens to the controller on behalf of its caller.
func controlTokens[R kmsg.Response](ctx context.Context, b *Broker, caller access.Caller, req kmsg.Request) (R, error) {
	var none R
	if !mayHaveTokens(caller) {
		return none, kerr.DelegationTokenRequestNotAllowed
	}
	return control[R](ctx, b, caller.Principal, req, 0)
}

// controlMargin is taken off the life of a token, because the controller begins to count later.
const controlMargin = time.Second

// createWithinLogin has the controller create a token or an access key. It ends with the token or
// the certificate of the caller, whom the cluster cannot delete. The key for another user does not:
// it is the work of an administrator, like that user's password.
func (b *Broker) createWithinLogin(
	ctx context.Context, r *Request, req *kmsg.CreateDelegationTokenRequest,
) (*kmsg.CreateDelegationTokenResponse, error) {
	me := r.Caller.Principal
	forOther := protocol.HasTag(&req.UnknownTags, tagged.AccessKey) && metadata.TokenOwner(req, me) != me
	if r.login.credentialEnd.IsZero() || forOther {
		return controlTokens[*kmsg.CreateDelegationTokenResponse](ctx, b, r.Caller, req)
	}
	left := (time.Until(r.login.credentialEnd) - controlMargin).Milliseconds()
	if left <= 0 {
		return nil, kerr.DelegationTokenRequestNotAllowed
	}
	if req.MaxLifetimeMillis <= 0 || req.MaxLifetimeMillis > left {
		req.MaxLifetimeMillis = left
	}
	return controlTokens[*kmsg.CreateDelegationTokenResponse](ctx, b, r.Caller, req)
}

// createDelegationToken answers CreateDelegationToken.
func (b *Broker) createDelegationToken(ctx context.Context, r *Request, req *kmsg.CreateDelegationTokenRequest) kmsg.Response {
	resp, err := b.createWithinLogin(ctx, r, req)
	if r.login.ended() != nil {
		// The token may be younger than the deletion of its user, which then has not removed it. Its
		// secret must not leave the broker.
		err = kerr.DelegationTokenRequestNotAllowed
	}
	if err == nil {
		return resp
	}
	resp = newResponse[*kmsg.CreateDelegationTokenResponse](req)
	resp.ErrorCode, _ = controlError(err)
	owner, requester := metadata.TokenOwner(req, r.Caller.Principal), r.Caller.Principal
	resp.PrincipalType, resp.PrincipalName = owner.Type, owner.Name
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = requester.Type, requester.Name
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	return resp
}
