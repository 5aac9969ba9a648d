package history

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"

	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
)

// maxSeries limits the topics, and likewise the pairs of a group and a topic.
const maxSeries = 12_000

// report has the numbers of the partitions and the coordinator shards that one node leads.
type report struct {
	coverage   int64 // of the node's store
	shards     []int32
	partitions []partitionReport
	commits    map[key]*commitsReport
	truncated  bool // commits has only maxSeries of the pairs
}

type partitionReport struct {
	metadata.TopicPartition

	epoch      int32 // the leader epoch
	start, end int64
	shares     []shareReport
}

// shareReport is a share group in one partition.
type shareReport struct {
	reading

	group digest
}

// commitsReport is a consumer group in one topic.
type commitsReport struct {
	user, epoch uint32
	reset       bool
	offsets     []commit
}

type commit struct {
	partition int32
	offset    int64
}

// topicReport is a topic whose leaders have all reported.
type topicReport struct {
	partitions  []*partitionReport
	end, stored int64
}

// join adds up the reports of the nodes. A series that lacks a partition is unknown.
func join(image *metadata.Image, guard *bounds.Guard, reports []report) *round {
	r := &round{readings: make(map[key]reading, image.TopicCount()), complete: hasAllGroups(image, reports)}
	leaders := make(map[metadata.TopicPartition]*partitionReport, image.TopicCount())
	for _, node := range reports {
		for i, p := range node.partitions {
			if other := leaders[p.TopicPartition]; other == nil || other.epoch < p.epoch {
				leaders[p.TopicPartition] = &node.partitions[i]
			}
		}
	}
	topics := make(map[metadata.TopicID]topicReport, image.TopicCount())
	for id, t := range image.Topics() {
		if t.Protected() {
			continue
		}
		whole, ok := wholeTopic(t, leaders)
		if r.complete = r.complete && ok; ok {
			topics[id] = whole
			r.readings[key{topic: id}] = reading{end: whole.end, user: userOf(guard, bounds.Topic, t.Name)}
			whole.addShares(r.readings)
		}
	}
	for _, node := range reports {
		for k, c := range node.commits {
			if _, twice := r.readings[k]; twice { // one of the coordinators was deposed
				r.readings[k] = reading{end: unknown, user: c.user}
			} else if t, ok := topics[k.topic]; ok {
				r.readings[k] = t.consumed(c)
			}
		}
	}
	return r
}

func userOf(guard *bounds.Guard, r bounds.Resource, name string) uint32 {
	return hash(guard.UserOf(r, name))
}

func hash(text string) uint32 {
	return crc32.ChecksumIEEE([]byte(text))
}

func hasAllGroups(image *metadata.Image, reports []report) bool {
	led := map[int32]bool{}
	for _, node := range reports {
		for _, shard := range node.shards {
			led[shard] = true
		}
		if node.truncated {
			return false
		}
	}
	shards := image.TopicByID(metadata.CoordinatorTopic)
	return shards != nil && len(led) == len(shards.Partitions)
}

func wholeTopic(t *metadata.Topic, leaders map[metadata.TopicPartition]*partitionReport) (whole topicReport, ok bool) {
	for i := range t.Partitions {
		p := leaders[metadata.TopicPartition{Topic: t.ID, Partition: int32(i)}]
		if p == nil {
			return whole, false
		}
		whole.partitions = append(whole.partitions, p)
		whole.end, whole.stored = whole.end+p.end, whole.stored+p.end-p.start
	}
	return whole, true
}

// addShares adds the readings of the topic's share groups.
func (t topicReport) addShares(readings map[key]reading) {
	counted := map[digest]int{}
	for _, p := range t.partitions {
		for _, s := range p.shares {
			k := key{p.Topic, s.group}
			sum := readings[k]
			sum.lag, sum.delayed, sum.done = sum.lag+s.lag, sum.delayed+s.delayed, sum.done+s.done
			sum.epoch = (sum.epoch*31+s.epoch)*31 + uint32(p.epoch) // each replica counts from its own start
			sum.end, sum.user, sum.filtered = unknown, s.user, s.filtered
			if s.lag >= 0 {
				counted[s.group]++
			}
			if counted[s.group] == len(t.partitions) {
				sum.end = t.end
			}
			readings[k] = sum
		}
	}
}

// consumed returns the reading of a consumer group, by the rule of queueing.Lag.
func (t topicReport) consumed(c *commitsReport) reading {
	r := reading{end: t.end, lag: t.stored, user: c.user, epoch: c.epoch, reset: c.reset}
	for _, at := range c.offsets {
		if at.partition < 0 || int(at.partition) >= len(t.partitions) {
			continue
		}
		p := t.partitions[at.partition]
		r.lag += queueing.Lag(at.offset, p.start, p.end) - (p.end - p.start)
		// A first commit, or one after deleted records, passes records that the group has not read.
		if at.offset >= p.start {
			r.done += at.offset
			r.epoch += uint32(at.partition) + 1
		}
	}
	return r
}

// follow makes r the next round of s: it keeps the series that r lacks, and applies maxSeries.
func (r *round) follow(s *store, image *metadata.Image) {
	r.previous = s.last()
	missing := int64(column{complete: r.complete}.missing())
	for k, one := range s.series {
		if _, ok := r.readings[k]; !ok && image.TopicByID(k.topic) != nil && one.measured() {
			r.readings[k] = reading{end: missing, user: one.last.user}
		}
	}
	if truncate(r.readings, s, func(r reading) uint32 { return r.user }) {
		r.complete = false
	}
}

// truncate deletes the topics and the pairs beyond maxSeries, and reports whether there were any.
// The users with the most series lose some, and first those that s does not have yet.
func truncate[V any](all map[key]V, s *store, user func(V) uint32) (truncated bool) {
	for _, topics := range []bool{true, false} {
		n := 0
		for k := range all {
			if k.isTopic() == topics {
				n++
			}
		}
		if n <= maxSeries {
			continue
		}
		keys := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(k key) bool { return k.isTopic() != topics })
		for _, c := range rank(keys, s, func(k key) uint32 { return user(all[k]) })[maxSeries:] {
			delete(all, c.key)
		}
		truncated = true
	}
	return truncated
}

// candidate is a series and its place among those of its user.
type candidate struct {
	key

	place int
}

// rank orders series so that the users are served round-robin.
func rank(keys []key, s *store, user func(key) uint32) []candidate {
	all, ranks := make([]candidate, 0, len(keys)), map[uint32]int{}
	for _, kept := range []bool{true, false} {
		for _, k := range keys {
			if (s.series[k] != nil) == kept {
				ranks[user(k)]++
				all = append(all, candidate{k, ranks[user(k)]})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.place, b.place) })
	return all
}
