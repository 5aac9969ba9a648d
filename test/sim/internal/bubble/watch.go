package bubble

import (
	"context"
	"slices"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/test/internal/check"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

const lookInterval = 100 * time.Millisecond

// watch looks into the brokers while they run, for the promises that no client can check.
func (w *World) watch(ctx context.Context) {
	available := availability{w, map[int32]int64{}, map[raft.GroupID]time.Duration{}}
	synced := inSync{World: w, seenOut: map[view]time.Duration{}}
	space := newSpace(w)
	image := metadata.NewImage()
	for looks := 0; timers.Sleep(ctx, lookInterval); looks++ {
		// Brokers that have just started know nothing until the metadata has a leader.
		if s := w.newest(); s != nil && s.Image().Version > image.Version {
			image = s.Image()
		}
		synced.look(image, w.Env.History.Now())
		if looks%5 == 0 {
			available.look(image, w.Env.History.Now())
			space.look(image, w.Env.History.Now())
			if w.archive != nil {
				w.archive.look(image)
			}
		}
	}
}

// Acknowledged implements work.Cluster. It checks that the record is on a majority of disks.
func (w *World) Acknowledged(send *history.Event) {
	if w.plan.Settings.LazyFlush {
		return
	}
	copies := 0
	for _, n := range w.allNodes() {
		if n.disk.HasDurable(send.ID) {
			copies++
		}
	}
	majority := w.plan.Replicas/2 + 1
	if w.plan.Has(plan.Reassign) || w.plan.Has(plan.LoseDisk) || w.plan.Has(plan.Damage) {
		majority = 2 // the partition may have three voters now
	}
	if copies < majority {
		w.ViolateAt(check.NotDurable, send, "%s was acknowledged when an fsync had covered it on %d disks", send.ID, copies)
	}
}

// Asks implements work.Cluster. It checks that a request waits for a leader that is getting ready.
func (w *World) Asks(node int32, topic [16]byte, partition int32) (refused func()) {
	id, began := raft.GroupID{Topic: topic, Partition: partition}, time.Now()
	before := w.leadership(node, id)
	return func() {
		const wait = time.Second // of a request for a new leader
		slow := slices.ContainsFunc(w.plan.Steps, func(s plan.Step) bool { return s.Kind.IsStall() || s.Kind == plan.Busy })
		if before.Leader != raft.NodeID(node) || before.Ready || w.leadership(node, id) != before || slow {
			return
		}
		// A leader that gets ready has led all the time.
		for ; time.Since(began) < wait && w.leadership(node, id) == before; time.Sleep(time.Millisecond) {
		}
		if now := w.leadership(node, id); now.Ready && now.Epoch == before.Epoch && time.Since(began) < wait {
			w.Violate(check.ClientError, "node %d refuses a request for %v at once, although it was just elected in epoch %d", node, id, before.Epoch)
		}
	}
}
