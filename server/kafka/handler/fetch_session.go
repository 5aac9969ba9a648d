package handler

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/rules/bounds"
	"balsa/server/access"
	"balsa/server/metadata"
)

// Fetch sessions (KIP-227): the broker remembers a consumer's partitions and fetch offsets. Each
// fetch then names only the partitions that changed, and each answer only those with something new.

const (
	noSession    = 0
	initialEpoch = 0  // opens a session, and closes the one that the request names
	finalEpoch   = -1 // closes the session that the request names, and opens none
)

// fetchSessionLimits bounds the memory for sessions.
type fetchSessionLimits struct {
	sessions   int           // max.incremental.fetch.session.cache.slots
	evictAfter time.Duration // min.incremental.fetch.session.eviction.ms
	now        func() time.Time
}

func defaultFetchSessionLimits(sessions int) fetchSessionLimits {
	return fetchSessionLimits{sessions: sessions, evictAfter: 2 * time.Minute, now: time.Now}
}

// fetchPartition is one partition that a fetch reads.
type fetchPartition struct {
	name               string           // up to version 12
	id                 metadata.TopicID // from version 13
	partition          int32
	offset             int64
	maxBytes           int32
	currentLeaderEpoch int32
	lastFetchedEpoch   int32
}

// topic finds the partition's topic, by name or id according to the request's version. If the
// caller may not read a topic name, the error is the same whether or not the topic exists.
func (p *fetchPartition) topic(img *metadata.Image, version int16, rights *access.Rights) (*metadata.Topic, error) {
	if version >= 13 {
		return readableTopic(img, p.id, rights)
	}
	if !rights.Need(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, p.name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	return topicNamed(img, p.name)
}

// fetchKey identifies a partition in a session.
type fetchKey struct {
	name      string
	id        metadata.TopicID
	partition int32
}

func (p *fetchPartition) key() fetchKey { return fetchKey{p.name, p.id, p.partition} }

// weight is 1, unless the name is longer than any topic's. A session keeps such names, too.
func (p *fetchPartition) weight() int64 { return int64(1 + len(p.name)/256) }

// sessionPartition is a partition of a session, with the offsets in the last response.
type sessionPartition struct {
	fetchPartition
	highWatermark int64
	logStart      int64
	lastStable    int64

	// changes is not nil if the last fetch found nothing to read. While its value equals seen, the
	// next fetch finds nothing either. Meanwhile the session's waiter watches the partition.
	changes *atomic.Uint64
	seen    uint64
	topicID metadata.TopicID // that changes belongs to
	moved   bool             // the client has sent another offset since

	knownAs string // the topic's name at the last fetch that found it
}

// find is fetchPartition.topic for a session. As in Kafka, the error is INCONSISTENT_TOPIC_ID if
// the session has read the topic, and another topic has its name now.
func (p *sessionPartition) find(img *metadata.Image, version int16, rights *access.Rights) (*metadata.Topic, error) {
	t, err := p.topic(img, version, rights)
	switch {
	case err == nil:
		p.knownAs = t.Name
	case errors.Is(err, kerr.UnknownTopicID) && img.Topic(p.knownAs) != nil &&
		rights.May(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, p.knownAs):
		return nil, kerr.InconsistentTopicID
	}
	return t, err
}

// quiet says whether there is still nothing to read.
func (p *sessionPartition) quiet() bool {
	return p.changes != nil && p.changes.Load() == p.seen && !p.moved
}

// fetchView has everything that the responses to a fetch depend on, except the partitions
// themselves. When it changes, the next fetch reads all partitions.
type fetchView struct {
	image     uint64 // the version of the metadata
	rights    any    // see access.Rights.Key
	rack      string // of the consumer
	committed bool
}

// fetchSession has the partitions of one consumer. A fetch without a session gets a temporary one,
// which is not in the cache.
type fetchSession struct {
	// fetchSessionCache.mu guards these fields:
	id       int32 // noSession: it is not in the cache
	byID     bool  // the client uses topic ids
	epoch    int32 // of the next request
	created  time.Time
	lastUsed time.Time
	user     string // see bounds.Caller
	size     int64  // the sum of its partitions' weights
	used     bool   // by a fetch, which owns the fields below
	dropped  bool   // the fetch must close the session when it ends

	full   bool                // the response names every partition
	order  []*sessionPartition // in which the next fetch reads them
	byKey  map[fetchKey]*sessionPartition
	view   fetchView // at the last fetch
	waiter Waiter    // nil until it is needed
}

// fetchSessionCache is the cache of sessions. Safe for concurrent use.
type fetchSessionCache struct {
	limits   fetchSessionLimits
	replicas Partitions

	mu         sync.Mutex
	sessions   map[int32]*fetchSession
	count      *bounds.Ledger // of the sessions
	partitions *bounds.Ledger // of their sizes
}

func newFetchSessionCache(limits fetchSessionLimits, replicas Partitions, guard *bounds.Guard) *fetchSessionCache {
	s := &fetchSessionCache{
		limits: limits, replicas: replicas, sessions: make(map[int32]*fetchSession),
		count: guard.Ledger(bounds.FetchSessions), partitions: guard.Ledger(bounds.FetchPartitions),
	}
	s.count.SetLimit(int64(limits.sessions))
	return s
}

// open applies a request to its session and returns the session for the use of one fetch, which must
// call done. Errors: FetchSessionIDNotFound, InvalidFetchSessionEpoch, FetchSessionTopicIDError.
func (s *fetchSessionCache) open(user string, req *kmsg.FetchRequest) (*fetchSession, error) {
	if req.Version >= 7 && req.SessionEpoch != initialEpoch && req.SessionEpoch != finalEpoch {
		return s.resume(user, req)
	}
	session := &fetchSession{
		user: user, byID: req.Version >= 13, full: true, used: true, byKey: make(map[fetchKey]*sessionPartition),
	}
	session.update(req)
	if req.Version < 7 {
		return session, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(s.of(user, req.SessionID))
	if req.SessionEpoch == initialEpoch {
		s.add(session)
	}
	return session, nil
}

// of returns a session, or nil if the user has none with this id. The caller holds s.mu.
func (s *fetchSessionCache) of(user string, id int32) *fetchSession {
	if session := s.sessions[id]; session != nil && session.user == user {
		return session
	}
	return nil
}

// resume applies an incremental fetch to its session.
func (s *fetchSessionCache) resume(user string, req *kmsg.FetchRequest) (*fetchSession, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.of(user, req.SessionID)
	switch {
	case session == nil:
		return nil, kerr.FetchSessionIDNotFound
	case session.epoch != req.SessionEpoch:
		return nil, kerr.InvalidFetchSessionEpoch
	case session.byID != (req.Version >= 13):
		return nil, kerr.FetchSessionTopicIDError
	case session.used: // the client gave up a fetch that still waits on another connection
		s.drop(session)
		return nil, kerr.FetchSessionIDNotFound
	}
	before := session.size
	s.forget(session, req)
	session.update(req)
	refused := s.partitions.Check(user, session.size-before)
	s.partitions.Add(user, session.size-before)
	switch {
	case session.size == 0:
		s.drop(session)
		return &fetchSession{full: true}, nil // the client continues without a session
	case refused != nil:
		s.drop(session)
		return nil, kerr.FetchSessionIDNotFound // the client opens a new session
	}
	session.epoch = nextSessionEpoch(session.epoch)
	session.lastUsed = s.limits.now()
	session.used, session.full = true, false
	return session, nil
}

// done ends a fetch's use of a session.
func (s *fetchSessionCache) done(session *fetchSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if session.used = false; session.dropped {
		s.unwatch(session.order, session.waiter)
	}
}

// nextSessionEpoch returns the epoch after e. After the highest follows 1, because 0 and -1 have
// other meanings.
func nextSessionEpoch(e int32) int32 {
	if e == math.MaxInt32 {
		return 1
	}
	return e + 1
}

// forget removes the partitions that a request no longer wants to fetch.
func (s *fetchSessionCache) forget(session *fetchSession, req *kmsg.FetchRequest) {
	if len(req.ForgottenTopics) == 0 {
		return
	}
	for _, t := range req.ForgottenTopics {
		for _, p := range t.Partitions {
			key := fetchKey{t.Topic, t.TopicID, p}
			if known := session.byKey[key]; known != nil {
				s.unwatch([]*sessionPartition{known}, session.waiter)
				delete(session.byKey, key)
				session.size -= known.weight()
			}
		}
	}
	session.order = slices.DeleteFunc(session.order, func(p *sessionPartition) bool { return session.byKey[p.key()] != p })
}

// unwatch ends the watch of partitions that are quiet.
func (s *fetchSessionCache) unwatch(partitions []*sessionPartition, w Waiter) {
	for _, p := range partitions {
		if p.changes == nil {
			continue
		}
		if replica, err := s.replicas.Get(p.topicID, p.partition); err == nil {
			replica.Unwatch(w)
		}
	}
}

// update adds the partitions that a request names to the session. A partition that is in the
// session already gets the values of the request, such as its fetch offset. If a request names a
// partition twice, the last mention counts, as in Kafka, and its records are sent only once.
func (s *fetchSession) update(req *kmsg.FetchRequest) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			rp := &t.Partitions[j]
			s.set(fetchPartition{
				name: t.Topic, id: t.TopicID, partition: rp.Partition, offset: rp.FetchOffset, maxBytes: rp.PartitionMaxBytes,
				currentLeaderEpoch: rp.CurrentLeaderEpoch, lastFetchedEpoch: rp.LastFetchedEpoch,
			})
		}
	}
}

