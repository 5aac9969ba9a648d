package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// Refusal is the reason why a connection that was made cannot be used, with its remedy.
type Refusal struct{ Text, Hint string }

func (r *Refusal) Error() string { return r.Text }

// Refusals for a broker that disagrees with the client about TLS.
var (
	ErrWantsTLS = &Refusal{
		"the broker speaks TLS there",
		"add --tls, and --ca-file FILE if the cluster has its own CA; a profile keeps both, see `balsa profile --help`",
	}
	ErrNoTLS = &Refusal{
		"the broker speaks no TLS there",
		"use the port of a listener with TLS, or leave out --tls, --ca-file and the profile (--profile none)",
	}
)

// speaksTLS asks an address that does not understand plaintext whether it understands TLS. It
// sends nothing else, so it does not matter whose the certificate is.
func (c Connector) speaksTLS(ctx context.Context, address string) bool {
	host, _, _ := net.SplitHostPort(address)
	config := &tls.Config{ServerName: host, InsecureSkipVerify: true} //nolint:gosec // see above
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := c.Network.TCP(ctx, address)
	if err != nil {
		return false
	}
	secured := tls.Client(conn, config)
	defer func() { _ = secured.Close() }()
	err = secured.HandshakeContext(ctx)
	return err == nil || remoteAlert(err) != ""
}

// remoteAlert returns the alert with which the other side has ended a TLS connection, or "". It is a
// text, because crypto/tls does not export the type of a received alert.
func remoteAlert(err error) string {
	for op, ok := errors.AsType[*net.OpError](err); ok; op, ok = errors.AsType[*net.OpError](op.Err) {
		if op.Op == "remote error" {
			return strings.TrimPrefix(op.Err.Error(), "tls: ")
		}
	}
	return ""
}

// probeTimeout limits a request that only improves an error message.
const probeTimeout = 2 * time.Second

// isPlaintext reports whether a handshake may have failed because the other side speaks no TLS.
func isPlaintext(err error) bool {
	_, record := errors.AsType[tls.RecordHeaderError](err)
	return record || errors.Is(err, ErrSilent) || IsHangUp(err)
}

// speaksPlaintext asks an address that does not understand TLS whether it understands plaintext.
func (c Connector) speaksPlaintext(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := c.Network.TCP(ctx, address)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	return within(ctx, conn, func() error { return c.greet(conn) }) == nil
}

// TLSReason says in plain words why a TLS handshake failed. It returns other errors as they are.
func TLSReason(err error) error {
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		issuer := "an unknown authority"
		if unknown.Cert != nil && unknown.Cert.Issuer.CommonName != "" {
			issuer = fmt.Sprintf("%q, which is unknown here", unknown.Cert.Issuer.CommonName)
		}
		return &Refusal{
			"its certificate is signed by " + issuer,
			"name the cluster's CA with --ca-file FILE; if the cluster was made anew, its profile is too old",
		}
	}
	if name, ok := errors.AsType[x509.HostnameError](err); ok {
		return &Refusal{
			fmt.Sprintf("its certificate is not for %s, only for %s", name.Host, certificateNames(name.Certificate)),
			"use one of these names with --brokers, or add the name to the certificate of the broker",
		}
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return &Refusal{
			fmt.Sprintf("its certificate is valid from %s to %s, and the clock here says %s", invalid.Cert.NotBefore.Format(time.RFC3339),
				invalid.Cert.NotAfter.Format(time.RFC3339), time.Now().UTC().Format(time.RFC3339)),
			"renew the certificate of the broker, or set the clock",
		}
	}
	if alert := remoteAlert(err); strings.Contains(alert, "certificate") {
		return &Refusal{
			"the broker wants a client certificate that it trusts (" + alert + ")",
			"name one with --cert-file and --key-file",
		}
	}
	return err
}

// certificateNames lists the names and addresses in a certificate.
func certificateNames(cert *x509.Certificate) string {
	names := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return "no name at all"
	}
	const most = 8
	if len(names) > most {
		names = append(names[:most], "...")
	}
	return strings.Join(names, ", ")
}
