package server

import (
	"context"
	"log/slog"
	"time"

	"balsa/server/access"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
	"balsa/server/control/membership"
)

// Admin is the user that a cluster with config.Security.Secure begins with.
const Admin = membership.Admin

// AdminPasswordFile returns the file with the password that the server gave Admin. The file may be
// deleted once the password is kept elsewhere.
func AdminPasswordFile(dataDir string) string { return membership.AdminPasswordFile(dataDir) }

// NewAdminPasswordFile returns the file whose content becomes the password of Admin when a node
// starts. The node that begins a cluster writes it. After a password was lost, a person can.
func NewAdminPasswordFile(dataDir string) string { return membership.NewAdminPasswordFile(dataDir) }

// ErrNoAuthority means that a node needs a token to become part of a secure cluster, see Enroll.
var ErrNoAuthority = membership.ErrNoAuthority

// Enroll gets the cluster's CA for a node that has none yet, from one of the nodes in Peers
// or Join. While none of them can be reached, it waits until ctx ends. A node that has the
// CA needs no token any more.
func Enroll(ctx context.Context, c *config.Config, token clusterca.Token, logger *slog.Logger) error {
	return membership.Enroll(ctx, c, token, logger)
}

// createAdmin gives Admin the password in NewAdminPasswordFile, if there is one.
func (s *Server) createAdmin(ctx context.Context) {
	defer close(s.stage.hasAdmin)
	if s.security != nil && s.controller.WaitRegistered(ctx) == nil {
		s.security.CreateAdmin(ctx, s.config.DataDir, s.Client(s.self()), func(password string) bool {
			return s.hasPassword(ctx, Admin, password)
		})
	}
}

func (s *Server) hasPassword(ctx context.Context, user, password string) bool {
	users, err := s.newLogin(access.NewAudit(slog.New(slog.DiscardHandler), time.Now))
	if err == nil {
		_, err = users.check(ctx, s.self(), user, password)
	}
	return err == nil
}