// set adds a partition to the session, or updates it.
func (s *fetchSession) set(p fetchPartition) {
	if known := s.byKey[p.key()]; known != nil {
		known.fetchPartition, known.moved = p, true
		return
	}
	sp := &sessionPartition{fetchPartition: p, highWatermark: -1, logStart: -1, lastStable: -1}
	s.byKey[p.key()] = sp
	s.order = append(s.order, sp)
	s.size += p.weight()
}

// add gives a session an id, unless the cache is full. The client then keeps sending full fetches.
func (s *fetchSessionCache) add(session *fetchSession) {
	if session.size == 0 || s.limits.sessions == 0 || !s.makeRoom(session) {
		return
	}
	now := s.limits.now()
	session.id, session.epoch, session.created, session.lastUsed = s.newID(), nextSessionEpoch(initialEpoch), now, now
	s.sessions[session.id] = session
	s.count.Add(session.user, 1)
	s.partitions.Add(session.user, session.size)
}

func (s *fetchSessionCache) newID() int32 {
	for {
		id := 1 + rand.Int32N(math.MaxInt32)
		if s.sessions[id] == nil {
			return id
		}
	}
}

// makeRoom evicts sessions until a new one fits, and returns false if that is not possible. A
// session may be evicted if it was unused for limits.evictAfter. One of the same user may also be
// evicted if it is older than that and smaller than the new one.
func (s *fetchSessionCache) makeRoom(session *fetchSession) bool {
	user, size := session.user, session.size
	for !s.count.Fits(user, 1) || !s.partitions.Fits(user, size) {
		var victim *fetchSession
		now := s.limits.now()
		for _, c := range s.sessions {
			stale := now.Sub(c.lastUsed) > s.limits.evictAfter
			smaller := c.user == user && now.Sub(c.created) > s.limits.evictAfter && c.size < size
			if (stale || smaller) && (victim == nil || c.lastUsed.Before(victim.lastUsed)) {
				victim = c
			}
		}
		if victim == nil || size > s.partitions.Limit() {
			return s.count.Check(user, 1) == nil && s.partitions.Check(user, size) == nil // reports the limit
		}
		s.drop(victim)
	}
	return true
}

