package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/registering"
	"balsa/internal/tagged"
	"balsa/internal/wire"
	"balsa/protocol"
)

// addRegistry answers the registering.Call of a request, if it has one and the cluster has a registry.
func (b *Broker) addRegistry(ctx context.Context, r *Request, tags *kmsg.Tags, resp *kmsg.DescribeClusterResponse) {
	if b.Registry == nil || !protocol.HasTag(tags, tagged.Registry) {
		return
	}
	answer := b.Registry()
	asked := protocol.BytesTag(tags, tagged.Registry)
	var call registering.Call
	switch {
	case answer == nil:
	case len(asked) == 0:
		resp.UnknownTags.Set(tagged.Registry, nil)
	case wire.Decode(asked, &call) != nil:
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, new("the registry's call cannot be read")
	default:
		resp.UnknownTags.Set(tagged.Registry, wire.Append(nil, new(answer(ctx, r.Caller, call))))
	}
}
