package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// describeACLs answers DescribeAcls.
func (b *Broker) describeACLs(_ context.Context, _ *Request, req *kmsg.DescribeACLsRequest) kmsg.Response {
	if b.authorizes() {
		return metadata.DescribeACLs(b.Metadata.Image(), req)
	}
	resp := newResponse[*kmsg.DescribeACLsResponse](req)
	resp.ErrorCode = kerr.SecurityDisabled.Code
	resp.ErrorMessage = kmsg.StringPtr("No Authorizer is configured on the broker")
	return resp
}
