package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// updateFeatures answers UpdateFeatures.
func (b *Broker) updateFeatures(ctx context.Context, r *Request, req *kmsg.UpdateFeaturesRequest) kmsg.Response {
	return controlOrRefuse[*kmsg.UpdateFeaturesResponse](ctx, b, r, req, req.TimeoutMillis)
}
