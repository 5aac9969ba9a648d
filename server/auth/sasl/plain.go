package sasl

import (
	"context"
	"fmt"
	"strings"
)

// plainExchange is PLAIN (RFC 4616) with the passwords of the SCRAM users. The client sends its password, so
// this is safe only with TLS.
type plainExchange struct{ server *Server }

// Step implements Conversation. The messages for the client are Kafka's.
func (c *plainExchange) Step(ctx context.Context, message []byte) ([]byte, *Identity, error) {
	fields := strings.Split(string(message), "\x00")
	if len(fields) != 3 {
		text := fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(fields))
		return nil, nil, &Error{Message: text, Reason: text}
	}
	authz, user, password := fields[0], fields[1], fields[2]
	refuse := func(text, reason string) ([]byte, *Identity, error) {
		return nil, nil, &Error{Message: text, Reason: reason, User: user}
	}
	switch {
	case user == "":
		return refuse("Authentication failed: username not specified", "no user name")
	case password == "":
		return refuse("Authentication failed: password not specified", "no password")
	case authz != "" && authz != user:
		return refuse(otherAuthorization, otherAuthorization)
	}
	select {
	case c.server.hashing <- struct{}{}:
		defer func() { <-c.server.hashing }()
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	credential, mechanism, known := c.server.plainCredential(user)
	const invalid = "Authentication failed: Invalid username or password"
	switch matches := credential.matches(mechanism, password); {
	case !known:
		return refuse(invalid, "unknown user")
	case !matches:
		return refuse(invalid, "wrong password")
	}
	return []byte{}, &Identity{User: user}, nil
}

// plainCredential returns the credential to check a password with, and its mechanism. For an unknown
// user it returns a decoy, which costs the same.
func (s *Server) plainCredential(user string) (c Credential, mechanism string, known bool) {
	for _, mechanism := range []string{SCRAMSHA256, SCRAMSHA512} {
		if c, ok := s.config.Users.Credential(user, mechanism); ok {
			return c, mechanism, true
		}
	}
	mechanism = SCRAMSHA256
	if _, used := s.config.Users.Sample(SCRAMSHA256, 0); !used {
		if _, used := s.config.Users.Sample(SCRAMSHA512, 0); used {
			mechanism = SCRAMSHA512
		}
	}
	return s.decoy(user, mechanism), mechanism, false
}
