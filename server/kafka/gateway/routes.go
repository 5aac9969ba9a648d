package gateway

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/raft"
	"balsa/server/kafka/facts"
	"balsa/server/metadata"
)

// lastVersion returns the last version of an API that has all fields that a request uses. Some
// versions replaced a topic's name by its id, or one group by a list.
func lastVersion(request kmsg.Request) int16 {
	var noID [16]byte // the topics have only names
	switch req := request.(type) {
	case *kmsg.ProduceRequest:
		if len(req.Topics) > 0 && req.Topics[0].TopicID == noID {
			return 12
		}
	case *kmsg.FetchRequest:
		if len(req.Topics) > 0 && req.Topics[0].TopicID == noID {
			return 12
		}
	case *kmsg.OffsetCommitRequest:
		if len(req.Topics) > 0 && req.Topics[0].TopicID == noID {
			return 9
		}
	case *kmsg.OffsetFetchRequest:
		if len(req.Groups) == 0 {
			return 7
		}
		for i := range req.Groups {
			if len(req.Groups[i].Topics) > 0 && req.Groups[i].Topics[0].TopicID == noID {
				return 9
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		if len(req.Topics) == 0 || req.Topics[0].TopicID == noID {
			return 5
		}
	// The later versions of these add or replace fields that callers do not expect.
	case *kmsg.ApiVersionsRequest:
		return 4
	case *kmsg.DeleteGroupsRequest:
		return 2
	case *kmsg.StreamsGroupHeartbeatRequest, *kmsg.StreamsGroupDescribeRequest:
		return 0
	case *kmsg.AddPartitionsToTxnRequest:
		return 3 // later ones are for brokers
	case *kmsg.FindCoordinatorRequest:
		if len(req.CoordinatorKeys) == 0 {
			return 3
		}
	case *kmsg.DeleteTopicsRequest:
		if len(req.Topics) == 0 {
			return 5
		}
	}
	return request.MaxVersion()
}

// route has the right brokers answer a request.
func (c *Client) route(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	at := c.gateway.apis[kmsg.Key(req.Key())].At
	if f, ok := req.(*kmsg.OffsetFetchRequest); ok && len(f.Groups) == 0 {
		at = facts.GroupCoordinator // the form before version 8
	}
	switch at {
	case facts.Leaders:
		return c.askLeaders(ctx, req)
	case facts.GroupCoordinator:
		return c.askCoordinator(ctx, req, parts.Group(req))
	case facts.TransactionCoordinator:
		if id, ok := parts.TransactionalID(req); ok {
			return c.askCoordinator(ctx, req, id)
		}
	case facts.Coordinators:
		return c.split(ctx, req, func(of parts.Part) raft.NodeID { return c.gateway.coordinator(of.Name) },
			followTimeout)
	case facts.Everybody:
		return c.askEverybody(ctx, req)
	case facts.AnyBroker:
	}
	return c.gateway.ask(ctx, c.caller, c.gateway.config.Node, req)
}

// coordinator returns the broker that coordinates a group or transactional id.
func (g *Gateway) coordinator(key string) raft.NodeID {
	shard := g.config.Shard(key)
	if shard < 0 {
		return raft.NoNode
	}
	return g.config.Leader(metadata.CoordinatorTopic, shard).Leader
}

// leader returns the leader of a partition. This broker answers requests for partitions that do not
// exist.
func (g *Gateway) leader(e parts.Part) raft.NodeID {
	img := g.config.Image()
	t := img.TopicByClientID(e.TopicID)
	if t == nil {
		t = img.Topic(e.Name)
	}
	if t == nil || e.Partition < 0 || int(e.Partition) >= len(t.Partitions) {
		return g.config.Node
	}
	return g.config.Leader(t.ID, e.Partition).Leader
}

// moved says whether another broker may answer better soon.
func moved(code int16) bool {
	switch code {
	case kerr.NotLeaderForPartition.Code, kerr.LeaderNotAvailable.Code, kerr.NotCoordinator.Code, kerr.CoordinatorNotAvailable.Code,
		kerr.CoordinatorLoadInProgress.Code:
		return true
	}
	return false
}
