package operator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"balsa/internal/human"
)

// Tally counts partitions by their health. Its JSON fields are named differently from Health's,
// because scripts also search the output as text.
type Tally struct {
	Partitions      int `json:"total"`
	UnderReplicated int `json:"lacking_replicas"`
	Leaderless      int `json:"lacking_leader"`
}

// UserTally counts the partitions of the users' topics that the client may describe.
func (h *Health) UserTally() Tally {
	others := h.OtherTally()
	return Tally{h.Partitions, h.UnderReplicated - others.UnderReplicated, h.Leaderless - others.Leaderless}
}

// OtherTally counts the partitions that UserTally leaves out. OtherKind says which they are.
func (h *Health) OtherTally() Tally { return cmp.Or(h.Internal, h.hidden) }

// OtherKind is "internal", or "hidden" for a client that may not describe all topics.
func (h *Health) OtherKind() string {
	if h.Hidden > 0 {
		return "hidden"
	}
	return "internal"
}

// PartitionProblems returns a sentence for each kind of trouble with partitions, the worst first.
func (h *Health) PartitionProblems() (problems []string) {
	users, others := h.UserTally(), h.OtherTally()
	add := func(ofUsers, ofOthers int, problem string) {
		var parts []string
		if ofUsers > 0 {
			parts = append(parts, fmt.Sprint(ofUsers, " of ", human.Plural(int64(users.Partitions), "partition")))
		}
		if ofOthers > 0 {
			all := human.Plural(int64(others.Partitions), h.OtherKind()+" partition")
			parts = append(parts, fmt.Sprint(ofOthers, " of ", all))
		}
		if len(parts) > 0 {
			problems = append(problems, strings.Join(parts, " and ")+" "+problem)
		}
	}
	add(users.Leaderless, others.Leaderless, "without a leader: they accept and serve nothing")
	add(h.Unwritable, 0,
		"with fewer replicas in sync than min.insync.replicas: producing with acks=all is refused or waits")
	add(users.UnderReplicated, others.UnderReplicated, "under-replicated: another failure may stop them")
	return problems
}

// Internal says whether the partition belongs to an internal topic.
func (t Troubled) Internal() bool { return slices.Contains(InternalTopics(), t.Topic) }

// sortTroubled puts the users' topics first, and among them the partitions without a leader. Lists
// show only their beginning.
func sortTroubled(troubled []Troubled) {
	rank := func(t Troubled) (n int) {
		if t.Internal() {
			n += 2
		}
		if t.Leader >= 0 {
			n++
		}
		return n
	}
	slices.SortFunc(troubled, func(a, b Troubled) int {
		return cmp.Or(rank(a)-rank(b), Partition{a.Topic, a.Partition}.compare(Partition{b.Topic, b.Partition}))
	})
}
