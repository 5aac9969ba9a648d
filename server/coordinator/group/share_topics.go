package group

import (
	"slices"
	"time"
)

// refreshTopics increments the group epoch if bump is set or the subscribed topics have changed. It
// also adds their new partitions to the group's state, from which share partitions are created.
func (c *shareChange) refreshTopics(now time.Time, bump bool) {
	g, topics := c.group, c.leader.env.Topics()
	if !bump && g.version == topics.Version() {
		return
	}
	g.version = topics.Version()
	names := g.subscribed()
	if hash := hashTopics(names, topics); bump || hash != g.topicsHash {
		c.set(g.epoch+1, g.targetEpoch, hash)
	}
	read := map[topicID]int32{}
	for name := range names {
		if id, partitions, ok := topics.ByName(name); ok {
			read[id] = partitions
		}
	}
	if c.addPartitions(read) {
		g.initializing = now
	}
}

// addPartitions adds the unknown partitions of topics, which are given with their numbers of
// partitions. It returns false if there are none.
func (c *shareChange) addPartitions(topics map[topicID]int32) bool {
	absent, added := assignment{}, assignment{}
	for id, partitions := range topics {
		switch missing := c.group.unknownPartitions(id, partitions); {
		case len(missing) == 0:
		case c.group.isGrowth(id, partitions, missing):
			added[id] = missing
		default:
			absent[id] = missing
		}
	}
	c.move(absent, shareInitializing)
	c.move(added, shareAdding)
	return len(absent)+len(added) > 0
}

// unknownPartitions returns the partitions of a topic that are in state shareAbsent.
func (g *shareGroup) unknownPartitions(topic topicID, partitions int32) (absent []int32) {
	if g.knownPartitions(topic) >= int(partitions) {
		return nil
	}
	for partition := range partitions {
		if g.partitionState(topic, partition) == shareAbsent {
			absent = append(absent, partition)
		}
	}
	return absent
}

// knownPartitions counts the partitions of a topic that are in any other state.
func (g *shareGroup) knownPartitions(topic topicID) (n int) {
	for _, a := range g.partitions {
		n += len(a[topic])
	}
	return n
}

// isGrowth reports whether unknown partitions are new ones of a topic that the group knows. Then
// they come after all known partitions.
func (g *shareGroup) isGrowth(topic topicID, partitions int32, absent []int32) bool {
	return absent[0] > 0 && absent[0] == partitions-int32(len(absent)) && len(g.partitions[shareDeleting][topic]) == 0
}

// move stores a new state for partitions.
func (c *shareChange) move(partitions assignment, to sharePartitionState) {
	if len(partitions) > 0 {
		c.do(sharePartitionsMoved{c.group.id, to, partitions, c.leader.env.Topics().Version()})
	}
}

// retarget computes the target assignments if they are older than the group epoch.
func (c *shareChange) retarget() {
	g := c.group
	if g.epoch <= g.targetEpoch {
		return
	}
	in := g.assignorInput(c.leader.env.Topics())
	changed := 0
	for i, target := range assignShares(in, c.leader.env.isQueue) {
		if m := &in.members[i]; !target.equal(m.previous) {
			changed++
			c.do(shareTargetStored{g.id, m.id, target})
		}
	}
	c.set(g.epoch, g.epoch, g.topicsHash)
	c.leader.env.Logger.Debug("group assignment computed", "group", g.id, "epoch", g.epoch, "members", len(in.members),
		"assignor", assignorSimple, "changed", changed)
}

func (g *shareGroup) assignorInput(topics Topics) simpleInput {
	in := simpleInput{partitions: g.partitions[shareInitialized]}
	for id, m := range sorted(g.members) {
		member := assignorMember{id: id, previous: g.target[id]}
		for _, name := range m.topics {
			if topic, _, ok := topics.ByName(name); ok {
				member.topics = append(member.topics, topic)
			}
		}
		slices.SortFunc(member.topics, func(a, b topicID) int { return slices.Compare(a[:], b[:]) })
		in.members = append(in.members, member)
	}
	return in
}
