package history

import (
	"cmp"
	"slices"
	"time"

	"balsa/protocol/rules/bounds"
	"balsa/server/coordinator/group"
	"balsa/server/metadata"
)

// Partition is a partition that this node leads.
type Partition struct {
	metadata.TopicPartition

	Name       string // of the topic
	Epoch      int32
	Start, End int64
	Depths     []Depth
	// Progress counts the lag of a share group, and its delayed part. It may read records.
	Progress func(group string) (lag, delayed int64, err error)
}

// Depth has the numbers of a delivery.Depth.
type Depth struct {
	Group                                string
	Waiting, InFlight, Delayed, Finished int64
	Epoch                                uint32
}

const (
	// countTime limits the time of one report for reading records.
	countTime = 250 * time.Millisecond
	// recountAfter is how long a count with unread delayed records is used. They become due without
	// a change of the partition.
	recountAfter = time.Minute
)

// count is the lag of a share group in a partition. Only the records themselves tell whether they
// are delayed or filtered out, so a count is used again while nothing changes.
type count struct {
	of           countBasis
	lag, delayed int64
	expires      int64 // 0: never
	took         time.Duration
}

type countKey struct {
	key

	partition int32
}

// countBasis has the numbers that change when a count is out of date.
type countBasis struct {
	end, waiting, inFlight, delayed int64
	epoch                           uint32
}

// counting is a count that a report needs.
type counting struct {
	count

	key       countKey
	group     string
	partition *Partition
	result    *shareReport
}

// measure returns this node's report.
func (n *Node) measure(now int64) report {
	r := report{partitions: n.measurePartitions(now), commits: map[key]*commitsReport{}}
	var last group.Commit
	var current *commitsReport
	var names []group.Commit
	var found []*commitsReport
	r.shards = n.config.Commits(func(c group.Commit) { // the shard waits, so the hashes come later
		if current == nil || c.Group != last.Group || c.TopicID != last.TopicID {
			last, current = c, &commitsReport{}
			names, found = append(names, c), append(found, current)
		}
		current.offsets = append(current.offsets, commit{c.Partition, c.Offset})
	})
	groups := n.newGroupCache()
	for i, c := range found {
		id, user := groups(names[i].Group)
		k := key{names[i].TopicID, id}
		if other := r.commits[k]; other != nil {
			other.offsets = append(other.offsets, c.offsets...)
		} else if !k.isTopic() {
			// Only this coordinator knows of resets, so its id is part of the epoch.
			c.user, c.reset, c.epoch = user, n.resets.recent(id), uint32(n.config.Peers.Node())<<20
			r.commits[k] = c
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	r.truncated = truncate(r.commits, &n.store, func(c *commitsReport) uint32 { return c.user })
	r.coverage = n.store.coverage(now)
	return r
}

// newGroupCache returns a function that finds the digest and the user of a group once.
func (n *Node) newGroupCache() func(name string) (digest, uint32) {
	type known struct {
		id   digest
		user uint32
	}
	all := map[string]known{}
	return func(name string) (digest, uint32) {
		g, ok := all[name]
		if !ok {
			g = known{digestOf(name), userOf(n.config.Bounds, bounds.Group, name)}
			all[name] = g
		}
		return g.id, g.user
	}
}

func (n *Node) measurePartitions(now int64) []partitionReport {
	image, groups, led := n.config.Image(), n.newGroupCache(), n.config.Partitions()
	reports := make([]partitionReport, len(led))
	var needed []counting
	for i, p := range led {
		shares := make([]shareReport, len(p.Depths))
		for j, d := range p.Depths {
			s, filter := &shares[j], image.ShareFilter(d.Group, p.Name)
			s.group, s.user = groups(d.Group)
			s.lag, s.delayed, s.done = d.Waiting+d.InFlight+d.Delayed, d.Delayed, d.Finished
			s.filtered, s.epoch = filter != "", d.Epoch+hash(filter)
			if d.Waiting > 0 {
				needed = append(needed, counting{
					count: count{of: countBasis{p.End, d.Waiting, d.InFlight, d.Delayed, s.epoch}},
					key:   countKey{key{p.Topic, s.group}, p.Partition},
					group: d.Group, partition: &led[i], result: s,
				})
			}
		}
		reports[i] = partitionReport{p.TopicPartition, p.Epoch, p.Start, p.End, shares}
	}
	n.countAll(needed, now)
	return reports
}

// countAll completes the reports of share groups. The quickest counts come first, so a costly
// filter makes gaps only in its own history.
func (n *Node) countAll(needed []counting, now int64) {
	n.counting.Lock()
	defer n.counting.Unlock()
	for i := range needed {
		needed[i].took = n.counts[needed[i].key].took
	}
	slices.SortFunc(needed, func(a, b counting) int { return cmp.Compare(a.took, b.took) })
	counts, deadline := map[countKey]count{}, time.Now().Add(countTime)
	for i := range needed {
		c := &needed[i]
		if old := n.counts[c.key]; old.of == c.of && old.lag >= 0 && (old.expires == 0 || now < old.expires) {
			c.count = old
		} else if c.lag = unknown; time.Now().Before(deadline) {
			c.read(now)
		}
		c.result.lag, c.result.delayed = c.lag, c.delayed
		if len(needed)-i <= maxSeries {
			counts[c.key] = c.count
		}
	}
	n.counts = counts
}

func (c *counting) read(now int64) {
	began := time.Now()
	lag, delayed, err := c.partition.Progress(c.group)
	if c.took = time.Since(began); err != nil {
		return
	}
	c.lag, c.delayed = lag, delayed
	if delayed > c.of.delayed {
		c.expires = now + recountAfter.Milliseconds()
	}
}
