package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/parts"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// ErrTooOld means that another node runs a release beside which this one must not serve.
var ErrTooOld = errors.New("this node runs beside only 0.6 or later: " +
	"start it with 0.6, or stop all nodes and upgrade them together")

// RaiseFloor gives the cluster the feature levels that all code of this release assumes. Call it before the
// node serves. A node that does not answer is no obstacle, unless the controller runs the last release.
//
// Any error but ErrTooOld allows the node to serve, because the last release reads all that it writes.
func (c *Controller) RaiseFloor(ctx context.Context) (err error) {
	img := c.Machine.Image()
	missing := img.MissingFloor()
	if len(missing) == 0 {
		return nil
	}
	peer.CallEach(ctx, c.Peers, slices.Collect(maps.Keys(img.Brokers)), featuresService, peer.Empty{},
		func(node raft.NodeID, has featureList, failed error) {
			lacks := func(f metadata.FeatureSet) bool { return metadata.Unsupported(has, f.Name, f.Level) != "" }
			if failed == nil && slices.ContainsFunc(missing, lacks) {
				err = fmt.Errorf("node %d runs balsa 0.5, and %w", node, ErrTooOld)
			}
		})
	for i := 0; i < len(missing) && err == nil; i++ {
		err = c.Raise(ctx, missing[i])
	}
	return err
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
