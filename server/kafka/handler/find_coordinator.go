package handler

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/server/metadata"
)

// Coordinator types of FindCoordinator.
const (
	groupCoordinator       = 0
	transactionCoordinator = 1
)

// findCoordinator answers FindCoordinator with the leader of the coordinator shard of a group or
// transactional id.
func (b *Broker) findCoordinator(_ context.Context, r *Request, req *kmsg.FindCoordinatorRequest) kmsg.Response {
	resp := newResponse[*kmsg.FindCoordinatorResponse](req)
	img := b.imageFor(r)
	if req.Version >= 4 {
		resp.Coordinators = make([]kmsg.FindCoordinatorResponseCoordinator, 0, len(req.CoordinatorKeys))
		for _, key := range distinct.Of(req.CoordinatorKeys) {
			resp.Coordinators = append(resp.Coordinators, b.coordinatorOf(img, req.CoordinatorType, key))
		}
		return resp
	}
	c := b.coordinatorOf(img, req.CoordinatorType, req.CoordinatorKey)
	resp.ErrorCode, resp.ErrorMessage = c.ErrorCode, c.ErrorMessage
	resp.NodeID, resp.Host, resp.Port = c.NodeID, c.Host, c.Port
	return resp
}

func (b *Broker) coordinatorOf(img *metadata.Image, kind int8, key string) kmsg.FindCoordinatorResponseCoordinator {
	c := kmsg.NewFindCoordinatorResponseCoordinator()
	c.Key = key
	broker, err := b.findShardLeader(img, kind, key)
	if err != nil {
		c.NodeID, c.Port = -1, -1
		c.ErrorCode, c.ErrorMessage = errorCode(err), errorMessage(err)
		return c
	}
	c.NodeID, c.Host, c.Port = int32(broker.ID), broker.Host, broker.Port
	return c
}

// findShardLeader returns the leader of the coordinator shard of a group or transactional id.
func (b *Broker) findShardLeader(img *metadata.Image, kind int8, key string) (metadata.Broker, error) {
	if kind != groupCoordinator && kind != transactionCoordinator {
		return metadata.Broker{}, fmt.Errorf("coordinator type %d is not served: %w", kind, kerr.InvalidRequest)
	}
	if kind == transactionCoordinator && key == "" {
		return metadata.Broker{}, fmt.Errorf("the transactional id is empty: %w", kerr.InvalidRequest)
	}
	leader := b.Metadata.Leader(metadata.CoordinatorTopic, b.Coordinator.Shard(key)).Leader
	if !b.connectable(img, leader) {
		return metadata.Broker{}, kerr.CoordinatorNotAvailable
	}
	return img.Brokers[leader], nil
}
