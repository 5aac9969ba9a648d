package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/registering"
	"balsa/protocol/tagged"
)

// markRegistry answers tagged.HasRegistry.
func (b *Broker) markRegistry(req *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse) {
	if b.Registry != nil && protocol.HasTag(&req.UnknownTags, tagged.HasRegistry) && b.Registry() != nil {
		resp.UnknownTags.Set(tagged.HasRegistry, nil)
	}
}

// addRegistry answers the registering.Call of a request, if it has one and the cluster has a registry.
func (b *Broker) addRegistry(ctx context.Context, r *Request, tags *kmsg.Tags, resp *kmsg.DescribeClusterResponse) {
	if b.Registry == nil || !protocol.HasTag(tags, tagged.Registry) {
		return
	}
	answer := b.Registry()
	var call registering.Call
	switch {
	case answer == nil:
	case wire.Decode(protocol.BytesTag(tags, tagged.Registry), &call) != nil:
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, new("the registry's call cannot be read")
	default:
		resp.UnknownTags.Set(tagged.Registry, wire.Append(nil, new(answer(ctx, r.Caller, call))))
	}
}
