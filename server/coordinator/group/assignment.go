package group

import (
	"maps"
	"slices"
)

// topicID is a topic's UUID.
type topicID = [16]byte

// partitionSet is a set of partitions, grouped by a key: a topic id, or a taskKind in streams
// groups. Lists are in ascending order and not empty. A set does not change once a record or a
// member has it.
type partitionSet[K comparable] map[K][]int32

// heldSet is the set of partitions that a member has. Each has the member epoch in which it was
// assigned (KIP-1251). A set does not change once a member has it.
type heldSet[K comparable] map[K]map[int32]int32

// assignment and ownership are sets of partitions of topics.
type (
	assignment = partitionSet[topicID]
	ownership  = heldSet[topicID]
)

func (a partitionSet[K]) has(of K, partition int32) bool {
	_, found := slices.BinarySearch(a[of], partition)
	return found
}

func (a partitionSet[K]) equal(b partitionSet[K]) bool { return maps.EqualFunc(a, b, slices.Equal) }

// with returns the union of two sets.
func (a partitionSet[K]) with(b partitionSet[K]) partitionSet[K] {
	if len(b) == 0 {
		return a
	}
	union := make(partitionSet[K], len(a)+len(b))
	maps.Copy(union, a)
	for topic, partitions := range b {
		merged := slices.Concat(union[topic], partitions)
		slices.Sort(merged)
		union[topic] = slices.Compact(merged)
	}
	return union
}

// without returns the partitions of a that are not in b.
func (a partitionSet[K]) without(b partitionSet[K]) partitionSet[K] {
	rest := maps.Clone(a)
	for topic := range b {
		kept := slices.DeleteFunc(slices.Clone(a[topic]), func(partition int32) bool { return b.has(topic, partition) })
		if len(kept) > 0 {
			rest[topic] = kept
		} else {
			delete(rest, topic)
		}
	}
	return rest
}

func (a partitionSet[K]) count() (n int) {
	for _, partitions := range a {
		n += len(partitions)
	}
	return n
}

func (o heldSet[K]) has(of K, partition int32) bool {
	_, ok := o[of][partition]
	return ok
}

// contains reports whether the set has all partitions of a. It returns false if a is nil.
func (o heldSet[K]) contains(a *partitionSet[K]) bool {
	if a == nil {
		return false
	}
	for key, partitions := range *a {
		for _, partition := range partitions {
			if !o.has(key, partition) {
				return false
			}
		}
	}
	return true
}

func (o heldSet[K]) add(of K, partition, epoch int32) {
	if o[of] == nil {
		o[of] = map[int32]int32{}
	}
	o[of][partition] = epoch
}

// samePartitions compares two sets without their epochs.
func (o heldSet[K]) samePartitions(other heldSet[K]) bool {
	return maps.EqualFunc(o, other, func(a, b map[int32]int32) bool {
		if len(a) != len(b) {
			return false
		}
		for partition := range a {
			if _, ok := b[partition]; !ok {
				return false
			}
		}
		return true
	})
}

func (o heldSet[K]) equal(other heldSet[K]) bool {
	return maps.EqualFunc(o, other, func(a, b map[int32]int32) bool { return maps.Equal(a, b) })
}

// partitions returns the set without its epochs.
func (o heldSet[K]) partitions() partitionSet[K] {
	a := make(partitionSet[K], len(o))
	for topic, partitions := range o {
		a[topic] = slices.Sorted(maps.Keys(partitions))
	}
	return a
}

// sortedTopics returns the keys of m in ascending order.
func sortedTopics[V any](m map[topicID]V) []topicID {
	return slices.SortedFunc(maps.Keys(m), compareTopics)
}

func compareTopics(a, b topicID) int { return slices.Compare(a[:], b[:]) }
