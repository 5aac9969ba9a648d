package peer

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"balsa/internal/netio"
	"balsa/internal/throttle"
	"balsa/protocol/kafkaerr"
	"balsa/raft"
	"balsa/server/auth/tlsfiles"
)

// TLS encrypts the connections between brokers. Both ends prove with a certificate that they belong
// to the cluster. A nil TLS leaves the connections as they are.
//
// Without Required it is for the change of a running cluster: connections without TLS are accepted,
// and a broker that does not speak TLS is dialled without. A certificate that Required would refuse
// is logged and accepted.
type TLS struct {
	Required bool
	Names    Names
	Files    *tlsfiles.Store // with certificate and CAs
	Logger   *slog.Logger
	Now      func() time.Time // nil: time.Now
	// Protocols are further protocols for callers without a certificate, by their ALPN names. Each
	// function may use the connection until it returns.
	Protocols map[string]func(ctx context.Context, conn *tls.Conn)

	told throttle.LogLines[string]
}

// protocol is the ALPN name of the connections between brokers.
const protocol = "balsa-peer"

// Accept is raft.HostConfig.Secure. A caller without TLS is refused later, by Identify, so that it
// can be told why.
func (t *TLS) Accept(ctx context.Context, nc net.Conn) (net.Conn, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(nc, first); err != nil {
		return nil, fmt.Errorf("read the first byte: %w", err)
	}
	begun := &begunConn{Conn: nc, first: first}
	const handshake = 22 // the first byte of TLS; frames begin with 0
	switch {
	case first[0] != handshake:
		return begun, nil
	case t == nil:
		return nil, errors.New("the caller speaks TLS, but peer-tls is off on this node: set it to optional until all nodes have it")
	}
	config := t.config(&tls.Config{ClientAuth: tls.RequestClientCert})
	for name := range t.Protocols {
		config.NextProtos = append(config.NextProtos, name)
	}
	conn := netio.TLSServer(begun, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		if op := (*net.OpError)(nil); errors.As(err, &op) && op.Op == "remote error" {
			return nil, fmt.Errorf("the caller ended the TLS handshake (%w): it may refuse this node's certificate, then its log says why", op.Err)
		}
		return nil, fmt.Errorf("TLS handshake: %w", err)
	}
	if serve := t.Protocols[conn.ConnectionState().NegotiatedProtocol]; serve != nil {
		serve(ctx, conn.Conn)
		return nil, conn.Close()
	}
	return conn, nil
}

// Identify is raft.HostConfig.Identify.
func (t *TLS) Identify(nc net.Conn, node raft.NodeID) error {
	if t == nil {
		return nil
	}
	err := kafkaerr.NotEncrypted.Mark(errors.New("the connection is not encrypted: set peer-tls on every node"))
	if conn, ok := nc.(*netio.TLSConn); ok {
		err = t.check(conn.ConnectionState().PeerCertificates, node)
	}
	if err != nil {
		err = fmt.Errorf("node %d: %w", node, err)
	}
	host, _, _ := net.SplitHostPort(nc.RemoteAddr().String())
	if err := t.judge(host, err); err != nil {
		return fmt.Errorf("refused at the peer port: %w", err)
	}
	return nil
}

// config adds the settings of both sides to a configuration. Brokers speak TLS 1.3 with each other:
// all releases that know TLS know that.
func (t *TLS) config(c *tls.Config) *tls.Config {
	c.MinVersion = tls.VersionTLS13
	c.Certificates = []tls.Certificate{*t.Files.Current().Certificate}
	c.NextProtos = []string{protocol}
	c.SessionTicketsDisabled = true      // connections last, and each shall prove itself anew
	c.DynamicRecordSizingDisabled = true // the other end needs whole frames, not the first bytes early
	c.Time = t.now
	return c
}

func (t *TLS) now() time.Time {
	if t.Now != nil {
		return t.Now()
	}
	return time.Now()
}

// check returns why certificates do not prove that the other end is a broker of this cluster.
func (t *TLS) check(chain []*x509.Certificate, node raft.NodeID) error {
	return t.checkAt(t.now(), chain, node)
}

func (t *TLS) checkAt(now time.Time, chain []*x509.Certificate, node raft.NodeID) error {
	if len(chain) == 0 {
		return errNoCertificate
	}
	leaf := chain[0]
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("certificate %s ended on %s, and the clock of the node that checked it says %s: renew it, or set the clock",
			describe(leaf), leaf.NotAfter.Format(time.DateTime), now.UTC().Format(time.DateTime))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("certificate %s is valid only from %s on, and the clock of the node that checked it says %s: compare the clocks of the nodes",
			describe(leaf), leaf.NotBefore.Format(time.DateTime), now.UTC().Format(time.DateTime))
	}
	options := x509.VerifyOptions{
		Roots: t.Files.Current().Authorities, Intermediates: x509.NewCertPool(), CurrentTime: now,
		// Many CAs issue certificates for servers only. The names tell brokers from clients.
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := leaf.Verify(options); err != nil {
		if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
			return fmt.Errorf("certificate %s was signed by %q, which is not in the peer-tls-ca of the node that checked it: %w",
				describe(leaf), leaf.Issuer.String(), err)
		}
		return fmt.Errorf("certificate %s: %w", describe(leaf), err)
	}
	return t.Names.check(leaf, node)
}

// CheckOwn returns an error if the other brokers would refuse this node's certificate, whenever it
// is valid: it may be renewed soon after the start.
func (t *TLS) CheckOwn(node raft.NodeID) error {
	own := t.Files.Current().Certificate
	chain := make([]*x509.Certificate, len(own.Certificate))
	for i, der := range own.Certificate {
		var err error
		if chain[i], err = x509.ParseCertificate(der); err != nil {
			return fmt.Errorf("peer-tls-cert: %w", err)
		}
	}
	now := t.now()
	if now.Before(chain[0].NotBefore) || now.After(chain[0].NotAfter) {
		now = chain[0].NotBefore
	}
	if err := t.checkAt(now, chain, node); err != nil {
		return t.judge("", fmt.Errorf("peer-tls-cert: the other nodes would refuse it: %w", err))
	}
	return nil
}

// judge returns err if proof is required. Otherwise it logs err, because it would be an error later.
func (t *TLS) judge(address string, err error) error {
	if err == nil || t.Required {
		return err
	}
	t.tell("accepted a connection between brokers that peer-tls=required would refuse", address, err)
	return nil
}

// tellEvery is how often the same problem with an address is logged.
const tellEvery = time.Minute

func (t *TLS) tell(message, address string, err error) {
	if op := (*net.OpError)(nil); errors.As(err, &op) && op.Err != nil {
		err = op.Err // without the ports, which differ each time
	}
	attrs := []any{"addr", address}
	key := address + message
	if err != nil {
		attrs, key = append(attrs, "err", err), key+err.Error()
	}
	if _, due := t.told.Due(key, t.now(), tellEvery); due {
		t.Logger.Warn(message, attrs...)
	}
}

// begunConn is a connection of which the first byte was read already.
type begunConn struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (c *begunConn) Read(p []byte) (int, error) {
	if len(c.first) > 0 && len(p) > 0 {
		n := copy(p, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}
