package group

import "slices"

// assignorSimple is the name of the assignor of share groups (group.share.assignors).
const assignorSimple = "simple"

// assignSimple is the assignor of share groups, in which several members can have the same
// partition. Every partition of a subscribed topic gets at least one member, and every member at
// least one partition. If there are fewer partitions than members, about the same number of members
// share each partition. Within these rules the assignor moves as few partitions as possible.
//
// in.partitions lists the partitions that can be assigned, which may be fewer than the topic has.
func assignSimple(in simpleInput) []assignment {
	result := make([]assignment, len(in.members))
	for i := range result {
		result[i] = assignment{}
	}
	if in.same() {
		everybody := make([]int, len(in.members))
		for i := range everybody {
			everybody[i] = i
		}
		if len(everybody) > 0 {
			in.divide(in.members[0].topics, everybody, result)
		}
		return result
	}
	readers := in.readers()
	for _, topic := range sortedTopics(readers) {
		in.divide([]topicID{topic}, readers[topic], result)
	}
	return result
}

// simpleInput is the input of assignSimple.
type simpleInput struct {
	members    []assignorMember // ordered by id
	partitions assignment
}

// same reports whether all members subscribe to the same topics.
func (in *simpleInput) same() bool {
	return !slices.ContainsFunc(in.members, func(m assignorMember) bool { return !slices.Equal(m.topics, in.members[0].topics) })
}

// readers returns, by topic, the indexes of the members that read it.
func (in *simpleInput) readers() map[topicID][]int {
	readers := map[topicID][]int{}
	for i := range in.members {
		for _, topic := range in.members[i].topics {
			readers[topic] = append(readers[topic], i)
		}
	}
	return readers
}

// divide divides the partitions of topics among readers, which are members that all subscribe to
// them.
func (in *simpleInput) divide(topics []topicID, readers []int, result []assignment) {
	s := division{held: make([]int, len(readers))}
	for _, topic := range topics {
		for _, partition := range in.partitions[topic] {
			s.partitions = append(s.partitions, sharedPartition{topic: topic, partition: partition})
		}
	}
	if len(s.partitions) == 0 {
		return
	}
	s.most = (len(readers) + len(s.partitions) - 1) / len(s.partitions)
	total := s.most * len(s.partitions)
	s.quota, s.extra = total/len(readers), total%len(readers)
	in.keep(&s, topics, readers)
	s.fill(s.quota)
	s.fill(s.quota + 1)
	for i := range s.partitions {
		p := &s.partitions[i]
		for _, reader := range p.readers {
			a := result[readers[reader]]
			a[p.topic] = append(a[p.topic], p.partition)
		}
	}
}

// keep gives members the partitions that they had before, within the limits.
func (in *simpleInput) keep(s *division, topics []topicID, readers []int) {
	for reader, i := range readers {
		first := 0 // of the topic, in s.partitions
		for _, topic := range topics {
			for _, partition := range in.members[i].previous[topic] {
				if n, found := slices.BinarySearch(in.partitions[topic], partition); found {
					s.give(reader, &s.partitions[first+n])
				}
			}
			first += len(in.partitions[topic])
		}
	}
}

// division is the state of dividing some partitions among their readers. Readers are indexes.
type division struct {
	partitions []sharedPartition
	most       int   // members of a partition at most
	quota      int   // partitions of a reader at least
	extra      int   // readers that can have one partition more than quota
	held       []int // number of partitions by reader
}

type sharedPartition struct {
	topic     topicID
	partition int32
	readers   []int
}

// give assigns a partition to a reader, unless one of them is at its limit.
func (s *division) give(reader int, p *sharedPartition) bool {
	switch {
	case len(p.readers) >= s.most || s.held[reader] > s.quota:
		return false
	case s.held[reader] == s.quota && s.extra == 0:
		return false
	case s.held[reader] == s.quota:
		s.extra--
	}
	p.readers = append(p.readers, reader)
	s.held[reader]++
	return true
}

// fill assigns partitions that have too few readers, round-robin, to the readers below limit. A
// partition stays as it is if all of those readers have it already: it has a reader, and it is more
// important to divide the other partitions fairly.
func (s *division) fill(limit int) {
	var hungry []int
	for reader, held := range s.held {
		if held < limit {
			hungry = append(hungry, reader)
		}
	}
	next := 0
	for i := range s.partitions {
		p := &s.partitions[i]
		for tried := 0; len(p.readers) < s.most && tried < len(hungry); {
			next %= len(hungry)
			reader := hungry[next]
			if slices.Contains(p.readers, reader) || !s.give(reader, p) {
				tried++
				next++
				continue
			}
			tried = 0
			if s.held[reader] >= limit {
				hungry = slices.Delete(hungry, next, next+1)
			} else {
				next++
			}
		}
	}
}
