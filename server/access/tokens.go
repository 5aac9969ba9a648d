package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// MayManageKeys says whether a caller may create and delete the access keys of a principal. A
// caller may manage its own keys. For the keys of others it needs Alter on the cluster, as for
// their passwords.
func MayManageKeys(r *Rights, owner acl.Principal) bool {
	return r == nil || r.caller.Principal == owner || r.NeedCluster(kmsg.ACLOperationAlter)
}

// CreateDelegationToken needs CreateTokens on the owner, unless the caller is the owner. For an
// access key see MayManageKeys.
func CreateDelegationToken(r *Rights, request kmsg.Request) Verdict {
	req := request.(*kmsg.CreateDelegationTokenRequest)
	if r.caller.Token || r.caller.Principal == acl.Anonymous || req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "" {
		return Verdict{} // the handler refuses callers that may have no tokens
	}
	owner := acl.Principal{Type: acl.Anonymous.Type, Name: *req.OwnerPrincipalName}
	if req.OwnerPrincipalType != nil {
		owner.Type = *req.OwnerPrincipalType
	}
	allowed := owner == r.caller.Principal
	if protocol.HasTag(&req.UnknownTags, tagged.AccessKey) {
		allowed = MayManageKeys(r, owner)
	} else if !allowed {
		allowed = r.Need(kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, owner.String())
	}
	if allowed {
		return Verdict{}
	}
	resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
	resp.ErrorCode = kerr.DelegationTokenAuthorizationFailed.Code
	resp.PrincipalType, resp.PrincipalName = owner.Type, owner.Name
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = r.caller.Principal.Type, r.caller.Principal.Name
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	return Verdict{Refused: resp}
}

// DescribeDelegationToken needs nothing. The answer has the tokens that the caller owns or may
// renew, and others if it may describe them or their owners' tokens. It has all access keys if the
// caller may describe the cluster, which also shows who has a password.
func DescribeDelegationToken(r *Rights, _ kmsg.Request) Verdict {
	me := r.caller.Principal
	return complete(func(resp *kmsg.DescribeDelegationTokenResponse) {
		resp.TokenDetails = slices.DeleteFunc(resp.TokenDetails, func(t kmsg.DescribeDelegationTokenResponseTokenDetail) bool {
			owner := acl.Principal{Type: t.PrincipalType, Name: t.PrincipalName}
			mine := owner == me || slices.ContainsFunc(t.Renewers, func(p kmsg.DescribeDelegationTokenResponseTokenDetailRenewer) bool {
				return acl.Principal{Type: p.PrincipalType, Name: p.PrincipalName} == me
			})
			keys := t.MaxTimestamp == metadata.Never && r.MayCluster(kmsg.ACLOperationDescribe)
			return !mine && !keys && !r.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeDelegationToken, t.TokenID) &&
				!r.May(kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, owner.String())
		})
	})
}
