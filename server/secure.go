package server

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"errors"
	"fmt"
	"hash"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/server/acl"
	"balsa/server/clusterca"
	"balsa/server/config"
)

// Admin is the user that a cluster with config.Security.Secure begins with.
const Admin = "admin"

// AdminPasswordFile returns the file with the password that the server gave Admin. The file may be
// deleted once the password is kept elsewhere.
func AdminPasswordFile(dataDir string) string {
	return filepath.Join(clusterca.In(dataDir).Path, "admin-password")
}

// NewAdminPasswordFile returns the file whose content becomes the password of Admin when a node
// starts. The node that begins a cluster writes it. After a password was lost, a person can.
func NewAdminPasswordFile(dataDir string) string {
	return filepath.Join(clusterca.In(dataDir).Path, "new-admin-password")
}

// security is a node's part of a cluster that makes its own certificates. It is nil without
// config.Security.Secure.
type security struct {
	dir       clusterca.Dir
	authority *clusterca.Authority
	node      func() clusterca.Node
	logger    *slog.Logger
}

// renewInterval is how often a node looks at its certificate.
const renewInterval = time.Hour

// ErrNoAuthority means that a node needs a token to become part of a secure cluster, see Enroll.
var ErrNoAuthority = errors.New("this node has no join token")

// openSecurity loads the cluster's authority, or makes one if this node begins the cluster. It fills
// in the settings that nobody gave.
func openSecurity(c *config.Config, logger *slog.Logger) (*security, error) {
	if !c.Secure {
		return nil, nil
	}
	s := &security{dir: clusterca.In(c.DataDir), logger: logger}
	known := *c
	own := func() []string { return ownHosts(net.InterfaceAddrs, logger) }
	s.node = func() clusterca.Node {
		return clusterca.Node{ID: known.NodeID, Hosts: hostsOf(&known, sync.OnceValue(own))}
	}
	var err error
	if s.authority, err = s.dir.Load(); err != nil {
		return nil, fmt.Errorf("load the cluster's authority: %w", err)
	}
	if s.authority == nil {
		if err := beginsCluster(c); err != nil {
			return nil, err
		}
		if s.authority, err = s.begin(c.DataDir); err != nil {
			return nil, fmt.Errorf("make the cluster's authority: %w", err)
		}
		logger.Info("made an authority and a first user for this cluster", "authority", s.authority.Name(), "user", Admin)
	}
	if _, err := s.dir.Renew(s.authority, s.node(), time.Now()); err != nil {
		return nil, fmt.Errorf("make the certificate of this node: %w", err)
	}
	s.configure(c)
	return s, nil
}

// begin stores the first password before the authority, because the authority says that the cluster
// has begun.
func (s *security) begin(dataDir string) (*clusterca.Authority, error) {
	authority, err := clusterca.New(time.Now())
	if err != nil {
		return nil, err
	}
	if err := s.dir.Write(NewAdminPasswordFile(dataDir), []byte(rand.Text()+"\n")); err != nil {
		return nil, err
	}
	return authority, s.dir.Save(authority)
}

// beginsCluster returns an error unless this node may begin a secure cluster. If several did, each
// would have an authority of its own, and they would refuse one another.
func beginsCluster(c *config.Config) error {
	first := slices.Min(c.Brokers())
	switch {
	case c.Join != "":
		return fmt.Errorf("%w for the cluster at %s", ErrNoAuthority, c.Join)
	case first != c.NodeID:
		return fmt.Errorf("%w: node %d begins the cluster, and its token lets the others join", ErrNoAuthority, first)
	}
	for _, p := range c.Peers {
		if p.ID != c.NodeID && isSecure(p.Address) {
			return fmt.Errorf("%w, and node %d at %s belongs to a secure cluster already", ErrNoAuthority, p.ID, p.Address)
		}
	}
	return nil
}

// isSecure reports whether a node at an address has a certificate of a cluster's authority.
func isSecure(address string) bool {
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{clusterca.Protocol}} //nolint:gosec // any certificate is an answer
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Second}, "tcp", address, config)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// configure sets what the configuration leaves open.
func (s *security) configure(c *config.Config) {
	node, ca := s.dir.NodeFile(), s.dir.CAFile()
	if c.TLSCert == "" && slices.ContainsFunc(c.ClientListeners(), func(l config.Listener) bool { return l.TLS() && l.Cert == "" }) {
		c.TLSCert, c.TLSKey = node, node
	}
	if c.PeerTLS = c.PeerTLSMode(); c.PeerTLSCert == "" {
		c.PeerTLSCert, c.PeerTLSKey = node, node
	}
	c.PeerTLSCA = cmp.Or(c.PeerTLSCA, ca)
	c.Authorize = true
	if len(c.SuperUsers) == 0 {
		c.SuperUsers = []string{acl.User(Admin).String()}
	}
}

