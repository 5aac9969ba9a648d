package handler

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/bounds"
	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// shareSessionLimits bounds the memory for share sessions.
type shareSessionLimits struct {
	sessions int // group.share.max.share.sessions; only for sessions of connections
	now      func() time.Time
}

// abandonedAfter is how long a session that belongs to no connection may be unused before another
// session takes its place. Sessions of connections end with them.
const abandonedAfter = 10 * time.Minute

// directWeight is the extra cost of a front end's session, in partitions. It has no connection, so
// the limit on sessions does not count it.
const directWeight = 10

func defaultShareSessionLimits(sessions int) shareSessionLimits {
	return shareSessionLimits{sessions: sessions, now: time.Now}
}

// shareSessionCache is the cache of share sessions. Safe for concurrent use.
type shareSessionCache struct {
	limits     shareSessionLimits
	roundRobin shareRoundRobin

	mu         sync.Mutex
	sessions   map[shareKey][]*shareSession // of each member, at most one for each connection
	connected  *bounds.Ledger               // counts the sessions of connections
	partitions *bounds.Ledger               // of all sessions
}

func newShareSessionCache(limits shareSessionLimits, guard *bounds.Guard) *shareSessionCache {
	s := &shareSessionCache{
		limits: limits, sessions: make(map[shareKey][]*shareSession),
		connected: guard.Ledger(bounds.ShareSessions), partitions: guard.Ledger(bounds.SessionPartitions),
	}
	s.connected.SetLimit(int64(limits.sessions))
	return s
}

// shareOpener is the connection and the user of a request that may open a session.
type shareOpener struct {
	owner  *Session
	user   string
	client Client
}

// weight returns how much a new session counts against the limit on partitions.
func (by shareOpener) weight(partitions []metadata.TopicPartition) int {
	if by.owner.direct {
		return len(partitions) + directWeight
	}
	return len(partitions)
}

// endedShareSession names the partitions of which the member's records have to be released, because
// the session has ended.
type endedShareSession struct {
	shareKey

	partitions []metadata.TopicPartition
}

// open applies a ShareFetch request to its session and returns the session. A request with the
// final epoch changes nothing. The caller must release the records of the ended sessions, also
// after an error. Errors: ShareSessionNotFound, InvalidShareSessionEpoch, ShareSessionLimitReached,
// and InvalidRequest if the request opens a session and acknowledges records.
func (s *shareSessionCache) open(
	by shareOpener, key shareKey, req *kmsg.ShareFetchRequest, acknowledges bool,
) (c *shareContext, ended []*endedShareSession, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.of(by.owner, key)
	switch {
	case req.ShareSessionEpoch == initialEpoch:
		if acknowledges {
			return nil, nil, kerr.InvalidRequest
		}
		session, ended, err = s.openNew(by, key, requestedShares(req))
	case session == nil:
		err = kerr.ShareSessionNotFound
	case req.ShareSessionEpoch == finalEpoch:
		return &shareContext{cache: s, session: session}, nil, nil
	case req.ShareSessionEpoch != session.epoch:
		err = kerr.InvalidShareSessionEpoch
	default:
		err = s.update(session, req)
	}
	if err != nil {
		return nil, ended, err
	}
	session.epoch, session.lastUsed = nextSessionEpoch(session.epoch), s.limits.now()
	c = &shareContext{cache: s, session: session, partitions: make([]shareTarget, len(session.order))}
	c.idleSince = session.idleSince
	for i, p := range session.order {
		c.partitions[i] = shareTarget{p.TopicPartition, p.lastError}
	}
	return c, ended, nil
}

