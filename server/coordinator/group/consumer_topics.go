package group

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"time"
)

// subscribedTopics caches the topics that a group subscribes to.
type subscribedTopics struct {
	regexes Regexes
	version uint64 // version of the metadata for which the group's topics were last compared; 0 before the first time
	// matches holds the topics that each regular expression matches. They are matched again after
	// the metadata has changed, but not more often than regexRefreshInterval.
	matches   map[string][]string
	cached    int // the number of names in matches
	matchedAt time.Time
	matchedIn uint64 // version of the metadata
	// rights are those of the member that sent the latest heartbeat. As in Kafka, a regular
	// expression finds only the topics that this member may describe.
	rights Rights
}

func (t *subscribedTopics) allow(rights Rights) {
	if t.rights == nil && rights != nil {
		t.matches = nil // from before the first heartbeat that this leader received
	}
	t.rights = rights
}

func (t *subscribedTopics) mayDescribe(topic string) bool {
	return t.rights == nil || t.rights.MayDescribe(topic)
}

// provisionalHash is stored as the hash of a group's topics while those of a regular expression are
// not known. It differs from the real hash, so the group gets a new assignment when they are known.
const provisionalHash = 1

// reads returns the names of the topics that a member subscribes to. They may not exist. While the
// topics of its regular expression are not known, done is false, and the member keeps the topics of
// its target assignment.
func (g *consumerGroup) reads(m *consumerMember, topics Topics, now time.Time) (names []string, done bool) {
	if m.regex == "" {
		return m.topics, true
	}
	if names, done = g.matching(m.regex, topics, now); !done {
		for id := range g.target[m.id] {
			if name, _, ok := topics.ByID(id); ok {
				names = append(names, name)
			}
		}
	}
	return slices.Concat(m.topics, names), done
}

// subscribed returns the names of all topics that members subscribe to, including missing ones. done
// is false if the topics of a regular expression are not known yet.
func (g *consumerGroup) subscribed(topics Topics, now time.Time) (names map[string]bool, done bool) {
	names, done = map[string]bool{}, true
	expressions := map[string]bool{"": true} // that were looked at; members often have the same
	for _, m := range g.members {
		for _, name := range m.topics {
			names[name] = true
		}
		if expressions[m.regex] {
			continue
		}
		expressions[m.regex] = true
		matches, known := g.matching(m.regex, topics, now)
		for _, name := range matches {
			names[name] = true
		}
		done = done && known
	}
	return names, done
}

// hashSubscribed returns the hash of the group's topics, or provisionalHash.
func (g *consumerGroup) hashSubscribed(topics Topics, now time.Time) uint64 {
	names, done := g.subscribed(topics, now)
	if !done {
		return provisionalHash
	}
	return hashTopics(names, topics)
}

// hashTopics returns a hash of everything that an assignment depends on: the ids and numbers of
// partitions of the group's topics. The hash is stored, so that a new leader knows whether they
// have changed.
func hashTopics(names map[string]bool, topics Topics) uint64 {
	h, found := fnv.New64a(), false
	for name := range sorted(names) {
		if id, partitions, ok := topics.ByName(name); ok {
			_, _ = h.Write(id[:]) // never fails; ids are unique, so the name is not needed
			_, _ = h.Write(binary.BigEndian.AppendUint32(nil, uint32(partitions)))
			found = true
		}
	}
	if !found {
		return 0 // as in a new group
	}
	return h.Sum64()
}

// stale reports whether the group's topics may differ in this version of the metadata.
func (g *consumerGroup) stale(version uint64) bool {
	t := &g.topics
	return t.version != version || t.matches != nil && t.matchedIn != version || g.topicsHash == provisionalHash
}

// refreshTopics increments the group epoch if bump is set or the subscribed topics have changed.
func (c *consumerChange) refreshTopics(now time.Time, bump bool) {
	g, topics := c.group, c.leader.env.Topics()
	version := topics.Version()
	if !bump && !g.stale(version) {
		return
	}
	hash := g.hashSubscribed(topics, now)
	if !bump && hash == provisionalHash {
		g.topics.version = 0 // the assignment stays, and the next heartbeat looks again
		return
	}
	g.topics.version = version
	if bump || hash != g.topicsHash {
		c.set(g.epoch+1, g.targetEpoch, hash)
	}
}

// retarget computes the target assignments if they are older than the group epoch. If they are
// refused, the earlier ones stay.
func (c *consumerChange) retarget(now time.Time) *refusal {
	g := c.group
	if g.epoch <= g.targetEpoch {
		return nil
	}
	in, done := g.assignorInput(c.leader.env.Topics(), now)
	hash := g.topicsHash
	if !done {
		hash = provisionalHash
	}
	name := g.preferredAssignor(c.leader.env.Config.ConsumerAssignors)
	targets := assignorNamed(name)(in)
	if r := c.leader.admitTargets(now, g.id, &g.targetBytes, sizeOfTargets(slices.Values(targets))); r != nil {
		return r
	}
	if g.topics.cached > g.maxCached() {
		g.topics.matches, g.topics.cached, g.topics.version = nil, 0, 0 // the next heartbeat matches again
	}
	moved := 0
	for i := range in.members {
		m := &in.members[i]
		if !targets[i].equal(m.previous) {
			moved++
			c.do(consumerTargetStored{g.id, m.id, targets[i]})
		}
	}
	c.set(g.epoch, g.epoch, hash)
	c.leader.logRebalance(len(in.members) > 1, "group assignment computed",
		"group", g.id, "epoch", g.epoch, "members", len(in.members),
		"assignor", name, "changed", moved)
	return nil
}

// assignorInput returns the members with their topics. done is as for reads.
func (g *consumerGroup) assignorInput(topics Topics, now time.Time) (in assignorInput, done bool) {
	in, done = assignorInput{partitions: map[topicID]int32{}}, true
	resolved := map[subscriptionKey][]topicID{}
	for id, m := range sorted(g.members) {
		key := m.key()
		ids, ok := resolved[key]
		if !ok {
			names, known := g.reads(m, topics, now)
			ids = in.addTopics(names, topics)
			if done = done && known; known {
				resolved[key] = ids
			}
		}
		member := assignorMember{id: id, instanceID: m.instanceID, previous: g.target[id], topics: ids}
		in.members = append(in.members, member)
	}
	return in, done
}

// addTopics adds the existing topics among the names to the input, and returns their ids in order.
func (in *assignorInput) addTopics(names []string, topics Topics) (ids []topicID) {
	for _, name := range names {
		if id, partitions, ok := topics.ByName(name); ok && partitions > 0 {
			in.partitions[id] = partitions
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareTopics)
	return slices.Compact(ids)
}

// subscriptionKey is equal for members that subscribe to the same names and the same expression.
type subscriptionKey struct{ regex, names string }

func (s *memberSubscription) key() subscriptionKey {
	var names []byte
	for _, name := range s.topics {
		names = append(binary.AppendUvarint(names, uint64(len(name))), name...)
	}
	return subscriptionKey{s.regex, string(names)}
}

// preferredAssignor returns the assignor with the most votes of members. Without votes it is the
// first configured one.
func (g *consumerGroup) preferredAssignor(configured []string) string {
	votes := map[string]int{}
	for _, m := range g.members {
		if slices.Contains(configured, m.assignor) {
			votes[m.assignor]++
		}
	}
	return slices.MaxFunc(configured, func(a, b string) int { return cmp.Compare(votes[a], votes[b]) })
}
