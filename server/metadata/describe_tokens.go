package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
)

// DescribeTokens answers DescribeDelegationToken from an image. As in Kafka, the answer has the
// secrets of the tokens, so the caller must remove the tokens that the client may not see. The
// secrets of access keys are never in the answer.
func DescribeTokens(img *Image, req *kmsg.DescribeDelegationTokenRequest) *kmsg.DescribeDelegationTokenResponse {
	resp := req.ResponseKind().(*kmsg.DescribeDelegationTokenResponse)
	for _, id := range sortedKeys(img.Tokens) {
		t := img.Tokens[id]
		wanted := func(o kmsg.DescribeDelegationTokenRequestOwner) bool {
			return t.BelongsTo(acl.Principal{Type: o.PrincipalType, Name: o.PrincipalName})
		}
		if req.Owners != nil && !slices.ContainsFunc(req.Owners, wanted) {
			continue
		}
		r := kmsg.NewDescribeDelegationTokenResponseTokenDetail()
		r.PrincipalType, r.PrincipalName = t.Owner.Type, t.Owner.Name
		r.TokenRequesterPrincipalType, r.TokenRequesterPrincipalName = t.Requester.Type, t.Requester.Name
		r.IssueTimestamp, r.ExpiryTimestamp, r.MaxTimestamp = t.IssueTime, t.ExpiryTime, t.MaxTime
		r.TokenID, r.HMAC = t.ID, t.Handle()
		for _, p := range t.Renewers {
			renewer := kmsg.NewDescribeDelegationTokenResponseTokenDetailRenewer()
			renewer.PrincipalType, renewer.PrincipalName = p.Type, p.Name
			r.Renewers = append(r.Renewers, renewer)
		}
		resp.TokenDetails = append(resp.TokenDetails, r)
	}
	return resp
}