// hostsOf returns the names and addresses by which clients and nodes may connect to this node. own
// returns those of the machine.
func hostsOf(c *config.Config, own func() []string) []string {
	addresses := []string{c.PeerAddress(), c.PeerListen}
	for _, l := range c.ClientListeners() {
		addresses = append(addresses, l.Address, l.Advertise)
	}
	hosts := []string{"localhost", "127.0.0.1", "::1"}
	for _, address := range addresses {
		host, _, err := net.SplitHostPort(address)
		if ip := net.ParseIP(host); err != nil || host == "" || ip != nil && ip.IsUnspecified() {
			hosts = append(hosts, own()...)
		} else {
			hosts = append(hosts, strings.ToLower(host))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// ownHosts returns the name and the addresses of this machine.
func ownHosts(interfaces func() ([]net.Addr, error), logger *slog.Logger) []string {
	var hosts []string
	if name, err := os.Hostname(); err == nil && name != "" {
		hosts = append(hosts, strings.ToLower(name))
	}
	addresses, err := interfaces()
	if err != nil {
		logger.Warn("cannot read the addresses of this machine, so its certificate lacks them; a systemd unit must allow AF_NETLINK", "err", err)
	}
	for _, address := range addresses {
		if n, ok := address.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			hosts = append(hosts, n.IP.String())
		}
	}
	return hosts
}

// run renews the certificate in time. Listeners notice the new file.
func (s *security) run(ctx context.Context) {
	if s == nil {
		return
	}
	timers.Every(ctx, renewInterval, func() {
		switch renewed, err := s.dir.Renew(s.authority, s.node(), time.Now()); {
		case err != nil:
			s.logger.Error("cannot renew the certificate of this node", "err", err)
		case renewed:
			s.logger.Info("renewed the certificate of this node")
		}
	})
}

// serveJoin answers a node that has a token but no certificate yet.
func (s *security) serveJoin(ctx context.Context, conn *tls.Conn) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := conn.SetDeadline(time.Now().Add(joinTimeLimit)); err != nil {
		return
	}
	if err := s.authority.Answer(conn, time.Now()); err != nil {
		s.logger.Warn("refused a node that wants to join the cluster", "remote", conn.RemoteAddr().String(), "err", err)
		return
	}
	s.logger.Info("a new node has joined the cluster's authority", "remote", conn.RemoteAddr().String())
}

// createAdmin gives Admin the password in NewAdminPasswordFile, if there is one. It tries until it
// succeeds or ctx ends.
func (s *Server) createAdmin(ctx context.Context) {
	defer close(s.hasAdmin)
	if s.security == nil || s.controller.WaitRegistered(ctx) != nil {
		return
	}
	file := NewAdminPasswordFile(s.config.DataDir)
	for ctx.Err() == nil {
		password, err := s.security.dir.FS.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		if err == nil {
			err = s.setPassword(ctx, Admin, strings.TrimSpace(string(password)))
		}
		if err == nil {
			err = s.security.dir.FS.Rename(file, AdminPasswordFile(s.config.DataDir))
		}
		if err == nil {
			s.logger.Info("gave the first user a password", "user", Admin)
			return
		}
		s.logger.Warn("cannot give the first user a password yet", "user", Admin, "err", err)
		timers.Sleep(ctx, time.Second)
	}
}

// awaitAdmin waits for createAdmin, so that the first commands of the user succeed.
func (s *Server) awaitAdmin(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaderWait)
	defer cancel()
	select {
	case <-s.hasAdmin:
	case <-ctx.Done():
	}
}

// setPassword gives a user a random password, for all mechanisms.
func (s *Server) setPassword(ctx context.Context, user, password string) error {
	const iterations = 4096 // Kafka's least; nobody guesses a random password
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for mechanism, hashed := range map[int8]func() hash.Hash{1: sha256.New, 2: sha512.New} {
		upsertion := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
		upsertion.Name, upsertion.Mechanism, upsertion.Iterations = user, mechanism, iterations
		upsertion.Salt = []byte(rand.Text())
		var err error
		if upsertion.SaltedPassword, err = pbkdf2.Key(hashed, password, upsertion.Salt, iterations, hashed().Size()); err != nil {
			return err
		}
		request.Upsertions = append(request.Upsertions, upsertion)
	}
	response, err := s.requests.Do(ctx, s.self(), request)
	if err != nil {
		return err
	}
	for _, result := range response.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			return err
		}
	}
	return nil
}
