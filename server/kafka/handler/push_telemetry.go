package handler

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pushTelemetry answers PushTelemetry. Valid metrics are dropped, because the broker has subscribed
// to none; see getTelemetrySubscriptions.
func (b *Broker) pushTelemetry(_ context.Context, _ *Request, req *kmsg.PushTelemetryRequest) kmsg.Response {
	resp := newResponse[*kmsg.PushTelemetryResponse](req)
	switch {
	case noInstance(req.ClientInstanceID):
		resp.ErrorCode = kerr.InvalidRequest.Code
	case req.SubscriptionID != telemetrySubscription(req.ClientInstanceID):
		resp.ErrorCode = kerr.UnknownSubscriptionID.Code
	case req.CompressionType != 0 && !slices.Contains(telemetryCodecs(), req.CompressionType):
		resp.ErrorCode = kerr.UnsupportedCompressionType.Code
	case len(req.Metrics) > telemetryMaxBytes:
		resp.ErrorCode = kerr.TelemetryTooLarge.Code
	}
	return resp
}
