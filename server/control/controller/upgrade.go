package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// upgradeInterval is the pause between two attempts to raise the levels, unless a node restarts before.
const upgradeInterval = 30 * time.Second

// Upgraded returns a channel that is closed when the cluster has all levels, or when this node has tried to
// raise them.
func (c *Controller) Upgraded() <-chan struct{} { return c.upgraded }

// upgrade raises the feature levels. It returns when the cluster has all, or ctx ends.
func (c *Controller) upgrade(ctx context.Context) {
	tried := func() { c.upgrading.Do(func() { close(c.upgraded) }) }
	defer tried()
	var asked map[raft.NodeID]metadata.Broker
	var again <-chan time.Time
	for c.WaitRegistered(ctx) == nil && ctx.Err() == nil {
		img, imageChanged := c.Machine.Watch()
		l, leaderChanged := c.Machine.WatchLeadership()
		if len(img.MissingFloor()) == 0 && img.Remembers() {
			return
		}
		if !maps.EqualFunc(img.Brokers, asked, sameProcess) {
			err := c.raiseFloor(ctx)
			if err == nil && l.Leader == c.Broker.ID && l.Ready {
				err = c.raiseRelease(ctx, img)
			}
			if err != nil && ctx.Err() == nil {
				c.Logger.Warn("could not raise the feature levels, trying again", "err", err)
			}
			asked, again = img.Brokers, time.After(upgradeInterval)
			tried()
		}
		select {
		case <-imageChanged:
		case <-leaderChanged:
			asked = nil
		case <-again:
			asked = nil
		case <-ctx.Done():
		}
	}
}

// raiseRelease raises the cluster to the level of this release if all nodes agree.
func (c *Controller) raiseRelease(ctx context.Context, img *metadata.Image) error {
	processes, raised := c.askProcesses(ctx, img), false
	err := c.change(ctx, func(img *metadata.Image) []metadata.Record {
		records := c.Decider.Upgrade(img, processes)
		raised = len(records) > 0
		return records
	})
	if err == nil && raised {
		c.Logger.Info("all nodes run this release, and the upgrade is final",
			metadata.FeatureRelease, metadata.ReleaseLevel)
	}
	return err
}

func sameProcess(a, b metadata.Broker) bool { return a.Incarnation == b.Incarnation }

// askProcesses returns the answers of the brokers. One of the last release gives none.
func (c *Controller) askProcesses(ctx context.Context, img *metadata.Image) map[raft.NodeID]metadata.Process {
	all := map[raft.NodeID]metadata.Process{c.Broker.ID: c.process()}
	peer.CallEach(ctx, c.Peers, slices.Collect(maps.Keys(img.Brokers)), processService, peer.Empty{},
		func(node raft.NodeID, p process, err error) {
			if err == nil {
				all[node] = metadata.Process(p)
			}
		})
	return all
}

func (c *Controller) process() metadata.Process {
	return metadata.Process{
		Incarnation: c.Broker.Incarnation, HoldsUpgrade: c.Decider.Config.HoldUpgrade, Declared: c.Decider.Declared,
	}
}

const processService peer.Service[peer.Empty, process] = peer.Process

// serveProcess tells the controller about this process.
func (c *Controller) serveProcess(context.Context, raft.NodeID, peer.Empty) (process, error) {
	return process(c.process()), nil
}

// process is a metadata.Process as a message.
type process metadata.Process

// Fields implements wire.Message.
func (p *process) Fields(f *wire.Fields) {
	wire.ID(f, &p.Incarnation)
	f.Bool(&p.HoldsUpgrade)
	wire.Entries(f, (*map[string]string)(&p.Declared), func(key, value *string) {
		f.Str(key)
		f.Str(value)
	})
}
