package sessions

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/server/metadata"
)

// The causes with which the contexts of a Logins end; see context.Cause.
var (
	errUserDeleted = errors.New("the user was deleted")
	errNewPassword = errors.New("the user has another password")
	errTokenEnded  = errors.New("the token or access key was deleted, or has expired")
)

// Logins tells the front ends of a node when a login ends. A front end checks a password, a token
// or a key once, and then keeps a connection, a session or a waiting call. Logins gives it a
// context that ends with the password or the token.
//
// Logins sees every change of the metadata before any request does. So a login has ended before a
// later user of the same name has a right. It holds one entry for each user, and one for each token
// in use.
//
// Safe for concurrent use.
type Logins struct {
	mu     sync.Mutex
	image  *metadata.Image           // the latest one, which requests may not see yet; guarded by mu
	users  map[string]*lifetime      // of the passwords, all of image; guarded by mu
	tokens map[string]*tokenLifetime // those that a front end has asked for; guarded by mu
}

type tokenLifetime struct {
	lifetime
	expiry *time.Timer // nil: the token does not expire
}

// lifetime is the time in which a credential is valid. Its context is made on demand, because most
// users never log in at this node.
type lifetime struct {
	began  uint64 // version of the metadata
	ctx    context.Context
	cancel context.CancelCauseFunc
}

func (l *lifetime) context() context.Context {
	if l.ctx == nil {
		l.ctx, l.cancel = context.WithCancelCause(context.Background())
	}
	return l.ctx
}

func (l *lifetime) end(cause error) {
	if l.ctx != nil {
		l.cancel(cause)
	}
}

func endedContext(cause error) context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(cause)
	return ctx
}

// NewLogins returns the Logins of an empty cluster. Pass it to metadata.Machine.Observe.
func NewLogins() *Logins {
	return &Logins{image: metadata.NewImage(), users: map[string]*lifetime{}, tokens: map[string]*tokenLifetime{}}
}

// Password returns a context that ends when a user is deleted or gets another password. seen is the
// version of the metadata from before the check of the password. If the password was set after it, the
// context has ended.
func (l *Logins) Password(name string, seen uint64) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch password := l.users[name]; {
	case password == nil:
		return endedContext(errUserDeleted)
	case password.began > seen:
		return endedContext(errNewPassword)
	default:
		return password.context()
	}
}

// Token returns a context that ends when a delegation token or an access key is deleted or expires.
// The ids of tokens are random, so no later token has the same one.
func (l *Logins) Token(id string) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tokens[id] == nil {
		l.tokens[id] = &tokenLifetime{}
		l.checkToken(id)
	}
	if t := l.tokens[id]; t != nil {
		return t.context()
	}
	return endedContext(errTokenEnded)
}

// Close ends the logins with tokens, and stops their timers. Call it when all front ends are
// closed.
func (l *Logins) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.image = metadata.NewImage()
	for id := range l.tokens {
		l.checkToken(id)
	}
}

// Applied implements metadata.Observer.
func (l *Logins) Applied(img *metadata.Image, records []metadata.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.image = img
	for _, r := range records {
		switch r := r.(type) {
		case metadata.SCRAMChanged:
			l.changeUser(r.User)
		case metadata.TokenSet:
			l.checkToken(r.Token.ID)
		case metadata.TokenDeleted:
			l.checkToken(r.ID)
		}
	}
}

// Restored implements metadata.Observer. A snapshot does not tell a new password from a new user of
// the same name, so a user with other credentials counts as deleted.
func (l *Logins) Restored(img *metadata.Image) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.image
	l.image = img
	for name := range l.users {
		if !maps.EqualFunc(before.SCRAM[name], img.SCRAM[name], sameCredential) {
			l.deleteUser(name)
		}
	}
	for name := range img.SCRAM {
		if l.users[name] == nil {
			l.changeUser(name)
		}
	}
	for id := range l.tokens {
		l.checkToken(id)
	}
}

func sameCredential(a, b metadata.SCRAMCredential) bool {
	return string(a.StoredKey) == string(b.StoredKey)
}

// changeUser notes that a user's credentials have changed in l.image. The caller holds l.mu.
func (l *Logins) changeUser(name string) {
	if len(l.image.SCRAM[name]) == 0 {
		l.deleteUser(name)
		return
	}
	if password := l.users[name]; password != nil {
		password.end(errNewPassword)
	}
	l.users[name] = &lifetime{began: l.image.Version}
}

// deleteUser ends the logins of a user, if there is one. The caller holds l.mu.
func (l *Logins) deleteUser(name string) {
	if password := l.users[name]; password != nil {
		password.end(errUserDeleted)
		delete(l.users, name)
	}
}

// checkToken ends the logins with a token that is no longer valid. For a valid one it sets a timer,
// because a token expires without a change of the metadata. The caller holds l.mu.
func (l *Logins) checkToken(id string) {
	t := l.tokens[id]
	if t == nil {
		return
	}
	if t.expiry != nil {
		t.expiry.Stop()
	}
	stored, exists := l.image.Tokens[id]
	if !exists || stored.Expired(time.Now()) {
		t.end(errTokenEnded)
		delete(l.tokens, id)
		return
	}
	if last := min(stored.ExpiryTime, stored.MaxTime); last != metadata.Never {
		t.expiry = time.AfterFunc(timers.Toward(time.Now(), time.UnixMilli(last+1)), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.checkToken(id)
		})
	}
}
