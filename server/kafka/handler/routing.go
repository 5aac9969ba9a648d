package handler

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/internal/wire"
	"balsa/protocol"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
	"balsa/server/metadata"
)

// alterRouting answers an IncrementalAlterConfigs request that has routing.Operations.
func (b *Broker) alterRouting(ctx context.Context, r *Request, req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
	resp := newResponse[*kmsg.IncrementalAlterConfigsResponse](req)
	var ops routing.Operations
	var results routing.Results
	switch err := wire.Decode(protocol.BytesTag(&req.UnknownTags, tagged.Routing), &ops); {
	case err != nil:
		results = routing.Results{amqp.Errorf(amqp.SyntaxError, "%v", err)}
	case len(req.Resources) > 0 || req.ValidateOnly:
		results = routing.Results{amqp.Errorf(amqp.SyntaxError, "operations need a request of their own")}
	default:
		quota := b.mutations(r, false, false)
		results = b.decideRouting(ctx, r, ops, quota)
		resp.ThrottleMillis = quota.throttle(0)
	}
	resp.UnknownTags.Set(tagged.Routing, wire.Append(nil, &results))
	return resp
}

// decideRouting has the controller decide the operations that the caller may run.
func (b *Broker) decideRouting(
	ctx context.Context, r *Request, ops routing.Operations, quota *mutations,
) routing.Results {
	state, results := b.Configs.Routing(b.Metadata.Image()), make(routing.Results, len(ops))
	by := b.Owners.RoutingOwner(r.Caller.Principal, r.Caller.Host)
	var admitted routing.Operations
	for i, op := range ops {
		if op.ForBrokers() && !r.session.direct {
			results[i] = amqp.Errorf(amqp.AccessRefused, "only a connection of AMQP can do this")
		} else if op, results[i] = state.Authorize(op, r.Rights, by); results[i] == nil {
			admitted = append(admitted, op)
			if _, isQueue := op.Entry.(*routing.Queue); isQueue {
				quota.admit(1)
			}
		}
	}
	decided, err := routing.Do(ctx, func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return control[kmsg.Response](ctx, b, r.Caller.Principal, req, 0)
	}, admitted...)
	for i := range results {
		switch {
		case results[i] != nil:
		case err != nil:
			results[i] = routing.Failure(err)
		default:
			results[i], decided = decided[0], decided[1:]
		}
	}
	return results
}

// addRouting adds the entries of the topology that the caller may see, if the request asks for them.
func (b *Broker) addRouting(ctx context.Context, r *Request, tags *kmsg.Tags, resp *kmsg.DescribeClusterResponse) {
	if !protocol.HasTag(tags, tagged.Topology) {
		return
	}
	if err := b.confirm(ctx); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kerr.BrokerNotAvailable.Code, kmsg.StringPtr(err.Error())
		return
	}
	var entries routing.Entries
	asked := protocol.BytesTag(tags, tagged.Topology)
	topics := distinct.Of(strings.Fields(string(asked[min(len(asked), 1):])))
	image := b.Metadata.Image()
	about := image.Routing.About(topics...)
	if exchange := askedExchange(image, tags); exchange != nil {
		about = image.Routing.AboutExchange(*exchange)
	}
	for e := range about {
		if routing.Visible(e, r.Rights) {
			entries = append(entries, e)
		}
	}
	resp.UnknownTags.Set(tagged.Topology, wire.Append(nil, &entries))
}

// askedExchange returns the name in tagged.Exchange, or nil.
func askedExchange(image *metadata.Image, tags *kmsg.Tags) *routing.Name {
	var asked routing.AskedExchange
	if wire.Decode(protocol.BytesTag(tags, tagged.Exchange), &asked) != nil {
		return nil
	}
	return new(image.Routing.Name(asked.VHost, asked.Name))
}

// addTraffic adds the counts of the exchanges that the caller may see, if the request asks for them.
func (b *Broker) addTraffic(ctx context.Context, r *Request, tags *kmsg.Tags, resp *kmsg.DescribeClusterResponse) {
	if b.Traffic == nil || !protocol.HasTag(tags, tagged.Traffic) {
		return
	}
	traffic := b.Traffic(ctx)
	state := b.Configs.Routing(b.Metadata.Image())
	for name := range traffic.Exchanges {
		if !routing.Visible(&routing.Exchange{Name: state.Resolve(name.VHost, name.Name)}, r.Rights) {
			delete(traffic.Exchanges, name)
		}
	}
	resp.UnknownTags.Set(tagged.Traffic, wire.Append(nil, &traffic))
}
