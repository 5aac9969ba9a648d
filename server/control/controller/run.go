package controller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/metadata"
)

// Run keeps this broker registered. While this node leads, it also sets up a new cluster, raises
// the feature levels, and removes expired delegation tokens. It returns when ctx ends.
func (c *Controller) Run(ctx context.Context) {
	var background sync.WaitGroup
	background.Go(func() { c.removeTokens(ctx) })
	background.Go(func() { c.upgrade(ctx) })
	defer background.Wait()
	wasRegistered, removed, controlled := false, false, false
	for ctx.Err() == nil {
		img, imageChanged := c.Machine.Watch()
		l, leaderChanged := c.Machine.WatchLeadership()
		pause := time.Duration(0) // 0: wait for a change
		controls := l.Leader == c.Broker.ID && l.Ready
		if controls && !controlled && len(img.Brokers) > 1 {
			c.Logger.Info("this node is the controller", "epoch", l.Epoch)
		}
		if controlled = controls; controls {
			if err := c.bootstrap(ctx); err != nil {
				c.Logger.Warn("could not set up the cluster, trying again", "err", err)
				pause = retryInterval
			}
		}
		switch {
		case c.registeredIn(img):
			wasRegistered = true
		case removed:
		case wasRegistered && img.Unregistered[c.Broker.ID]:
			// It was removed on purpose, so it stays away until an operator restarts it.
			c.Logger.Warn("this broker was removed from the cluster; it registers again only after a restart", "node", c.Broker.ID)
			removed = true
		case wasRegistered:
			// Registering again at once would make both processes replace each other without end.
			c.Logger.Error("another process registered with this node id", "node", c.Broker.ID,
				"address", img.Brokers[c.Broker.ID].Host, "port", img.Brokers[c.Broker.ID].Port)
			wasRegistered, pause = false, conflictInterval
			imageChanged, leaderChanged = nil, nil
		default:
			if err := c.register(ctx); err != nil {
				if ctx.Err() == nil {
					c.Logger.Warn("could not register this broker, trying again", "err", err)
				}
				pause = time.Second
			}
		}
		var again <-chan time.Time
		if pause > 0 {
			again = time.After(pause)
		}
		select {
		case <-imageChanged:
		case <-leaderChanged:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// WaitRegistered waits until this process is registered and the cluster has an id. The error is
// ctx's.
func (c *Controller) WaitRegistered(ctx context.Context) error {
	for {
		img, changed := c.Machine.Watch()
		if c.registeredIn(img) && img.ClusterID != "" {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for the registration of node %d: %w", c.Broker.ID, ctx.Err())
		}
	}
}

// registeredIn reports whether this process is registered, not another one with the same node id.
func (c *Controller) registeredIn(img *metadata.Image) bool {
	b, ok := img.Brokers[c.Broker.ID]
	return ok && b.Incarnation == c.Broker.Incarnation
}

// bootstrap gives a new cluster its id and its coordinator shards.
func (c *Controller) bootstrap(ctx context.Context) error {
	img := c.Machine.Image()
	if img.ClusterID != "" && img.TopicByID(metadata.CoordinatorTopic) != nil {
		return nil
	}
	return c.change(ctx, c.Decider.Bootstrap)
}

// change replicates records that no request asked for.
func (c *Controller) change(ctx context.Context, records func(*metadata.Image) []metadata.Record) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	_, err := c.decide(ctx, identity{}, func(img *metadata.Image) (metadata.Decision, error) {
		return metadata.Decision{Records: records(img)}, nil
	})
	if u, ok := errors.AsType[*unknownOutcome](err); ok {
		c.Machine.Forget(u.nonce)
	}
	return err
}

func (c *Controller) register(ctx context.Context) error {
	req, err := metadata.RegistrationRequest(c.Broker, c.Cluster())
	if err != nil {
		return fmt.Errorf("register broker: %w", err)
	}
	metadata.Declare(req, c.Decider.Declared)
	resp, err := c.Do(ctx, acl.Anonymous, req)
	if err != nil {
		return err
	}
	r, ok := resp.(*kmsg.BrokerRegistrationResponse)
	if ok && r.ErrorCode == kerr.UnsupportedVersion.Code {
		return fmt.Errorf("register broker: the cluster uses features that this release does not support: %w", kerr.UnsupportedVersion)
	}
	if ok && r.ErrorCode != 0 {
		return fmt.Errorf("register broker: %w", kerr.ErrorForCode(r.ErrorCode))
	}
	c.Logger.Info("registered", "node", c.Broker.ID, "host", c.Broker.Host, "port", c.Broker.Port)
	return nil
}
