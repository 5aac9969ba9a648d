// Package sessions keeps the logins of the web console. A session is valid at every node of the
// cluster, and after a restart.
//
// The browser holds the session as a signed token. The key comes from the user's credentials in the
// metadata, so a new password or the deletion of the user ends all its sessions. Only logouts are
// stored (logouts.go). A node tells the others of each one, and asks them about each session once in
// refreshTime, because it may have been down at the logout.
//
// Logins ends the sessions of all front ends when their user, password or token ends.
package sessions

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/v2"
	"strings"
	"sync"
	"time"

	"balsa/internal/jsonform"
	"balsa/protocol/acl"
)

const (
	// Lifetime is the longest time from a login to the end of its session.
	Lifetime = 12 * time.Hour
	idleTime = 2 * time.Hour
	// refreshTime is how often a session in use gets a new token, and the other nodes are asked about it.
	refreshTime = time.Minute
	// maxSeen bounds the sessions in memory. Beyond it, the next request of the least recently used one
	// is checked like that of a session from another node.
	maxSeen = 10_000
)

// Config holds what a Store uses. Only Now is needed: then sessions are valid in this Store alone.
type Config struct {
	// Key returns a secret that all nodes have and that changes with the user's password. It returns
	// nil for an unknown user.
	Key func(user string) []byte
	// Lasts returns a context that ends with the present password of a user.
	Lasts func(user string) context.Context
	// Others passes a question to Store.Answer of the other nodes. ended says that one of them knows
	// of a logout. sure is false if this node may not be connected to them yet.
	Others  func(context.Context, LogoutRequest) (ended, sure bool)
	Logouts *Logouts
	Now     func() time.Time
}

// Name identifies a session.
type Name struct {
	User  string `json:"user"`
	ID    string `json:"id"`
	Begun int64  `json:"begun"` // nanoseconds since 1970
}

// LogoutRequest asks another node whether a session has ended by a logout. With End it reports one.
type LogoutRequest struct {
	Name
	End bool
}

// claims are the content of a token.
type claims struct {
	Name
	Principal acl.Principal `json:"principal"`
	Used      int64         `json:"used"` // nanoseconds since 1970
}

// Session is a valid login.
type Session struct {
	Principal acl.Principal
	Lasts     context.Context // ends with the password, and at the logout
	Token     string          // replaces the browser's token; empty: that one stays
}

// Store begins, checks and ends sessions. Safe for concurrent use.
type Store struct {
	config Config
	ownKey []byte // in place of Config.Key

	mu   sync.Mutex
	seen map[Name]*seen // guarded by mu, with their times
}

// seen is a session that has made a request at this node.
type seen struct {
	lasts       context.Context
	end         context.CancelFunc
	used, asked time.Time // asked: when the other nodes knew of no logout
}

// New returns a Store.
func New(c Config) *Store {
	if c.Lasts == nil {
		c.Lasts = func(string) context.Context { return context.Background() }
	}
	if c.Others == nil {
		c.Others = func(context.Context, LogoutRequest) (bool, bool) { return false, true }
	}
	if c.Logouts == nil {
		c.Logouts = &Logouts{}
	}
	return &Store{config: c, ownKey: []byte(rand.Text()), seen: map[Name]*seen{}}
}

func (s *Store) key(user string) []byte {
	if s.config.Key == nil {
		return s.ownKey
	}
	return s.config.Key(user)
}

// Begin starts a session if check accepts the user's password, and returns its token.
func (s *Store) Begin(user string, check func() (acl.Principal, error)) (token string, err error) {
	password, key := s.config.Lasts(user), s.key(user) // first, so that no change of the password is missed
	principal, err := check()
	if err != nil {
		return "", err
	}
	now := s.config.Now()
	c := claims{Name: Name{User: user, ID: rand.Text(), Begun: now.UnixNano()}, Principal: principal, Used: now.UnixNano()}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.add(password, c.Name, now).asked = now
	return c.sign(key), nil
}

// add notes a session. The caller holds s.mu.
func (s *Store) add(password context.Context, name Name, now time.Time) *seen {
	var oldest Name
	for other, o := range s.seen {
		if expired(other.Begun, now) {
			s.forget(other)
		} else if s.seen[oldest] == nil || o.used.Before(s.seen[oldest].used) {
			oldest = other
		}
	}
	if len(s.seen) >= maxSeen {
		s.forget(oldest)
	}
	added := &seen{used: now}
	added.lasts, added.end = context.WithCancel(password)
	s.seen[name] = added
	return added
}

