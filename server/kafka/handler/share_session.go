package handler

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// Share sessions (KIP-932): the broker remembers which partitions a member of a share group fetches
// from it, so that a request names only what changed. A session ends when the member closes it or
// disconnects. The records that the member still has acquired are then released for others.
//
// In Kafka a member has one session on each broker. Here it may have one for each connection, for
// different partitions: franz-go fetches partitions whose leader it does not know over a second
// connection, to a broker that may lead others of its partitions.

// shareKey identifies a member of a share group.
type shareKey struct{ group, member string }

// shareSession is the session of one member on one connection. shareSessionCache.mu guards its
// fields, except those that never change: shareKey, owner and ended.
type shareSession struct {
	shareKey

	owner *Session      // the connection that opened it
	user  string        // for whom it counts in the limits
	ended chan struct{} // closed at its end

	client    Client
	lastUsed  time.Time
	idleSince time.Time // its last response with records, or its beginning

	backlogVersion int64     // see shareContext.backlogMoves
	backlogChanged time.Time // when a fetch first saw that version

	epoch int32             // of the next request
	order []*sharePartition // in which they were added
	byKey map[metadata.TopicPartition]*sharePartition
	// forgotten are partitions that the member no longer fetches but may have acquired records of.
	// Those are released at the end of the session.
	forgotten map[metadata.TopicPartition]struct{}
}

// sharePartition is a partition that a session fetches.
type sharePartition struct {
	metadata.TopicPartition // with the topic id that clients use

	unnamed   bool  // no response has named it yet, so the next one must
	lastError int16 // in the last response that named it
	acquired  bool  // the member may have acquired records of it
}

// size returns how many partitions the session remembers.
func (s *shareSession) size() int { return len(s.order) + len(s.forgotten) }

// knowsAny says whether the member fetches one of the partitions in this session, or may have
// acquired records of it.
func (s *shareSession) knowsAny(partitions []metadata.TopicPartition) bool {
	return slices.ContainsFunc(partitions, func(p metadata.TopicPartition) bool {
		_, forgotten := s.forgotten[p]
		return forgotten || s.byKey[p] != nil
	})
}

// add adds partitions to fetch. Those that the session already fetches stay as they are.
func (s *shareSession) add(partitions []metadata.TopicPartition) {
	for _, key := range partitions {
		if s.byKey[key] != nil {
			continue
		}
		_, acquired := s.forgotten[key]
		delete(s.forgotten, key)
		p := &sharePartition{TopicPartition: key, unnamed: true, acquired: acquired}
		s.byKey[key] = p
		s.order = append(s.order, p)
	}
}

// forget removes the partitions that a request no longer wants to fetch.
func (s *shareSession) forget(req *kmsg.ShareFetchRequest) {
	if len(req.ForgottenTopicsData) == 0 {
		return
	}
	for _, t := range req.ForgottenTopicsData {
		for _, number := range t.Partitions {
			key := metadata.TopicPartition{Topic: t.TopicID, Partition: number}
			p := s.byKey[key]
			delete(s.byKey, key)
			if p != nil && p.acquired {
				s.keepAcquired(key)
			}
		}
	}
	s.order = slices.DeleteFunc(s.order, func(p *sharePartition) bool { return s.byKey[p.TopicPartition] != p })
}

// inherit takes over the partitions of which records were acquired in the previous session, so that
// the end of this one releases them.
func (s *shareSession) inherit(previous *shareSession) {
	for p := range previous.forgotten {
		s.keepAcquired(p)
	}
	for _, p := range previous.order {
		if p.acquired {
			s.keepAcquired(p.TopicPartition)
		}
	}
}

// keepAcquired remembers that the member may have acquired records of a partition.
func (s *shareSession) keepAcquired(key metadata.TopicPartition) {
	if p := s.byKey[key]; p != nil {
		p.acquired = true
		return
	}
	if s.forgotten == nil {
		s.forgotten = make(map[metadata.TopicPartition]struct{})
	}
	s.forgotten[key] = struct{}{}
}

// requestedShares returns the partitions that a ShareFetch request names.
func requestedShares(req *kmsg.ShareFetchRequest) []metadata.TopicPartition {
	var partitions []metadata.TopicPartition
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			partitions = append(
				partitions, metadata.TopicPartition{Topic: t.TopicID, Partition: t.Partitions[j].Partition},
			)
		}
	}
	return partitions
}

// shareContext is a session as one request uses it.
type shareContext struct {
	cache      *shareSessionCache
	session    *shareSession
	partitions []shareTarget // to acquire records from
	idleSince  time.Time
}

// shareTarget is a partition of a session, with the error in the last response that named it.
type shareTarget struct {
	metadata.TopicPartition

	lastError int16
}

// noteResponse updates the session for a response with these results, which are those of
// c.partitions in their order. It returns which of them the response must name.
func (c *shareContext) noteResponse(results []shareFetched) (include []bool) {
	include = make([]bool, len(results))
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	for i := range results {
		a := &results[i].response
		include[i] = a.ErrorCode != 0 || len(a.Acquired) > 0
		p := c.session.byKey[c.partitions[i].TopicPartition]
		if p == nil {
			continue // another request removed it from the session
		}
		include[i] = include[i] || p.unnamed || p.lastError != 0 // also to tell that an error is gone
		p.unnamed, p.lastError = false, a.ErrorCode
		if len(a.Acquired) > 0 {
			p.acquired, c.session.idleSince = true, c.cache.limits.now()
		}
	}
	return include
}

// over says whether the session has ended.
func (c *shareContext) over() bool {
	select {
	case <-c.session.ended:
		return true
	default:
		return false
	}
}

// end ends the session. It returns nil if the session has already ended.
func (c *shareContext) end() *endedShareSession {
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	if c.over() {
		return nil
	}
	return c.cache.end(c.session)
}
