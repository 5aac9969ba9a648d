package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"balsa/protocol/rules/recoveryplan"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// replicas are the remains of one group, by node.
type replicas map[raft.NodeID]*partition.Remains

// hasMajority reports whether the group has a leader, or can elect one. assigned stands in for the voters
// of a replica that has never opened.
func (all replicas) hasMajority(assigned []raft.NodeID) bool {
	votes := func(r *partition.Remains) bool { return r != nil && r.Unreadable == "" && !r.Joining }
	for id, candidate := range all {
		voters, supporters := candidate.Voters, 0
		if voters == nil {
			voters = assigned
		}
		for _, v := range voters {
			if votes(all[v]) && !candidate.Behind(&all[v].Standing) {
				supporters++
			}
		}
		if candidate.Leads || votes(candidate) && slices.Contains(voters, id) && 2*supporters > len(voters) {
			return true
		}
	}
	return false
}

// best returns the node with the most up-to-date usable log, or NoNode.
//
// Older copies may have elected a leader among themselves, so a later epoch proves nothing for a joiner. It
// must also have more records than the best voter. The image of a former sole voter must have more than all.
func (all replicas) best() raft.NodeID {
	const voter, joiner, soleVoter = 0, 1, 2
	classOf := func(id raft.NodeID) int {
		switch r := all[id]; {
		case !r.Joining:
			return voter
		case slices.Equal(r.Voters, []raft.NodeID{id}):
			return soleVoter
		}
		return joiner
	}
	best := raft.NoNode
	for class := voter; class <= soleVoter; class++ {
		trusted := all[best]
		for _, id := range slices.Sorted(maps.Keys(all)) {
			switch r, b := all[id], all[best]; {
			case classOf(id) != class, r.Unreadable != "", r.Incomplete:
			case b == nil, b.Behind(&r.Standing) && (!trusted.HasEntries() || r.End > trusted.End):
				best = id
			}
		}
	}
	return best
}

