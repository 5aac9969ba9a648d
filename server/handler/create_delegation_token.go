package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/access"
	"balsa/server/acl"
	"balsa/server/cluster"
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
	return controlFor[R](ctx, b, caller.Principal, req, 0)
}

// createDelegationToken answers CreateDelegationToken.
func (b *Broker) createDelegationToken(ctx context.Context, r *Request, req *kmsg.CreateDelegationTokenRequest) kmsg.Response {
	resp, err := controlTokens[*kmsg.CreateDelegationTokenResponse](ctx, b, r.Caller, req)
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
	owner, requester := cluster.TokenOwner(req, r.Caller.Principal), r.Caller.Principal
	resp.PrincipalType, resp.PrincipalName = owner.Type, owner.Name
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = requester.Type, requester.Name
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	return resp
}
