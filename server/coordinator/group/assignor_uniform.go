package group

import (
	"container/heap"
	"slices"
)

// assignUniform gives all members about the same number of partitions, over all topics together,
// and moves as few partitions as possible. If all members subscribe to the same topics, their
// numbers of partitions differ by one at most. Otherwise no partition could move to a subscriber
// that has at least two partitions fewer than the partition's owner.
func assignUniform(in assignorInput) []assignment {
	u := newUniform(in)
	u.keep()
	u.distribute()
	u.balance()
	result := make([]assignment, len(in.members))
	for i := range result {
		result[i] = assignment{}
	}
	for _, topic := range sortedTopics(u.owner) {
		for partition, i := range u.owner[topic] {
			result[i][topic] = append(result[i][topic], int32(partition))
		}
	}
	return result
}

// uniform is the state of computing an assignment. Members are indexes.
type uniform struct {
	in      assignorInput
	cohorts []*cohort             // the members of each are a loadHeap
	readers map[topicID][]*cohort // by topic
	topics  []topicID             // subscribed topics, ordered by id
	owner   map[topicID][]int     // by partition; nobody if there is none
	load    []int                 // number of partitions by member
	cohort  []*cohort             // by member
	place   []int                 // by member: its index in its cohort's members
	quota   int                   // partitions of a member at least, if all subscribe to the same topics
	extra   int                   // members that get one partition more than quota
}

const nobody = -1

func newUniform(in assignorInput) *uniform {
	n := len(in.members)
	u := &uniform{
		in: in, owner: map[topicID][]int{}, load: make([]int, n), cohort: make([]*cohort, n), place: make([]int, n),
	}
	u.cohorts, u.readers = cohortsOf(in.members)
	for _, c := range u.cohorts {
		for place, i := range c.members {
			u.cohort[i], u.place[i] = c, place
		}
	}
	u.topics = sortedTopics(u.readers)
	for _, topic := range u.topics {
		owners := make([]int, in.partitions[topic])
		for partition := range owners {
			owners[partition] = nobody
		}
		u.owner[topic] = owners
	}
	return u
}

// same reports whether all members subscribe to the same topics.
func (u *uniform) same() bool {
	return !slices.ContainsFunc(u.cohorts, func(c *cohort) bool { return !slices.Equal(c.topics, u.cohorts[0].topics) })
}

// keep gives members the partitions that they had before and still subscribe to. If all members
// subscribe to the same topics, their final numbers of partitions are known, and keep stays within
// them.
func (u *uniform) keep() {
	limit := func() int { return int(^uint(0) >> 1) }
	taken := func(int) {}
	if n := len(u.in.members); n > 0 && u.same() {
		total := 0
		for _, topic := range u.topics {
			total += len(u.owner[topic])
		}
		u.quota, u.extra = total/n, total%n
		extra := u.extra
		limit = func() int {
			if extra > 0 {
				return u.quota + 1
			}
			return u.quota
		}
		taken = func(load int) {
			if load > u.quota {
				extra--
			}
		}
	}
	for i := range u.in.members {
		m := &u.in.members[i]
		for _, topic := range sortedTopics(m.previous) {
			if _, subscribes := slices.BinarySearchFunc(m.topics, topic, compareTopics); !subscribes {
				continue
			}
			owners := u.owner[topic]
			for _, partition := range m.previous[topic] {
				if int(partition) < len(owners) && owners[partition] == nobody && u.load[i] < limit() {
					owners[partition] = i
					u.addLoad(i, 1)
				}
			}
		}
		taken(u.load[i])
	}
}

// distribute assigns each partition without an owner to the subscriber with the fewest partitions.
// Topics with few subscribers go first, because they have the least choice.
func (u *uniform) distribute() {
	subscribers := make(map[topicID]int, len(u.topics))
	for topic, cohorts := range u.readers {
		subscribers[topic] = countMembersOf(cohorts)
	}
	order := slices.Clone(u.topics)
	slices.SortStableFunc(order, func(a, b topicID) int { return subscribers[a] - subscribers[b] })
	for _, topic := range order {
		owners, readers := u.owner[topic], &cohortHeap{u: u, cohorts: u.readers[topic]}
		heap.Init(readers)
		for partition, owner := range owners {
			if owner == nobody {
				owners[partition] = readers.cohorts[0].members[0]
				u.addLoad(owners[partition], 1)
				heap.Fix(readers, 0)
			}
		}
	}
}

// maxBalanceSteps limits the comparisons of balance to a fraction of a second. Only thousands of
// different subscriptions need more. The next assignment of such a group goes on from this one.
const maxBalanceSteps = 50_000_000

// balance moves a partition from its owner to a subscriber that has at least two partitions fewer,
// until there is none. It ends, because each move lowers the sum of the squares of the loads.
func (u *uniform) balance() {
	for moved, steps := true, 0; moved; {
		moved = false
		for _, topic := range u.topics {
			owners, cohorts := u.owner[topic], u.readers[topic]
			least := u.leastLoaded(cohorts)
			steps += len(cohorts) + len(owners)
			for partition, owner := range owners {
				if u.load[owner] < u.load[least]+2 {
					continue
				}
				if steps += len(cohorts); steps > maxBalanceSteps {
					return
				}
				owners[partition], moved = least, true
				u.addLoad(least, 1)
				u.addLoad(owner, -1)
				least = u.leastLoaded(cohorts)
			}
		}
	}
}

// leastLoaded returns the member of the cohorts that has the fewest partitions.
func (u *uniform) leastLoaded(cohorts []*cohort) int {
	least := cohorts[0].members[0]
	for _, c := range cohorts[1:] {
		if u.less(c.members[0], least) {
			least = c.members[0]
		}
	}
	return least
}

// less orders members by their numbers of partitions, and then by index.
func (u *uniform) less(a, b int) bool {
	return u.load[a] < u.load[b] || u.load[a] == u.load[b] && a < b
}

// addLoad changes a member's number of partitions, and moves it to its place in its cohort's heap.
func (u *uniform) addLoad(member, n int) {
	u.load[member] += n
	heap.Fix(loadHeap{u: u, members: u.cohort[member].members}, u.place[member])
}

// fixedSize completes heap.Interface for a heap that neither grows nor shrinks.
type fixedSize struct{}

func (fixedSize) Push(any) {}
func (fixedSize) Pop() any { return nil }

// loadHeap orders the members of a cohort by their loads.
type loadHeap struct {
	fixedSize

	u       *uniform
	members []int
}

func (h loadHeap) Len() int           { return len(h.members) }
func (h loadHeap) Less(i, j int) bool { return h.u.less(h.members[i], h.members[j]) }

func (h loadHeap) Swap(i, j int) {
	h.members[i], h.members[j] = h.members[j], h.members[i]
	h.u.place[h.members[i]], h.u.place[h.members[j]] = i, j
}

// cohortHeap orders cohorts by their least loaded members.
type cohortHeap struct {
	fixedSize

	u       *uniform
	cohorts []*cohort
}

func (h *cohortHeap) Len() int      { return len(h.cohorts) }
func (h *cohortHeap) Swap(i, j int) { h.cohorts[i], h.cohorts[j] = h.cohorts[j], h.cohorts[i] }

func (h *cohortHeap) Less(i, j int) bool {
	return h.u.less(h.cohorts[i].members[0], h.cohorts[j].members[0])
}
