// Package sasl is the server's side of the SASL mechanisms that Kafka clients use: SCRAM-SHA-256,
// SCRAM-SHA-512, PLAIN and OAUTHBEARER. A Conversation takes the messages of one client and returns
// the answers. It knows neither sockets nor Kafka's requests.
//
// An unknown user gets the same answers as a known one with a wrong password, after the same work.
// No error contains a password, a token or a key.
package sasl

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"
)

// The mechanisms, by the names that clients send in SaslHandshake.
const (
	SCRAMSHA256 = "SCRAM-SHA-256"
	SCRAMSHA512 = "SCRAM-SHA-512"
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
)

// mechanisms returns the names of all mechanisms.
func mechanisms() []string { return []string{SCRAMSHA256, SCRAMSHA512, Plain, OAuthBearer} }

// Identity tells who a client has proved to be.
type Identity struct {
	User  string // the name of the principal User:name
	Token bool   // authenticated with a delegation token
	// TokenID is the id of that token.
	TokenID string
	// Expires is the end of the token that the client has used; zero for a password.
	Expires time.Time
}

// Error is a failed authentication.
type Error struct {
	// Message may be sent to the client. If it is empty, the client is told only that its
	// credentials are invalid.
	Message string
	// Reason is for the broker's log. It may say that a user does not exist.
	Reason string
	User   string // as the client states it; may be empty
}

func (e *Error) Error() string {
	if e.Message == "" || e.Message == e.Reason {
		return e.Reason
	}
	return fmt.Sprintf("%s (%s)", e.Message, e.Reason)
}

// Conversation is one authentication of one client. It is not safe for concurrent use.
type Conversation interface {
	// Step takes the next message of the client and returns the answer. If the client is
	// authenticated now, it returns its identity, too. After an error, which is an *Error unless ctx
	// ended, the conversation is over.
	Step(ctx context.Context, message []byte) (answer []byte, who *Identity, err error)
}

// Users provides the credentials of users and delegation tokens. All methods are safe for
// concurrent use and return at once.
type Users interface {
	// Credential returns a user's credential for SCRAMSHA256 or SCRAMSHA512.
	Credential(user, mechanism string) (Credential, bool)
	// Token returns a delegation token with its credential for SCRAMSHA256 or SCRAMSHA512.
	Token(id, mechanism string) (Token, bool)
	// Sample returns some user's credential for a mechanism: for one n always the same, as long as
	// the users do not change. It returns false if no user has one.
	Sample(mechanism string, n uint64) (Credential, bool)
}

// Token is a delegation token (KIP-48). Its password is its HMAC in base64.
type Token struct {
	Owner      string // the user who is authenticated with it
	Expires    time.Time
	Credential Credential
}

// Config configures a Server.
type Config struct {
	Users Users
	// Secret returns the key for the salts of unknown users. It must be the same on all brokers of a
	// cluster, and unknown to clients before they are authenticated.
	Secret func() []byte
	// OAuth checks the tokens of OAUTHBEARER; nil: the mechanism is not offered.
	OAuth *Verifier
	Now   func() time.Time
}

// Server begins conversations. It is safe for concurrent use.
type Server struct {
	config Config
	// hashing holds a token for each password of PLAIN that is being hashed. So clients that are not
	// authenticated take at most half of the processors.
	hashing chan struct{}
}

// New returns a Server.
func New(c Config) (*Server, error) {
	if c.Users == nil || c.Secret == nil || c.Now == nil {
		return nil, errors.New("sasl: Users, Secret and Now are required")
	}
	return &Server{config: c, hashing: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}, nil
}

// supports says whether clients can use a mechanism. OAuthBearer needs Config.OAuth.
func (s *Server) supports(mechanism string) bool {
	return slices.Contains(mechanisms(), mechanism) && (mechanism != OAuthBearer || s.config.OAuth != nil)
}

// Begin starts a conversation. It returns nil if the mechanism is not supported.
func (s *Server) Begin(mechanism string) Conversation {
	switch {
	case !s.supports(mechanism):
		return nil
	case mechanism == Plain:
		return &plainExchange{server: s}
	case mechanism == OAuthBearer:
		return &oauthExchange{verifier: s.config.OAuth}
	default:
		return &scramExchange{server: s, mechanism: mechanism}
	}
}