// acknowledge returns the session of a ShareAcknowledge request, and increments its epoch unless
// the request has the final one. The request may come on any connection, because franz-go up to
// 1.22.0 sends acknowledgements on one of their own. If the member has several sessions, the
// request belongs to the session that knows the partitions.
func (s *shareSessionCache) acknowledge(
	owner *Session, key shareKey, epoch int32, partitions []metadata.TopicPartition,
) (*shareContext, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.of(owner, key)
	for _, other := range s.sessions[key] {
		if session == nil && (len(s.sessions[key]) == 1 || other.knowsAny(partitions)) {
			session = other
		}
	}
	switch {
	case epoch == initialEpoch: // only a fetch opens a session
		return nil, kerr.InvalidShareSessionEpoch
	case session == nil:
		return nil, kerr.ShareSessionNotFound
	case epoch == finalEpoch:
	case epoch != session.epoch:
		return nil, kerr.InvalidShareSessionEpoch
	default:
		session.epoch, session.lastUsed = nextSessionEpoch(epoch), s.limits.now()
	}
	return &shareContext{cache: s, session: session}, nil
}

// of returns the session that a member has on a connection, or nil. Sessions of its other
// connections do not count: until franz-go has the cluster's metadata it knows a broker by two
// names, and both would increment the epoch of one session. The caller holds s.mu.
func (s *shareSessionCache) of(owner *Session, key shareKey) *shareSession {
	for _, session := range s.sessions[key] {
		if session.owner == owner {
			return session
		}
	}
	return nil
}

// clientOf returns the client of a member. ok is false if the member has no session.
func (s *shareSessionCache) clientOf(key shareKey) (_ Client, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sessions := s.sessions[key]; len(sessions) > 0 {
		return sessions[0].client, true
	}
	return Client{}, false
}

// openNew opens a session in place of earlier ones of the member:
//
//   - Sessions on other connections that know one of the partitions end, and their records are to
//     be released. Those connections are dead, even if the broker has not noticed yet.
//   - The session on the same connection is replaced. Its records stay acquired, because the member
//     may still acknowledge them. They are released at the end of the new session.
//
// The caller holds s.mu.
func (s *shareSessionCache) openNew(
	by shareOpener, key shareKey, partitions []metadata.TopicPartition,
) (session *shareSession, ended []*endedShareSession, err error) {
	if !s.partitions.Fits(by.user, int64(by.weight(partitions))) {
		ended = s.endAbandoned()
	}
	previous := s.of(by.owner, key)
	for _, other := range slices.Clone(s.sessions[key]) {
		if other != previous && other.knowsAny(partitions) {
			ended = append(ended, s.end(other))
		}
	}
	if previous == nil {
		session, err = s.create(by, key, partitions)
		return session, ended, err
	}
	replaced := s.end(previous)
	session, err = s.create(by, key, partitions)
	if err != nil {
		return nil, append(ended, replaced), err
	}
	s.resize(session, func() { session.inherit(previous) })
	return session, ended, nil
}

// checkShareLimit returns SHARE_SESSION_LIMIT_REACHED, with the name of the limit, if a user may
// not have n more.
func checkShareLimit(l *bounds.Ledger, user string, n int) error {
	if err := l.Check(user, int64(n)); err != nil {
		return kafkaErrorf(kerr.ShareSessionLimitReached, "%v", err)
	}
	return nil
}

// endAbandoned ends the sessions without a connection that were not used lately. The caller holds
// s.mu.
func (s *shareSessionCache) endAbandoned() (ended []*endedShareSession) {
	for _, sessions := range s.sessions {
		for _, session := range slices.Clone(sessions) {
			if session.owner.direct && s.limits.now().Sub(session.lastUsed) >= abandonedAfter {
				ended = append(ended, s.end(session))
			}
		}
	}
	return ended
}