// forked returns the nodes whose logs may have other records than that of the best one. A voter that is behind
// a joiner counts too: two histories can have entries with the same index and epoch.
func (all replicas) forked(best raft.NodeID) (nodes []raft.NodeID) {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		r, b := all[id], all[best]
		if id != best && r.HasEntries() && (r.RecordEpoch > b.LastEpoch || b.Joining && !r.Joining) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// revival is the order to make one replica the leader of its group.
type revival struct {
	Group raft.GroupID  `json:"group"`
	Node  raft.NodeID   `json:"node"`
	Seen  raft.Standing `json:"seen"`
	End   int64         `json:"end"`
	Empty bool          `json:"empty,omitzero"`
	// Forked has the nodes that put their logs aside, see replicas.forked.
	Forked []raft.NodeID `json:"forked,omitempty"`
}

// plan is the result of a survey.
type plan struct {
	recoveryplan.Plan
	*survey
	term     uint64 // for raft.Group.Force
	revivals []revival
	stranded map[raft.GroupID]bool
}

// plan decides the fate of each group. empty is recoveryplan.Request.Empty.
func (s *survey) plan(empty bool) *plan {
	p := &plan{survey: s, stranded: map[raft.GroupID]bool{}, Plan: recoveryplan.Plan{
		Cluster: s.image.ClusterID, Lost: s.describe(s.silent), Survivors: s.describe(s.nodes()),
		Joiners: []int32{}, Partitions: []recoveryplan.Partition{},
		Archive: s.image.Feature(metadata.FeatureArchive) > 0,
	}}
	if !s.metadata().hasMajority(nil) {
		p.MetadataFrom = new(int32(s.latest))
	}
	byGroup := map[raft.GroupID]replicas{}
	for _, id := range s.nodes() {
		r := s.reports[id]
		if p.term = max(p.term, r.Metadata.Term, r.Directory.Term); r.Directory.Joining {
			p.Joiners = append(p.Joiners, int32(id))
		}
		if r.Directory.Refused {
			p.Refused = append(p.Refused, int32(id))
		}
		for _, remains := range r.Replicas {
			if byGroup[remains.Group] == nil {
				byGroup[remains.Group] = replicas{}
			}
			byGroup[remains.Group][id], p.term = remains, max(p.term, remains.Term)
		}
	}
	p.term += recoveryplan.TermMargin
	for _, t := range s.image.SortedTopics() {
		for n, placed := range t.Partitions {
			id := raft.GroupID{Topic: t.ID, Partition: int32(n)}
			if s.image.Routing.Queue(t.Name).IsExclusive() {
				p.stranded[id] = true // it is deleted when its connection is gone
			} else if left := s.assigned(placed, byGroup[id]); !left.hasMajority(placed.Original()) {
				if !left[left.best()].HasEntries() {
					maps.Copy(left, byGroup[id]) // a node that missed a reassignment may have the last copy
				}
				p.add(t, id, left, empty || t.Internal())
			}
		}
	}
	return p
}

// assigned returns the replicas that the answering nodes have or will open.
func (s *survey) assigned(placed metadata.Partition, stored replicas) replicas {
	left := replicas{}
	for _, id := range placed.Replicas {
		if r := s.reports[id]; r != nil {
			joins := r.Directory.Joining || slices.Contains(placed.Adding, id)
			left[id] = cmp.Or(stored[id], &partition.Remains{Standing: raft.Standing{Joining: joins}})
		}
	}
	return left
}

// add decides the fate of a partition without a majority.
func (p *plan) add(t *metadata.Topic, id raft.GroupID, left replicas, mayEmpty bool) {
	one := recoveryplan.Partition{Topic: t.Name, Partition: id.Partition, Internal: t.Internal()}
	node, obstacle := left.best(), left.obstacle()
	switch r := left[node]; {
	case obstacle != "":
		one.Action, one.Note = recoveryplan.Stranded, obstacle
	case r.HasEntries(), r != nil && !r.Joining:
		one.Action, one.End = recoveryplan.Continue, int64(r.End)
		if r.LastRecord > 0 {
			one.LastRecord = time.UnixMilli(r.LastRecord).UTC()
		}
		if r.Joining || !slices.Contains(t.Partitions[id.Partition].Replicas, node) {
			one.Note = "an older or unfinished copy"
		}
		forked := left.forked(node)
		for _, other := range forked {
			one.Note = strings.TrimPrefix(fmt.Sprintf("%s; node %d keeps the files of another copy, which ends at %d",
				one.Note, other, left[other].End), "; ")
		}
		p.revivals = append(p.revivals, revival{Group: id, Node: node, Seen: r.Standing, End: one.End, Forked: forked})
	case mayEmpty:
		node = p.placeEmpty(id, left)
		one.Action, one.Note = recoveryplan.Empty, left.whyNone()
		p.revivals = append(p.revivals, revival{Group: id, Node: node, Empty: true})
	default:
		one.Action, one.Note = recoveryplan.Stranded, left.whyNone()
	}
	if one.Node = int32(node); one.Action == recoveryplan.Stranded {
		one.Node, p.stranded[id] = int32(raft.NoNode), true
	}
	p.Partitions = append(p.Partitions, one)
}

// obstacle names a replica that may have more than the others, but cannot be read at present.
func (all replicas) obstacle() string {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if r := all[id]; r.Unreadable != "" && !r.Damaged {
			return fmt.Sprintf("node %d cannot open its replica at present: %s", id, r.Unreadable)
		}
	}
	return ""
}

// whyNone says why no replica is usable.
func (all replicas) whyNone() string {
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if r := all[id]; r.Damaged {
			return fmt.Sprintf("the replica on node %d is damaged, and its files are kept: %s", id, r.Unreadable)
		}
	}
	return "no usable replica is left"
}

// placeEmpty returns the node on which a partition begins again: one of its own, if any answers.
func (p *plan) placeEmpty(id raft.GroupID, left replicas) raft.NodeID {
	nodes := p.nodes()
	if len(left) > 0 {
		nodes = slices.Sorted(maps.Keys(left))
	}
	return nodes[int(id.Partition)%len(nodes)]
}

func (s *survey) describe(ids []raft.NodeID) []recoveryplan.Node {
	nodes := make([]recoveryplan.Node, len(ids))
	for i, id := range ids {
		nodes[i].ID = int32(id)
		if b, ok := s.image.Brokers[id]; ok {
			nodes[i].Address = net.JoinHostPort(b.Host, fmt.Sprint(b.Port))
		}
	}
	return nodes
}
