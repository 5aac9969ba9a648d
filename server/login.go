package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/auth/sasl"
	"balsa/server/config"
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

// isOpen says whether a caller who has connected to the address local may do everything without a
// login, as it could at a listener for Kafka clients.
func (s *Server) isOpen(local net.Addr) bool {
	return !s.config.Authorize && s.frontEnds.anonymous.Admits(local)
}

// isOpenRequest is isOpen for HTTP.
func (s *Server) isOpenRequest(r *http.Request) bool {
	return !s.config.Authorize && s.frontEnds.anonymous.AdmitsRequest(r)
}

// logAccess says what callers from other machines meet at a port, if that may surprise the operator.
func (s *Server) logAccess(setting, address string, sockets []net.Listener) {
	switch {
	case (&clientListener{sockets: sockets}).isLocal():
	case !s.isOpen(sockets[0].Addr()) && !s.config.HasLogins():
		s.logger.Info("this port asks for a login at each address where Kafka clients cannot connect without one",
			"setting", setting, "address", address, "remedy", "create users, or give listen the same host")
	case s.isOpen(sockets[0].Addr()):
		s.logger.Warn(openToStrangers, "addresses", []string{address})
	}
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
