package bubble

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/test/internal/check"
	"balsa/test/sim/internal/plan"
)

// electionLimit is how long a partition may lack a leader while a majority of its replicas is well.
// It is the 5 s after which voters look for a leader, and some rounds of elections.
const electionLimit = 12 * time.Second

// recoveryReads bounds the reads of a node that opens its logs. A busy machine defeats the read-ahead.
const recoveryReads = 5000

// harm counts the faults that may keep a node from working.
type harm struct {
	faults   atomic.Int32
	lostData atomic.Bool
	ended    atomic.Int64 // faults; a short one may begin and end between two looks
}

func (h *harm) begin(k plan.StepKind) (heal func()) {
	if k.IsStoreFault() { // the store must not keep a partition from working
		return func() {}
	}
	switch k {
	case plan.ClockJump, plan.ClockDrift, plan.Busy, plan.DropAnswers:
		return func() {}
	case plan.LoseDisk, plan.Damage:
		h.lostData.Store(true)
	}
	return h.count()
}

// count counts a fault until heal is called.
func (h *harm) count() (heal func()) {
	h.faults.Add(1)
	return func() {
		h.faults.Add(-1)
		h.ended.Add(1)
	}
}

// availability checks that a partition has a leader while a majority of its replicas is well.
type availability struct {
	*World
	ended   map[int32]int64                // harm.ended of each node at the last look
	lacking map[raft.GroupID]time.Duration // since when a partition has had no leader, and no reason for that
}

func (a *availability) look(image *metadata.Image, now time.Duration) {
	members := a.memberNodes()
	var well []raft.NodeID
	for _, n := range members {
		if ended := n.harm.ended.Load(); a.ended[n.id] != ended {
			a.ended[n.id] = ended
		} else if n.harm.faults.Load() == 0 && !n.harm.lostData.Load() && n.server() != nil {
			well = append(well, raft.NodeID(n.id))
		}
	}
	// A node that starts needs the metadata, whose voters are known only while no node comes or goes.
	hasMetadata := 2*len(well) > len(members) && len(members) == a.plan.Nodes && len(a.allNodes()) == a.plan.Nodes
	lacking := map[raft.GroupID]time.Duration{}
	for _, t := range image.Topics() {
		for number, p := range t.Partitions {
			id := raft.GroupID{Topic: t.ID, Partition: int32(number)}
			voters := slices.DeleteFunc(slices.Clone(p.Replicas), func(n raft.NodeID) bool { return !slices.Contains(well, n) })
			if !hasMetadata || 2*len(voters) <= len(p.Replicas) || len(p.Adding)+len(p.Removing) > 0 || a.hasLeader(id, p.Replicas) {
				continue
			}
			if lacking[id] = cmp.Or(a.lacking[id], now); now-lacking[id] > electionLimit+recoveryReads*a.plan.Settings.Read {
				a.Violate(check.Stuck, "%s/%d (%v) has had no leader for %v, although the nodes %v are well", t.Name, number, id, now-lacking[id], voters)
				delete(lacking, id)
			}
		}
	}
	a.lacking = lacking
}

func (a *availability) hasLeader(id raft.GroupID, replicas []raft.NodeID) bool {
	return slices.ContainsFunc(replicas, func(n raft.NodeID) bool {
		l := a.leadership(int32(n), id)
		return l.Leader == n && l.Ready
	})
}

// leadership returns the leader of a group as a node sees it.
func (w *World) leadership(node int32, id raft.GroupID) raft.Leadership {
	if s := w.node(node).server(); s != nil {
		return s.Leader(id.Topic, id.Partition)
	}
	return raft.Leadership{Leader: raft.NoNode}
}
