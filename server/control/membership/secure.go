package membership

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/auth/clusterca"
	"balsa/server/auth/tlsfiles"
	"balsa/server/config"
	"balsa/server/node/peer"
)

// ErrNoAuthority means that a node needs a token to become part of a secure cluster, see Enroll.
var ErrNoAuthority = errors.New("this node has no join token")

// SecureNode is a node's part of a cluster that makes its own certificates. It is nil without
// config.Security.Secure.
type SecureNode struct {
	dir      clusterca.Dir
	ca       *clusterca.Authority
	describe func() clusterca.Node
	logger   *slog.Logger
	// choseAdmin says that Admin is a super user although the configuration does not name it.
	choseAdmin bool
}

// renewInterval is how often a node looks at its certificate.
const renewInterval = time.Hour

// OpenSecure loads the cluster's CA, or makes one if this node begins the cluster. It fills in
// the settings that the configuration leaves open.
func OpenSecure(c *config.Config, logger *slog.Logger) (*SecureNode, error) {
	if !c.Secure {
		return nil, nil
	}
	n := &SecureNode{dir: clusterca.In(c.DataDir), logger: logger}
	known := *c
	own := func() []string { return ownHosts(net.InterfaceAddrs, logger) }
	n.describe = func() clusterca.Node {
		return clusterca.Node{ID: known.NodeID, Hosts: hostsOf(&known, sync.OnceValue(own))}
	}
	var err error
	if n.ca, err = n.dir.Load(); err != nil {
		return nil, fmt.Errorf("load the cluster's authority: %w", err)
	}
	if n.ca == nil {
		if err := beginsCluster(c); err != nil {
			return nil, err
		}
		if n.ca, err = n.begin(c.DataDir); err != nil {
			return nil, fmt.Errorf("make the cluster's authority: %w", err)
		}
		logger.Info("made an authority and a first user for this cluster", "authority", n.ca.Name(), "user", Admin)
	}
	if _, err := n.dir.Renew(n.ca, n.describe(), time.Now()); err != nil {
		return nil, fmt.Errorf("make the certificate of this node: %w", err)
	}
	n.configure(c)
	return n, nil
}

// begin makes a CA, and a first password unless the operator has chosen one. It stores the CA last,
// because the CA says that the cluster has begun.
func (n *SecureNode) begin(dataDir string) (*clusterca.Authority, error) {
	ca, err := clusterca.New(time.Now())
	if err != nil {
		return nil, err
	}
	file := NewAdminPasswordFile(dataDir)
	chosen, err := n.dir.FS.Exists(file)
	if err == nil && !chosen {
		err = n.dir.Write(file, []byte(rand.Text()+"\n"))
	}
	if err != nil {
		return nil, err
	}
	return ca, n.dir.Save(ca)
}

// beginsCluster returns an error unless this node may begin a secure cluster. If several did, each
// would have a CA of its own, and they would refuse one another.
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

// isSecure reports whether a node at an address has a certificate of a cluster's CA.
func isSecure(address string) bool {
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{clusterca.Protocol}} //nolint:gosec // any certificate is an answer
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Second}, "tcp", address, config)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// configure fills in the settings that the configuration leaves open.
func (n *SecureNode) configure(c *config.Config) {
	node, ca := n.dir.NodeFile(), n.dir.CAFile()
	if c.TLSCert == "" && slices.ContainsFunc(c.ClientListeners(), func(l config.Listener) bool { return l.TLS() && l.Cert == "" }) {
		c.TLSCert, c.TLSKey = node, node
	}
	if c.PeerTLS = c.PeerTLSMode(); c.PeerTLSCert == "" {
		c.PeerTLSCert, c.PeerTLSKey = node, node
	}
	c.PeerTLSCA = cmp.Or(c.PeerTLSCA, ca)
	c.Authorize = true
	if n.choseAdmin = len(c.SuperUsers) == 0; n.choseAdmin {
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
	for _, name := range c.ExtraNames {
		hosts = append(hosts, strings.ToLower(name))
	}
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

// Run renews the certificate in time. Listeners notice the new file.
func (n *SecureNode) Run(ctx context.Context) {
	if n == nil {
		return
	}
	timers.Every(ctx, renewInterval, func() {
		switch renewed, err := n.dir.Renew(n.ca, n.describe(), time.Now()); {
		case err != nil:
			n.logger.Error("cannot renew the certificate of this node", "err", err)
		case renewed:
			n.logger.Info("renewed the certificate of this node")
		}
	})
}

// ServeJoin answers a node that has a token but no certificate yet.
func (n *SecureNode) ServeJoin(ctx context.Context, conn *tls.Conn) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := conn.SetDeadline(time.Now().Add(joinTimeLimit)); err != nil {
		return
	}
	if err := n.ca.Answer(conn, time.Now()); err != nil {
		n.logger.Warn("refused a node that wants to join the cluster", "remote", conn.RemoteAddr().String(), "err", err)
		return
	}
	n.logger.Info("a new node has joined the cluster's authority", "remote", conn.RemoteAddr().String())
}

// PeerTLS reads the certificates for the connections between brokers. It returns nil if these
// have no TLS.
func PeerTLS(c *config.Config, logger *slog.Logger) (*peer.TLS, error) {
	mode := c.PeerTLSMode()
	if mode == config.PeerTLSOff {
		return nil, nil
	}
	names, err := peer.ParseNames(c.PeerTLSNames)
	if err != nil {
		return nil, fmt.Errorf("peer-tls-names: %w", err)
	}
	files, err := tlsfiles.Open(tlsfiles.Files{Cert: c.PeerTLSCert, Key: c.PeerTLSKey, CA: c.PeerTLSCA}, logger)
	if err != nil {
		return nil, fmt.Errorf("certificates for peer-tls: %w", err)
	}
	t := &peer.TLS{Required: mode == config.PeerTLSRequired, Names: names, Files: files, Logger: logger}
	return t, t.CheckOwn(raft.NodeID(c.NodeID))
}
