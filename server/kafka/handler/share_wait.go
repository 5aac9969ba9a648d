package handler

import (
	"strings"
	"time"

	"balsa/server/metadata"
)

// librdkafka's share consumer fetches from one leader at a time. If each leader without records held the
// fetch for fetch.wait.max.ms, a backlog on one of three nodes would get one fetch a second. So a node
// answers such a client early while it follows a partition whose backlog is being drained.

const (
	// briefShareWait is long enough that idle workers of a busy queue cost little.
	briefShareWait = 10 * time.Millisecond
	// backlogStall is the time without a change after which a backlog does not move, as in a pause.
	// Followers learn of changes late and in batches, so the time between two fetches is too short.
	backlogStall = time.Second
)

// maxWait returns how long the fetch may wait for records.
func (f *shareFetching) maxWait() time.Duration {
	wait := f.request.login.maxWait(f.req.MaxWaitMillis)
	if isLibrdkafka(f.request.session.Software()) && f.context.backlogMoves(f.followedBacklog(), time.Now()) {
		return min(wait, briefShareWait)
	}
	return wait
}

// backlogMoves notes the version of the followed backlog, and says whether it has changed lately.
func (c *shareContext) backlogMoves(version int64, now time.Time) bool {
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	s := c.session
	if version != s.backlogVersion {
		s.backlogVersion, s.backlogChanged = version, now
	}
	return version != 0 && now.Sub(s.backlogChanged) < backlogStall
}

// followedBacklog adds up Engine.FollowedBacklog for all partitions of the session's topics.
func (f *shareFetching) followedBacklog() (version int64) {
	img, seen := f.broker.Metadata.Image(), map[metadata.TopicID]bool{}
	for _, p := range f.context.partitions {
		if seen[p.Topic] {
			continue
		}
		seen[p.Topic] = true
		t, err := readableTopic(img, p.Topic, f.acks.rights)
		if err != nil {
			continue // findReplicas reports it
		}
		for number := range t.Partitions {
			if r, err := f.broker.Partitions.Get(t.ID, int32(number)); err == nil {
				version += r.FollowedBacklog(f.group)
			}
		}
	}
	return version
}

// isLibrdkafka also recognises Confluent's clients, which are built on it.
func isLibrdkafka(s Software) bool {
	return strings.Contains(s.Name+s.Version, "rdkafka") || strings.HasPrefix(s.Name, "confluent-kafka")
}
