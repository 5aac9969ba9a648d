package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterClientQuotas answers AlterClientQuotas.
func (b *Broker) alterClientQuotas(ctx context.Context, r *Request, req *kmsg.AlterClientQuotasRequest) kmsg.Response {
	return controlOrRefuse[*kmsg.AlterClientQuotasResponse](ctx, b, r, req, 0)
}
