package handler

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/invariant"
	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/auth/sasl"
)

// SASL configures how clients authenticate. The names in comments are Kafka's broker configs.
type SASL struct {
	Server *sasl.Server
	// MaxReauth is how long a client may go on without authenticating again
	// (connections.max.reauth.ms, KIP-368). 0: as long as its credentials are valid.
	MaxReauth time.Duration
	// FailureDelay is the time before a failed authentication is answered
	// (connection.failed.authentication.delay.ms). It slows down clients that guess passwords, or
	// that connect again and again with a wrong one.
	FailureDelay time.Duration
	// MaxReceive bounds a message of OAUTHBEARER, in bytes (sasl.server.max.receive.size).
	MaxReceive int
	Now        func() time.Time
	// Audit gets a line for failed authentications. It must be an Audit of their own.
	Audit *access.Audit
	// Logins ends the connections of users and tokens that are gone. Nil: they stay open.
	Logins Logins
	// CheckBearer refuses the name in a valid token of OAUTHBEARER. The client sees the error. Nil:
	// all names pass.
	CheckBearer func(user string) error
}

// Kafka's defaults for SASL.
const (
	DefaultFailureDelay = 100 * time.Millisecond
	DefaultMaxReceive   = 512 << 10
)

const (
	// maxSmallRequest bounds all requests before the authentication, except the tokens of
	// OAUTHBEARER, in bytes.
	maxSmallRequest = 16 << 10
	// maxSASLRequests bounds the requests of one authentication. SCRAM takes up to two ApiVersions,
	// one SaslHandshake and two SaslAuthenticate.
	maxSASLRequests = 10
	// minReauth is the shortest time between two authentications of a connection, as in Kafka.
	minReauth = time.Second
)

var (
	// ErrNotAuthenticated means that a client must authenticate before it sends this request.
	ErrNotAuthenticated = errors.New("request before the end of the authentication")
	// ErrAuthentication means that the client could not be authenticated.
	ErrAuthentication = errors.New("authentication failed")
	// ErrSessionExpired means that a client goes on after the end of its session, without
	// authenticating again.
	ErrSessionExpired = errors.New("session expired without another authentication")
)

// authentication is the state of a connection of a listener with SASL. The goroutine that calls
// Session.Start owns it, except for done. That goroutine also checks the passwords, so a request
// that follows an authentication without waiting for the answer is treated like any other.
type authentication struct {
	config   *SASL
	metadata Metadata
	doubts   func(ctx context.Context, old credentials, name string) bool // see Broker.doubtsLogin
	client   Connection
	done     atomic.Bool  // the client is authenticated
	running  *saslAttempt // nil: the client has not begun, or is authenticated
	count    int          // requests of this authentication
	ended    error        // the connection must be closed because of this

	// Of the last authentication that succeeded:
	who       sasl.Identity
	mechanism string
	restarted time.Time // when the client last began to authenticate again
	login
	stopFollowing func() bool // see follow; may be nil
}

// saslAttempt is an authentication in progress.
type saslAttempt struct {
	mechanism    string
	conversation sasl.Conversation
	seen         credentials // when the attempt began
	// bare says that the client's messages have no request header around them: it has sent
	// SaslHandshake v0.
	bare bool
}

// Connection tells how a client has connected.
type Connection struct {
	Host     string // in Kafka's notation: /127.0.0.1
	Listener string // its name
	// Principal is that of the client's TLS certificate. Zero: it has none.
	Principal acl.Principal
	Expires   time.Time // the end of that certificate
	// Mechanisms are those of SASL that the listener offers. If there are any, the client must
	// authenticate with one of them.
	Mechanisms []string
	// Drain ends the connection: it stops reading, and ends the requests that wait. It is called on
	// a goroutine of its own when the login ends. May be nil.
	Drain func()
}

// Open returns the Session for a connection.
func (d *Dispatcher) Open(c Connection) *Session {
	s := d.NewSession(c.Host)
	s.connection = c
	if len(c.Mechanisms) > 0 {
		invariant.Check(d.broker.SASL != nil, "listener %s offers SASL, but the broker has none", c.Listener)
		s.sasl = &authentication{
			config: d.broker.SASL, metadata: d.broker.Metadata, doubts: d.broker.doubtsLogin, client: c,
		}
	}
	return s
}

// Caller returns who sends the requests of the connection now. Only the goroutine that calls Start
// may call it.
func (s *Session) Caller(clientID string) access.Caller {
	c := access.Caller{Principal: s.connection.Principal, Host: s.host, Listener: s.connection.Listener, ClientID: clientID}
	if s.sasl != nil && s.sasl.done.Load() {
		c.Principal, c.Token = acl.User(s.sasl.who.User), s.sasl.who.Token
	}
	if c.Principal == (acl.Principal{}) {
		c.Principal = acl.Anonymous
	}
	return c
}

