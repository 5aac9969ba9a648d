package controller

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/parts"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// raiseFloor gives the cluster the feature levels that all code of this release assumes. Every node tries
// that before it serves. A controller of the last release refuses while a node is down. This node then serves
// all the same, because that release reads all that it writes.
func (c *Controller) raiseFloor(ctx context.Context) error {
	for _, missing := range c.Machine.Image().MissingFloor() {
		if err := c.Raise(ctx, missing); err != nil {
			return err
		}
	}
	return nil
}

// Raise raises a feature to a level.
func (c *Controller) Raise(ctx context.Context, f metadata.FeatureSet) error {
	answer, err := c.Do(ctx, acl.Anonymous, parts.RaiseFeature(f.Name, f.Level))
	if resp, ok := answer.(*kmsg.UpdateFeaturesResponse); ok && err == nil {
		err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return fmt.Errorf("raise %s to %d: %w", f.Name, f.Level, err)
	}
	return nil
}

// serveFeatures answers a controller of the last release, which asks all nodes before it raises a level.
func serveFeatures(context.Context, raft.NodeID, peer.Empty) (featureList, error) {
	return metadata.SupportedFeatures(), nil
}

const featuresService peer.Service[peer.Empty, featureList] = peer.Features

type featureList []metadata.Feature

// Fields implements wire.Message.
func (l *featureList) Fields(f *wire.Fields) {
	wire.List(f, (*[]metadata.Feature)(l), 3, func(feature *metadata.Feature) {
		f.Str(&feature.Name)
		wire.Int(f, &feature.Min)
		wire.Int(f, &feature.Max)
	})
}
