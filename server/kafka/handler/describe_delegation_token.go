package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// describeDelegationToken answers DescribeDelegationToken. The guard takes out the tokens that the
// caller may not see. A caller gets no secret that can outlast its own token or certificate.
func (b *Broker) describeDelegationToken(_ context.Context, r *Request, req *kmsg.DescribeDelegationTokenRequest) kmsg.Response {
	if mayHaveTokens(r.Caller) {
		resp := metadata.DescribeTokens(b.Metadata.Image(), req)
		for i := range resp.TokenDetails {
			t, end := &resp.TokenDetails[i], r.login.credentialEnd
			if !end.IsZero() && t.MaxTimestamp > end.UnixMilli() && t.MaxTimestamp != metadata.Never {
				t.HMAC = []byte{}
			}
		}
		return resp
	}
	resp := newResponse[*kmsg.DescribeDelegationTokenResponse](req)
	resp.ErrorCode = kerr.DelegationTokenRequestNotAllowed.Code
	return resp
}