// Authenticated says whether the client may send all requests. On a listener without SASL it may do
// so from the beginning. Safe for concurrent use.
func (s *Session) Authenticated() bool { return s.sasl == nil || s.sasl.done.Load() }

// Expects tells how the next frame may look: its largest size in bytes, if the listener allows
// limit, and whether it has no request header. Only the goroutine that calls Start may call it.
func (s *Session) Expects(limit int) (maxBytes int, bare bool) {
	a := s.sasl
	switch {
	case a == nil || a.running == nil && a.done.Load():
		return limit, false
	case a.running == nil:
		return min(limit, maxSmallRequest), false
	case a.running.mechanism == sasl.OAuthBearer:
		return min(limit, a.config.MaxReceive), a.running.bare
	}
	return min(limit, maxSmallRequest), a.running.bare
}

// Ended returns an error if no further request may be read: the started ones are answered, then the
// connection is closed. Only the goroutine that calls Start may call it.
func (s *Session) Ended() error {
	if s.sasl != nil && s.sasl.ended != nil {
		return s.sasl.ended
	}
	return s.countConnection() // a client may log in, and then send nothing
}

// start looks at a request before anything else does. It returns nil and no error if the request
// takes the normal way.
func (a *authentication) start(waiting context.Context, frame *protocol.Frame) (*Pending, error) {
	if a.ended != nil {
		return nil, a.ended
	}
	if err := a.login.ended(); err != nil {
		return nil, err
	}
	if a.running != nil && a.running.bare {
		return a.bareMessage(waiting, frame)
	}
	key := kmsg.Key(binary.BigEndian.Uint16(frame.Bytes()))
	if a.running == nil && a.done.Load() {
		switch {
		case key == kmsg.SASLHandshake && a.mayRestart():
			a.count = 0
		case !a.expires.IsZero() && !a.config.Now().Before(a.expires):
			return nil, ErrSessionExpired
		default:
			return nil, nil
		}
	}
	if a.count++; a.count > maxSASLRequests {
		return nil, fmt.Errorf("%w: %d requests", ErrNotAuthenticated, a.count)
	}
	switch {
	case key == kmsg.ApiVersions && a.running == nil:
		return nil, nil
	case key == kmsg.SASLHandshake && a.running == nil, key == kmsg.SASLAuthenticate && a.running != nil:
		return a.request(waiting, frame)
	}
	return nil, fmt.Errorf("%w: %s", ErrNotAuthenticated, kmsg.NameForKey(int16(key)))
}

// mayRestart begins another authentication of the same client (KIP-368), unless its session has no
// end or it did so a moment ago. Then SaslHandshake is answered with an error, as in Kafka.
func (a *authentication) mayRestart() bool {
	now := a.config.Now()
	if a.expires.IsZero() || now.Sub(a.restarted) < minReauth {
		return false
	}
	a.restarted = now
	return true
}

// request answers SaslHandshake or SaslAuthenticate.
func (a *authentication) request(waiting context.Context, frame *protocol.Frame) (*Pending, error) {
	h, body, err := protocol.ParseRequestHeader(frame.Bytes())
	if err != nil {
		return nil, fmt.Errorf("parse request header: %w", err)
	}
	req, err := protocol.DecodeRequest(h, body)
	if err != nil {
		return nil, err
	}
	var reply Reply
	switch req := req.(type) {
	case *kmsg.SASLHandshakeRequest:
		reply.Message = a.handshake(req)
	case *kmsg.SASLAuthenticateRequest:
		if reply.Message, err = a.authenticate(waiting, req); err != nil {
			return nil, err
		}
	default:
		return nil, fmt.Errorf("%w: %s", ErrNotAuthenticated, kmsg.NameForKey(h.Key))
	}
	return answered(h, frame, a.answer(reply)), nil
}

// answer returns a reply in the form in which connections take it. After a failure the client waits
// for it.
func (a *authentication) answer(reply Reply) saslOutcome {
	if a.ended == nil {
		return saslOutcome{reply: reply}
	}
	return saslOutcome{reply: reply, delay: a.config.FailureDelay}
}

// saslOutcome is the answer to a request that is part of an authentication.
type saslOutcome struct {
	reply Reply
	delay time.Duration
}

func (a saslOutcome) finish(ctx context.Context) Reply {
	if a.delay > 0 {
		timers.Sleep(ctx, a.delay)
	}
	return a.reply
}

func (a saslOutcome) ready() bool { return a.delay == 0 }

// fail ends the connection and logs why.
func (a *authentication) fail(mechanism string, err error) {
	a.ended = fmt.Errorf("%w: %w", ErrAuthentication, err)
	user, reason := "", err.Error()
	if failed := (*sasl.Error)(nil); errors.As(err, &failed) {
		user, reason = failed.User, failed.Reason
	}
	a.config.Audit.LoginFailed(access.Caller{Host: a.client.Host, Listener: a.client.Listener}, mechanism, user, reason)
}
