package group

import (
	"cmp"
	"slices"
)

// assignorInput is the input of a server-side assignor.
type assignorInput struct {
	members    []assignorMember // ordered by id
	partitions map[topicID]int32
}

// assignorMember holds the properties of a member that assignors use.
type assignorMember struct {
	id         string
	instanceID *string
	previous   assignment // target assignment so far
	// topics are the existing topics that it subscribes to, ordered by id. Members with the same
	// subscription share the slice.
	topics []topicID
}

// assignor computes the target assignment of each member, in the order of the input's members. It
// assigns every partition of every subscribed topic to exactly one subscriber. The result depends
// on the input only.
type assignor func(in assignorInput) []assignment

// Names of the server-side assignors (group.consumer.assignors).
const (
	assignorUniform = "uniform"
	assignorRange   = "range"
)

func assignorNamed(name string) assignor {
	switch name {
	case assignorUniform:
		return assignUniform
	case assignorRange:
		return assignRanges
	}
	return nil
}

// cohort holds the members with the same subscription. Assignors work with cohorts, because one
// regular expression can give thousands of topics to each of thousands of members.
type cohort struct {
	topics  []topicID
	members []int // indexes, in the order of cohortsOf's argument
}

// cohortsOf groups the members that share a slice of topics. It also returns the cohorts that
// subscribe to each topic.
func cohortsOf(members []assignorMember) (all []*cohort, byTopic map[topicID][]*cohort) {
	type slice struct {
		first *topicID
		size  int
	}
	known, byTopic := map[slice]*cohort{}, map[topicID][]*cohort{}
	for i := range members {
		topics := members[i].topics
		key := slice{size: len(topics)}
		if len(topics) > 0 {
			key.first = &topics[0]
		}
		c := known[key]
		if c == nil {
			c = &cohort{topics: topics}
			known[key], all = c, append(all, c)
			for _, topic := range topics {
				byTopic[topic] = append(byTopic[topic], c)
			}
		}
		c.members = append(c.members, i)
	}
	return all, byTopic
}

func countMembersOf(cohorts []*cohort) (n int) {
	for _, c := range cohorts {
		n += len(c.members)
	}
	return n
}

// assignRanges divides each topic separately: each member gets a range of its partitions, and the
// ranges are as equal as possible. Members with the same topics get the same partitions of each
// topic, which joins rely on. Members are ordered by instance id, then by member id, so that static
// members keep their ranges across restarts.
func assignRanges(in assignorInput) []assignment {
	order := make([]int, len(in.members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		a, b := &in.members[i], &in.members[j]
		switch {
		case a.instanceID != nil && b.instanceID != nil:
			return cmp.Compare(*a.instanceID, *b.instanceID)
		case a.instanceID != nil:
			return -1
		case b.instanceID != nil:
			return 1
		}
		return cmp.Compare(a.id, b.id)
	})
	ordered, result := make([]assignorMember, len(order)), make([]assignment, len(order))
	for place, i := range order {
		ordered[place], result[i] = in.members[i], assignment{}
	}
	_, byTopic := cohortsOf(ordered)
	for topic, cohorts := range byTopic {
		count, next := int(in.partitions[topic]), int32(0)
		readers := firstMembers(cohorts, count)
		for n, place := range readers {
			quota := count / len(readers)
			if n < count%len(readers) {
				quota++
			}
			a := result[order[place]]
			for range quota {
				a[topic] = append(a[topic], next)
				next++
			}
		}
	}
	return result
}

// firstMembers returns up to n members of the cohorts: those with the lowest indexes, in order.
func firstMembers(cohorts []*cohort, n int) (first []int) {
	for _, c := range cohorts {
		first = append(first, c.members[:min(n, len(c.members))]...)
	}
	slices.Sort(first)
	return first[:min(n, len(first))]
}
