package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// FeaturesService is the number under which ServeFeatures must be registered with raft.Host.Handle.
const FeaturesService uint8 = peer.Features

// errUnknownBrokers means that a decision raises features, and that it is not known yet whether all
// brokers of the image support them.
var errUnknownBrokers = errors.New("it is not known whether all brokers support a feature")

// answer decides a request on the leader. If the request raises features, it asks all brokers
// before: one of an earlier release would end at the records that a feature brings.
func (c *Controller) answer(ctx context.Context, epoch log.Epoch, req inquiry) (answer, error) {
	var old *metadata.OldBroker
	var raises []metadata.FeatureSet
	var brokers map[raft.NodeID]metadata.Broker // that support what the request raises
	decide := func(img *metadata.Image) (metadata.Decision, error) {
		d, err := c.Decider.DecideFor(img, req.Request, req.by, old)
		if err != nil {
			return d, &refused{err}
		}
		if d, err = c.once(img, req, d); err != nil {
			return d, err
		}
		if len(d.Raises) > 0 && old == nil && !maps.EqualFunc(img.Brokers, brokers, sameProcess) {
			raises, brokers = d.Raises, img.Brokers
			return d, errUnknownBrokers
		}
		return d, nil
	}
	for {
		leave, err := c.awaitOwn(ctx, req)
		if err != nil {
			return answer{}, err
		}
		a, err := c.decide(ctx, req.identity, decide)
		leave()
		if err == nil && !a.written && c.Confirm != nil {
			// A successor may have changed the image, so that the request has work to do after all.
			err = c.Confirm(ctx, epoch)
		}
		if !errors.Is(err, errUnknownBrokers) {
			return a, err
		}
		if old = c.findOld(ctx, brokers, raises); old != nil {
			c.Logger.Warn("a request needs a feature that a broker does not support",
				"request", kmsg.NameForKey(req.Key()), "feature", old.Feature, "node", old.ID, "reason", old.Reason)
		}
	}
}

func sameProcess(a, b metadata.Broker) bool { return a.Incarnation == b.Incarnation }

// findOld returns a broker that does not support the raised features, or nil if all do.
func (c *Controller) findOld(
	ctx context.Context, brokers map[raft.NodeID]metadata.Broker, raised []metadata.FeatureSet,
) *metadata.OldBroker {
	ids := slices.Sorted(maps.Keys(brokers))
	found := make([]*metadata.OldBroker, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		if id != c.Broker.ID {
			wg.Go(func() { found[i] = c.askFeatures(ctx, id, raised) })
		}
	}
	wg.Wait()
	i := slices.IndexFunc(found, func(old *metadata.OldBroker) bool { return old != nil })
	if i < 0 {
		return nil
	}
	return found[i]
}

// askFeatures returns a broker if it says that it does not support the raised features. One that does not
// answer is no obstacle: a request can raise only levels that every supported release has.
func (c *Controller) askFeatures(
	ctx context.Context, broker raft.NodeID, raised []metadata.FeatureSet,
) *metadata.OldBroker {
	features, err := peer.Call(ctx, c.peers, broker, featuresService, peer.Empty{})
	if err != nil {
		return nil
	}
	for _, f := range raised {
		if reason := metadata.Unsupported(features, f.Name, f.Level); reason != "" {
			return &metadata.OldBroker{ID: broker, Feature: f.Name, Reason: reason}
		}
	}
	return nil
}

// ServeFeatures returns the features of this release, as a handler for raft.Host.Handle.
func ServeFeatures(ctx context.Context, from raft.NodeID, payload []byte) ([]byte, error) {
	return peer.Encoded(featuresService, func(context.Context, raft.NodeID, peer.Empty) (featureList, error) {
		return metadata.SupportedFeatures(), nil
	})(ctx, from, payload)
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
