package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"balsa/server/access"
	"balsa/server/acl"
	"balsa/server/config"
	"balsa/server/sasl"
)

// login checks the passwords of clients of HTTP and AMQP. They are those of the cluster's SCRAM
// users.
type login struct {
	server *sasl.Server
	audit  *access.Audit
}

// newLogin returns a login that notes wrong passwords in audit.
func (s *Server) newLogin(audit *access.Audit) (*login, error) {
	server, err := s.newSASL(nil)
	if err != nil {
		return nil, err
	}
	return &login{server, audit}, nil
}

// newAudit returns an audit log with its own limit of lines. Each front end has one for the clients
// that have not logged in.
func (s *Server) newAudit() *access.Audit { return access.NewAudit(s.logger, time.Now) }

// needsLogin says whether a front end must know who its callers are. It need not if Kafka clients
// can do everything without a user.
func (s *Server) needsLogin() bool { return needsLogin(&s.config) }

func needsLogin(c *config.Config) bool { return c.Authorize || !admitsAnonymous(c) }

// admitsAnonymous says whether a listener serves Kafka clients without a login.
func admitsAnonymous(c *config.Config) bool {
	return slices.ContainsFunc(c.ClientListeners(), func(l config.Listener) bool { return !l.Authenticates() })
}

// passwordLasts returns a context that ends with the present password of a user. Call it before the
// password is checked.
func (s *Server) passwordLasts(user string) context.Context {
	return s.guard.logins.Password(user, s.Image().Version)
}

// check returns the principal of a user with this password. client is where the request comes from.
func (l *login) check(ctx context.Context, client access.Caller, user, password string) (acl.Principal, error) {
	_, who, err := l.server.Begin(sasl.Plain).Step(ctx, []byte("\x00"+user+"\x00"+password))
	if refused, ok := errors.AsType[*sasl.Error](err); ok {
		l.audit.LoginFailed(client, sasl.Plain, user, refused.Reason)
	}
	if err != nil {
		return acl.Principal{}, err
	}
	return acl.User(who.User), nil
}

// trustsPeers says whether another node may ask on behalf of a user. With ACLs it must have proved
// that it belongs to the cluster.
func (s *Server) trustsPeers() bool {
	return !s.config.Authorize || s.config.PeerTLSMode() == config.PeerTLSRequired
}
