package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// describeClientQuotas answers DescribeClientQuotas from this node's image.
func (b *Broker) describeClientQuotas(_ context.Context, _ *Request, req *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	return metadata.DescribeClientQuotas(b.Metadata.Image(), req)
}
