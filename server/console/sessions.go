package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"

	"balsa/server/acl"
)

const (
	maxSessions     = 10_000
	maxUserSessions = 500 // a team may share an account
	sessionTime     = 12 * time.Hour
	sessionIdle     = 2 * time.Hour
)

// sessions holds the login sessions of this node. They are in memory only, so a restart ends them.
type sessions struct {
	now func() time.Time

	mu  sync.Mutex
	all map[[sha256.Size]byte]*session // by the hash of their token; guarded by mu
}

type session struct {
	principal   acl.Principal
	begun, used time.Time
	lasts       context.Context // ends with the password, and when the session is removed
	end         context.CancelFunc
}

func (s *session) expired(now time.Time) bool {
	return s.lasts.Err() != nil || now.Sub(s.begun) >= sessionTime || now.Sub(s.used) >= sessionIdle
}

func newSessions(now func() time.Time) *sessions {
	return &sessions{now: now, all: map[[sha256.Size]byte]*session{}}
}

// begin starts a session that ends with password, and returns its token. If the user has
// maxUserSessions already, the least recently used one ends. If the node has maxSessions, its least
// recently used one ends.
func (s *sessions) begin(password context.Context, p acl.Principal) string {
	token, now := rand.Text(), s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, old := range s.all {
		if old.expired(now) {
			s.remove(key)
		}
	}
	s.makeRoom(maxUserSessions, func(other *session) bool { return other.principal == p })
	s.makeRoom(maxSessions, func(*session) bool { return true })
	lasts, end := context.WithCancel(password)
	s.all[sha256.Sum256([]byte(token))] = &session{principal: p, begun: now, used: now, lasts: lasts, end: end}
	return token
}

// makeRoom looks at the sessions for which counts returns true. If there are limit or more, it ends
// the least recently used one.
func (s *sessions) makeRoom(limit int, counts func(*session) bool) {
	var oldest [sha256.Size]byte
	n := 0
	for key, other := range s.all {
		if !counts(other) {
			continue
		}
		if n++; n == 1 || other.used.Before(s.all[oldest].used) {
			oldest = key
		}
	}
	if n >= limit {
		s.remove(oldest)
	}
}

// remove ends a session, if there is one. The caller holds s.mu.
func (s *sessions) remove(key [sha256.Size]byte) {
	if found := s.all[key]; found != nil {
		found.end()
		delete(s.all, key)
	}
}

// find returns the principal of a session, and a context that ends with the session.
func (s *sessions) find(token string) (acl.Principal, context.Context, bool) {
	now := s.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.all[sha256.Sum256([]byte(token))]
	if found == nil || found.expired(now) {
		return acl.Principal{}, nil, false
	}
	found.used = now
	return found.principal, found.lasts, true
}

func (s *sessions) end(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(sha256.Sum256([]byte(token)))
}