// create opens a session with partitions. The caller holds s.mu.
func (s *shareSessionCache) create(
	by shareOpener, key shareKey, partitions []metadata.TopicPartition,
) (*shareSession, error) {
	owner, err := by.owner, checkShareLimit(s.partitions, by.user, by.weight(partitions))
	if err == nil && !owner.direct {
		err = checkShareLimit(s.connected, by.user, 1)
	}
	if err != nil {
		return nil, err
	}
	session := &shareSession{
		shareKey: key, owner: owner, user: by.user, client: by.client, ended: make(chan struct{}),
		byKey: make(map[metadata.TopicPartition]*sharePartition, len(partitions)), idleSince: s.limits.now(),
	}
	s.resize(session, func() { session.add(partitions) })
	s.sessions[key] = append(s.sessions[key], session)
	s.count(session, 1)
	if owner.shareSessions == nil {
		owner.shareSessions = make(map[*shareSession]struct{})
	}
	owner.shareSessions[session] = struct{}{}
	return session, nil
}

// count adds n for a session to the number of sessions. The caller holds s.mu.
func (s *shareSessionCache) count(session *shareSession, n int) {
	if session.owner.direct {
		s.partitions.Add(session.user, int64(n*directWeight))
	} else {
		s.connected.Add(session.user, int64(n))
	}
}

// update applies an incremental request to its session. The caller holds s.mu.
func (s *shareSessionCache) update(session *shareSession, req *kmsg.ShareFetchRequest) error {
	partitions := requestedShares(req)
	if err := checkShareLimit(s.partitions, session.user, len(partitions)); err != nil { // some may not be new
		return err
	}
	s.resize(session, func() {
		session.add(partitions)
		session.forget(req)
	})
	return nil
}

// resize calls change, which adds or removes partitions of a session, and keeps s.partitions up to
// date. The caller holds s.mu.
func (s *shareSessionCache) resize(session *shareSession, change func()) {
	before := session.size()
	change()
	s.partitions.Add(session.user, int64(session.size()-before))
}

// end removes a session from the cache. Records of partitions that the member now fetches on
// another connection are not to be released. The caller holds s.mu.
func (s *shareSessionCache) end(session *shareSession) *endedShareSession {
	others := slices.DeleteFunc(s.sessions[session.shareKey], func(other *shareSession) bool { return other == session })
	if s.sessions[session.shareKey] = others; len(others) == 0 {
		delete(s.sessions, session.shareKey)
	}
	delete(session.owner.shareSessions, session)
	s.count(session, -1)
	s.partitions.Add(session.user, -int64(session.size()))
	close(session.ended)
	e := &endedShareSession{shareKey: session.shareKey, partitions: make([]metadata.TopicPartition, 0, session.size())}
	add := func(p metadata.TopicPartition) {
		if !slices.ContainsFunc(others, func(other *shareSession) bool { return other.byKey[p] != nil }) {
			e.partitions = append(e.partitions, p)
		}
	}
	for _, p := range session.order {
		add(p.TopicPartition)
	}
	for p := range session.forgotten {
		add(p)
	}
	return e
}

// endAll ends the sessions of a connection.
func (s *shareSessionCache) endAll(owner *Session) []*endedShareSession {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*endedShareSession
	for session := range owner.shareSessions {
		all = append(all, s.end(session))
	}
	return all
}

// closeShares ends the share sessions of a connection that was closed.
func (b *Broker) closeShares(owner *Session) {
	b.releaseShares(b.shareSessionCache.endAll(owner)...)
}

// releaseShares releases the records that members acquired in sessions that have ended.
func (b *Broker) releaseShares(sessions ...*endedShareSession) {
	for _, ended := range sessions {
		b.releaseShareSession(ended)
	}
}

// releaseShareSession releases the records of one session; nil has none. A detached member keeps
// its records until their locks end, because it needs a session only to send requests.
func (b *Broker) releaseShareSession(ended *endedShareSession) {
	if ended == nil || share.Detached(ended.member) {
		return
	}
	img := b.Metadata.Image()
	for _, p := range ended.partitions {
		t, err := topicWithID(img, p.Topic)
		if err != nil {
			continue // deleted, with its records
		}
		if r, err := b.replica(t, p.Partition); err == nil {
			r.ShareRelease(ended.group, ended.member)
		}
	}
}