// forget ends the running requests of a session. The caller holds s.mu.
func (s *Store) forget(name Name) {
	if found := s.seen[name]; found != nil {
		found.end()
		delete(s.seen, name)
	}
}

func expired(begun int64, now time.Time) bool { return now.Sub(time.Unix(0, begun)) >= Lifetime }

// Find returns the session of a token; ok is false if the token is forged or its session has ended.
func (s *Store) Find(ctx context.Context, token string) (session Session, ok bool) {
	return s.find(ctx, token, true)
}

// Peek is Find for a request that a page makes by itself. The session stays as idle as it was.
func (s *Store) Peek(ctx context.Context, token string) (user acl.Principal, ok bool) {
	session, ok := s.find(ctx, token, false)
	return session.Principal, ok
}

func (s *Store) find(ctx context.Context, token string, active bool) (session Session, ok bool) {
	c, key, ok := s.verify(token)
	now := s.config.Now()
	if !ok || expired(c.Begun, now) {
		return Session{}, false
	}
	found, ask := s.use(token, c, now, active)
	if found == nil {
		return Session{}, false
	}
	if ask {
		switch ended, sure := s.config.Others(context.WithoutCancel(ctx), LogoutRequest{Name: c.Name}); {
		case ended:
			s.Answer(LogoutRequest{Name: c.Name, End: true})
		case sure:
			s.mu.Lock()
			found.asked = now
			s.mu.Unlock()
		}
	}
	if found.lasts.Err() != nil || s.config.Logouts.has(c.Name) {
		return Session{}, false
	}
	session = Session{Principal: c.Principal, Lasts: found.lasts}
	if now.Sub(time.Unix(0, c.Used)) >= refreshTime {
		c.Used = now.UnixNano()
		session.Token = c.sign(key)
	}
	return session, true
}

// use notes a request of a session. It returns nil if the session was idle for too long, or cannot be
// taken over. ask says that the other nodes are due to be asked. Only an active request ends
// the idle time.
func (s *Store) use(token string, c claims, now time.Time, active bool) (found *seen, ask bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found = s.seen[c.Name]
	if now.Sub(time.Unix(0, c.Used)) >= idleTime && (found == nil || now.Sub(found.used) >= idleTime) {
		return nil, false
	}
	if found == nil {
		// The token is checked again, because the password may have changed before Lasts was called.
		password := s.config.Lasts(c.User)
		if _, _, ok := s.verify(token); !ok || s.config.Key == nil {
			return nil, false
		}
		found = s.add(password, c.Name, now)
		found.used = time.Unix(0, c.Used)
	}
	if active {
		found.used = now
	}
	return found, now.Sub(found.asked) >= refreshTime
}

// End ends the session of a token at all nodes.
func (s *Store) End(ctx context.Context, token string) {
	if c, _, ok := s.verify(token); ok {
		q := LogoutRequest{Name: c.Name, End: true}
		s.Answer(q)
		s.config.Others(context.WithoutCancel(ctx), q)
	}
}

// Answer reports whether this node knows of a logout of the session.
func (s *Store) Answer(q LogoutRequest) (ended bool) {
	if q.End {
		s.config.Logouts.add(q.Name, s.config.Now())
		s.mu.Lock()
		s.forget(q.Name)
		s.mu.Unlock()
	}
	return s.config.Logouts.has(q.Name)
}

// sign returns the token: the claims, a dot, and their signature.
func (c claims) sign(key []byte) string {
	text, _ := json.Marshal(c, jsonform.Stable) // strings and numbers
	body := base64.RawURLEncoding.EncodeToString(text)
	return body + "." + signature(key, body)
}

func signature(key []byte, body string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(body))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// verify returns the claims of a token that was signed with the present key of its user.
func (s *Store) verify(token string) (c claims, key []byte, ok bool) {
	body, signed, _ := strings.Cut(token, ".")
	text, err := base64.RawURLEncoding.DecodeString(body)
	if err != nil || json.Unmarshal(text, &c) != nil {
		return claims{}, nil, false
	}
	key = s.key(c.User)
	return c, key, len(key) > 0 && hmac.Equal([]byte(signed), []byte(signature(key, body)))
}
