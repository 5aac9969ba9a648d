package clusterca

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"
)

// Protocol is the TLS application protocol (ALPN) of a node that joins. It has no certificate yet.
const Protocol = "balsa-join"

// Messages are a length (4 bytes) and as many bytes.
const (
	maxRequest = 1 << 10
	maxAnswer  = 1 << 16
)

// The first byte of an answer is the type of the rest.
const (
	answerCA      = 1 // Authority.Marshal
	answerRefused = 2 // the reason
)

// ErrOtherCluster means that a node has a certificate of another CA than the token.
var ErrOtherCluster = errors.New("the node belongs to another cluster than the join token")

// Config returns the TLS configuration with which a new node dials a node of the cluster. The
// handshake fails unless that node has a certificate of the token's CA.
func (t Token) Config(now func() time.Time) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{Protocol}, Time: now,
		// The new node knows the CA's fingerprint only, and VerifyConnection compares that.
		InsecureSkipVerify: true, //nolint:gosec // see above
		VerifyConnection:   func(state tls.ConnectionState) error { return t.verify(state, now()) },
	}
}

func (t Token) verify(state tls.ConnectionState, now time.Time) error {
	roots := x509.NewCertPool()
	found := false
	for _, cert := range state.PeerCertificates {
		if pin := sha256.Sum256(cert.Raw); bytes.Equal(pin[:], t.raw[pinAt:macAt]) {
			roots.AddCert(cert)
			found = true
		}
	}
	if !found {
		return ErrOtherCluster
	}
	leaf := state.PeerCertificates[0]
	if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now}); err != nil {
		return fmt.Errorf("the clock here says %s: %w", now.UTC().Format(time.RFC3339), err)
	}
	if len(leaf.URIs) != 1 || leaf.URIs[0].Scheme != "balsa" {
		return errors.New("the certificate is not that of a node")
	}
	return nil
}

// Refusal is the reason for which a cluster did not let a node join.
type Refusal struct{ Reason string }

func (r *Refusal) Error() string { return r.Reason }

// Ask shows the token to a node of the cluster and returns the cluster's CA. The connection
// must have been made with Config.
func (t Token) Ask(conn io.ReadWriter) (*Authority, error) {
	if err := write(conn, []byte(t.Text())); err != nil {
		return nil, fmt.Errorf("show the join token: %w", err)
	}
	answer, err := read(conn, maxAnswer)
	if err != nil {
		return nil, fmt.Errorf("read the answer to the join token: %w", err)
	}
	switch {
	case len(answer) > 0 && answer[0] == answerCA:
		a, err := Parse(answer[1:])
		if err != nil {
			return nil, err
		}
		if !t.Of(a) {
			return nil, ErrOtherCluster
		}
		return a, nil
	case len(answer) > 0 && answer[0] == answerRefused:
		return nil, &Refusal{string(answer[1:])}
	}
	return nil, errors.New("the answer to the join token makes no sense")
}

// Answer reads a token from a node that joins, and sends it the CA. A token that is refused
// is an error here, too. The connection must be encrypted, and have a time limit.
func (a *Authority) Answer(conn io.ReadWriter, now time.Time) error {
	request, err := read(conn, maxRequest)
	if err != nil {
		return fmt.Errorf("read the join token: %w", err)
	}
	t, err := ParseToken(string(request))
	if err == nil {
		err = a.check(t, now)
	}
	if err != nil {
		return errors.Join(err, write(conn, append([]byte{answerRefused}, err.Error()...)))
	}
	text, err := a.Marshal()
	if err != nil {
		return err
	}
	if err := write(conn, append([]byte{answerCA}, text...)); err != nil {
		return fmt.Errorf("send the authority: %w", err)
	}
	return nil
}

func write(w io.Writer, message []byte) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...))
	return err
}

func read(r io.Reader, limit uint32) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(size[:])
	if length > limit {
		return nil, fmt.Errorf("the message has %d bytes, at most %d are allowed", length, limit)
	}
	message := make([]byte, length)
	_, err := io.ReadFull(r, message)
	return message, err
}
