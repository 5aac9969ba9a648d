package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// Endpoint types of DescribeCluster (KIP-919). The controllers have no listener of their own,
// because every controller is a broker.
const (
	brokerEndpoints     = 1
	controllerEndpoints = 2
)

// describeCluster answers DescribeCluster. A registered broker that is down counts as fenced.
func (b *Broker) describeCluster(ctx context.Context, r *Request, req *kmsg.DescribeClusterRequest) kmsg.Response {
	resp := newResponse[*kmsg.DescribeClusterResponse](req)
	resp.ClusterAuthorizedOperations = operationsOmitted
	resp.Brokers = []kmsg.DescribeClusterResponseBroker{}
	if req.Version >= 1 {
		resp.EndpointType = brokerEndpoints
		switch req.EndpointType {
		case brokerEndpoints:
		case controllerEndpoints:
			resp.ErrorCode, resp.ErrorMessage = kerr.MismatchedEndpointType.Code, kmsg.StringPtr("this is a broker's endpoint")
			return resp
		default:
			resp.ErrorCode, resp.ErrorMessage = kerr.UnsupportedEndpointType.Code, kmsg.StringPtr("no such type of endpoint")
			return resp
		}
	}
	img := b.imageFor(r)
	resp.ClusterID = img.ClusterID
	resp.ControllerID = int32(b.Metadata.Controller())
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = clusterOperations
	}
	if b.SQSPort != nil && b.SQSPort() != 0 && protocol.HasTag(&req.UnknownTags, tagged.WantSQSPort) {
		protocol.SetCountTag(&resp.UnknownTags, tagged.SQSPort, int64(b.SQSPort()))
	}
	b.addOwned(ctx, r, &req.UnknownTags, resp)
	b.addRouting(ctx, r, &req.UnknownTags, resp)
	b.addTraffic(ctx, r, &req.UnknownTags, resp)
	b.addRegistry(ctx, r, &req.UnknownTags, resp)
	b.addActivity(ctx, r, &req.UnknownTags, resp)
	for _, broker := range img.SortedBrokers() {
		alive := b.Metadata.Alive(broker.ID)
		if !alive && !req.IncludeFencedBrokers {
			continue
		}
		sb := kmsg.NewDescribeClusterResponseBroker()
		sb.NodeID, sb.Host, sb.Port, sb.Rack = int32(broker.ID), broker.Host, broker.Port, rack(broker)
		sb.IsFenced = !alive
		if b.NodeState != nil && protocol.HasTag(&req.UnknownTags, tagged.NodeState) {
			b.NodeState(broker.ID).Public().Tag(&sb.UnknownTags)
		}
		resp.Brokers = append(resp.Brokers, sb)
	}
	return resp
}
