package handler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/auth/sasl"
)

// Logins tells when the login of a connection ends. Safe for concurrent use.
type Logins interface {
	// Password returns a context that ends when a user is deleted or gets another password. seen is the
	// version of the metadata from before the check of the password.
	Password(name string, seen uint64) context.Context
	// Token returns a context that ends when a delegation token is deleted or expires.
	Token(id string) context.Context
}

// ErrLoginEnded means that the password or the delegation token of a connection is gone.
var ErrLoginEnded = errors.New("the login has ended")

// login is the authentication under which a request was read. The zero value never ends.
type login struct {
	lasts   context.Context // ends with the user or the token; nil: this cluster stores neither
	expires time.Time       // end of the session; zero: never
	// credentialEnd is the end of the token or the certificate that the client has shown. It is zero
	// for a password. The client gets no secret for itself that is valid for longer.
	credentialEnd time.Time
}

// ended returns an error that wraps ErrLoginEnded if the user or the token is gone.
func (l *login) ended() error {
	if l.lasts == nil || l.lasts.Err() == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrLoginEnded, context.Cause(l.lasts))
}

// maxWait returns how long a request may wait for records: as long as it asks, but not beyond the
// end of its session.
func (l *login) maxWait(millis int32) time.Duration {
	wait := time.Duration(millis) * time.Millisecond
	if l.expires.IsZero() {
		return wait
	}
	return min(wait, time.Until(l.expires))
}

// lifeOf returns the context that ends with the password or the token of the running authentication.
// It is nil for the users of an identity provider.
func (a *authentication) lifeOf(who *sasl.Identity) context.Context {
	switch logins := a.config.Logins; {
	case logins == nil || a.running.mechanism == sasl.OAuthBearer:
		return nil
	case who.Token:
		return logins.Token(who.TokenID)
	default:
		return logins.Password(who.User, a.running.seen.version)
	}
}

// follow has the connection closed when lasts ends, in place of an earlier authentication.
func (a *authentication) follow(lasts context.Context) {
	a.unfollow()
	if a.lasts = lasts; lasts == nil {
		return
	}
	caller := access.Caller{Principal: acl.User(a.who.User), Host: a.client.Host, Listener: a.client.Listener}
	a.stopFollowing = context.AfterFunc(lasts, func() {
		a.config.Audit.Refused(caller, "connection", context.Cause(lasts).Error())
		if a.client.Drain != nil {
			a.client.Drain()
		}
	})
}

// unfollow undoes follow. a may be nil.
func (a *authentication) unfollow() {
	if a != nil && a.stopFollowing != nil {
		a.stopFollowing()
	}
}

// renewRights gives a request the rights of the present ACLs. It returns false if the request has
// them already, or if authorisation is off. A request calls it again after it has waited for records.
func (r *Request) renewRights(b *Broker) bool {
	if b.Authorizer == nil {
		return false
	}
	by := b.Authorizer()
	if by == nil || by == r.authorizer {
		return false
	}
	r.Rights, r.authorizer = b.rights.Rights(r.Caller, by, b.Metadata.Image()), by
	return true
}
