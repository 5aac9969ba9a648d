package archiver

import (
	"context"
	"fmt"
	"slices"
	"time"

	"balsa/internal/human"
	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/archive/backup"
	"balsa/server/archive/health"
	"balsa/server/archive/lease"
)

// proof is this node's knowledge about the backup of the whole cluster.
type proof struct {
	archive     uint64 // Report.Archive of the reports that it rests on
	suspectUpTo int64  // their Report.SuspectUpTo
	point       int64  // ms since 1970; 0: none that allows for that
	// reported is the latest point that the store alone proves. waiting is a later one, or 0.
	reported, waiting int64
	lacking           []raft.GroupID
}

const (
	// askInterval is how often a node asks the others for their state.
	askInterval = backup.Period / 3
	// storeInterval is how often it looks whether a busy node writes to the same place.
	storeInterval = time.Minute
)

// storeCheck is the last finding whether another node writes to this node's store.
type storeCheck struct {
	process string
	checked time.Time
	same    bool
}

// watchCluster joins the reports of all nodes to a proof, until ctx ends.
func (a *Archiver) watchCluster(ctx context.Context, c Cluster) {
	checks := map[raft.NodeID]storeCheck{}
	var peers map[raft.NodeID]*nodeState
	var all leases
	defer a.deleted.save()
	timers.Every(ctx, askInterval, func() {
		a.deleted.save()
		w := a.running.Load()
		if w == nil {
			return
		}
		var reports []*backup.Report
		peers = a.askPeers(ctx, c, peers)
		idle := a.lease.State().Idle
		for node, s := range peers {
			if !s.lease.Held {
				continue
			}
			idle = idle && s.lease.Idle
			if checks[node] = a.checkStore(ctx, node, &s.lease, checks[node]); checks[node].same {
				reports = append(reports, &s.backup)
			}
		}
		if a.idle.Store(idle); !idle {
			a.lease.Recheck()
		}
		if w.backup != nil {
			all = a.leasesOf(peers, all)
			a.confirm(w, reports, all)
		}
	})
}

// checkStore compares a node's word with its lease in this node's store. The claim cannot tell an
// archive from a copy of it.
func (a *Archiver) checkStore(ctx context.Context, node raft.NodeID, told *lease.State, last storeCheck) storeCheck {
	version, interval := told.Version, storeInterval
	if version.Sequence = max(version.Sequence, told.Sequence); !last.same {
		interval = longestPause
	}
	if last.process == version.Process && (time.Since(last.checked) < interval || last.same && told.Idle) {
		return last
	}
	l, err := lease.Read(ctx, a.store, int32(node))
	now := storeCheck{process: version.Process, checked: time.Now()}
	if err != nil {
		now.same = last.same && last.process == version.Process // the renewal of the lease reports the error
		return now
	}
	now.same = l != nil && (l.Process == version.Process && l.Sequence >= version.Sequence || l.Sequence > version.Sequence)
	// The first miss may be a lease that the store has lost, and that its node writes again.
	if now.same || !last.same && last.process == version.Process {
		if !now.same {
			err = fmt.Errorf("it and node %d write to different places, such as copies of %s: all nodes need the same archive",
				a.Settings.NodeID, a.store.Location)
		}
		a.health.Report(health.Open, fmt.Sprint("node ", node), err)
	}
	return now
}

// leasesOf adds this node, and the peers that have not answered, to the states of the other peers.
func (a *Archiver) leasesOf(peers map[raft.NodeID]*nodeState, before leases) leases {
	all := leases{}
	for node := range a.Machine.Image().Brokers {
		last := before[node]
		last.Held = false
		all[node] = last
	}
	for node, s := range peers {
		all[node] = s.lease
	}
	all[raft.NodeID(a.Settings.NodeID)] = a.state().lease
	return all
}

// confirm adds this node's report to those of the others, and stores the proof.
func (a *Archiver) confirm(w *workers, reports []*backup.Report, all leases) {
	reports = slices.DeleteFunc(reports, func(r *backup.Report) bool { return r.Archive != w.claim.ID() })
	for _, r := range reports {
		w.backup.Suspect(r.SuspectUpTo)
	}
	w.backup.Suspect(a.orderedSnapshots())
	own := w.backup.Report()
	reports = slices.DeleteFunc(append(reports, own), func(r *backup.Report) bool { return r.SuspectUpTo != own.SuspectUpTo })
	next := &proof{archive: own.Archive, suspectUpTo: own.SuspectUpTo}
	broken := slices.ContainsFunc(reports, func(r *backup.Report) bool { return r.LacksSegments })
	if last := a.proof.Load(); last.holdsFor(own) && !broken && last.point <= time.Now().UnixMilli() {
		*next = *last
	}
	point, lacking := w.confirmer.Confirm(reports)
	next.lacking = lacking
	next.advance(point, all)
	a.proof.Store(next)
	if next.point > 0 {
		before := a.lease.Progress()
		endsGap := next.point-before.Point() > lease.SpanGap.Milliseconds() // readers should learn that at once
		// One node's lease suffices, and each renewal costs requests.
		needed := next.point > before.Point() && next.reported < next.point &&
			all.isFirst(raft.NodeID(a.Settings.NodeID))
		retention := max(a.retention(), backup.Retention(a.freezes().Retention()))
		expired := next.point - retention.Keep().Milliseconds()
		a.lease.Publish(endsGap || needed, func(p *lease.Progress) {
			p.Forget(expired)
			p.Confirm(next.point, time.Now())
		})
	}
}

// holdsFor reports whether a proof allows for all that a report knows. p may be nil.
func (p *proof) holdsFor(r *backup.Report) bool {
	return p != nil && p.archive == r.Archive && p.suspectUpTo == r.SuspectUpTo
}

// describeLacking names one of some groups, and counts the others.
func (a *Archiver) describeLacking(groups []raft.GroupID) string {
	image := a.Machine.Image()
	var names []string
	for _, id := range groups {
		if t := image.TopicByID(id.Topic); t != nil {
			names = append(names, fmt.Sprintf("%s-%d", t.Name, id.Partition))
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return names[0]
	}
	// The last name is seldom that of an internal topic.
	return slices.Max(names) + " and " + human.Plural(int64(len(names)-1), "other partition")
}
