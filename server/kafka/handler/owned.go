package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/rules/owned"
	"balsa/protocol/tagged"
)

// addOwned answers tagged.Owned, if the request has it and the brokers keep owners.
func (b *Broker) addOwned(ctx context.Context, r *Request, tags *kmsg.Tags, resp *kmsg.DescribeClusterResponse) {
	var query owned.Query
	if b.Owners == nil || wire.Decode(protocol.BytesTag(tags, tagged.Owned), &query) != nil {
		return
	}
	if err := b.confirm(ctx); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.BrokerNotAvailable.Code, kmsg.StringPtr(err.Error())
		return
	}
	query.OnlyBindings = protocol.HasTag(tags, tagged.OnlyBindings)
	query.Exchange = askedExchange(b.Metadata.Image(), tags)
	things := b.Owners.Rule().Things(query, b.asOwner(r), r.Rights)
	resp.UnknownTags.Set(tagged.Owned, wire.Append(nil, &things))
}