// drop removes a session, which may be nil, from the cache.
func (s *fetchSessionCache) drop(session *fetchSession) {
	if session == nil || s.sessions[session.id] != session {
		return
	}
	delete(s.sessions, session.id)
	s.count.Add(session.user, -1)
	s.partitions.Add(session.user, -session.size)
	if session.dropped = true; !session.used {
		s.unwatch(session.order, session.waiter)
	}
}

// note remembers the offsets of a response. It returns true if the response has anything new for
// the client.
func (p *sessionPartition) note(a *protocol.FetchPartition) bool {
	news := a.RecordBytes > 0 || a.ErrorCode != 0 || a.DivergingEpoch >= 0 || a.PreferredReadReplica >= 0 ||
		p.highWatermark != a.HighWatermark || p.logStart != a.LogStartOffset || p.lastStable != a.LastStableOffset
	// A response with an error has no last stable offset, so the next response without an error is
	// new.
	p.highWatermark, p.logStart, p.lastStable = a.HighWatermark, a.LogStartOffset, a.LastStableOffset
	return news
}

// rotated returns order with the served elements moved to the end.
func rotated[P comparable](order []P, served map[P]bool) []P {
	if len(served) == 0 || len(served) == len(order) {
		return order
	}
	rotated := make([]P, 0, len(order))
	for _, p := range order {
		if !served[p] {
			rotated = append(rotated, p)
		}
	}
	for _, p := range order {
		if served[p] {
			rotated = append(rotated, p)
		}
	}
	return rotated
}
