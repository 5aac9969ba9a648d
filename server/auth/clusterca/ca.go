package clusterca

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"slices"
	"strconv"
	"time"
)

const (
	// Clients keep the CA's certificate, so it should last longer than the cluster.
	caLifetime = 20 * 365 * 24 * time.Hour
	// nodeLifetime is how long the certificate of a node is valid. See Due.
	nodeLifetime = 90 * 24 * time.Hour
	// Certificates are valid from before the time at which they are made, for clocks that are behind.
	clockSkew = 24 * time.Hour
)

// earliest is a time before the first release. A machine without a battery begins in 1970, and a CA
// of that time would end before the cluster does.
var earliest = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Authority signs the certificates of the nodes of one cluster.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// New makes a CA. It fails if the clock is obviously wrong.
func New(now time.Time) (*Authority, error) {
	if now.Before(earliest) {
		return nil, fmt.Errorf("the clock says %s: set it before certificates are made", now.UTC().Format(time.RFC3339))
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	serial, err := serialNumber()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: serial,
		// The number tells clusters apart in error messages.
		Subject:   pkix.Name{CommonName: "balsa cluster " + serial.Text(36)[:6]},
		NotBefore: now.Add(-2 * clockSkew), NotAfter: now.Add(caLifetime),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make the authority's certificate: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{cert, key}, err
}

func serialNumber() (*big.Int, error) {
	lowest := new(big.Int).Lsh(big.NewInt(1), 120) // so that all are equally long
	serial, err := rand.Int(rand.Reader, lowest)
	if err != nil {
		return nil, fmt.Errorf("make a serial number: %w", err)
	}
	return serial.Add(serial, lowest), nil
}

// Parse reads a CA's certificate and its ECDSA key in PEM format, as Marshal writes them.
func Parse(text []byte) (*Authority, error) {
	a := &Authority{}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		var err error
		switch block.Type {
		case "CERTIFICATE":
			a.cert, err = x509.ParseCertificate(block.Bytes)
		case "PRIVATE KEY":
			var key any
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
			a.key, _ = key.(*ecdsa.PrivateKey)
		case "EC PRIVATE KEY": // as Helm and openssl write it
			a.key, err = x509.ParseECPrivateKey(block.Bytes)
		}
		if err != nil {
			return nil, fmt.Errorf("authority: %w", err)
		}
	}
	if a.cert == nil || a.key == nil || !a.cert.IsCA || !a.key.PublicKey.Equal(a.cert.PublicKey) {
		return nil, errors.New("authority: want a certificate of an authority and its key")
	}
	return a, nil
}

// Marshal returns the certificate and the key in PEM format.
func (a *Authority) Marshal() ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, fmt.Errorf("authority: %w", err)
	}
	return append(a.Certificate(), encode("PRIVATE KEY", key)...), nil
}

// Certificate returns the certificate in PEM format. Clients need it, and it is no secret.
func (a *Authority) Certificate() []byte { return encode("CERTIFICATE", a.cert.Raw) }

// Name returns the name of the CA.
func (a *Authority) Name() string { return a.cert.Subject.CommonName }

func (a *Authority) fingerprint() [sha256.Size]byte { return sha256.Sum256(a.cert.Raw) }

func encode(kind string, bytes []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes})
}

// Node is the identity of a node in its certificate.
type Node struct {
	ID    int32
	Hosts []string // names and IP addresses by which clients and nodes connect to it
}

// uri is the name by which the other nodes recognise a node.
func (n Node) uri() *url.URL {
	return &url.URL{Scheme: "balsa", Host: "broker", Path: "/" + strconv.Itoa(int(n.ID))}
}

// Issue makes a key and a certificate for a node. It returns both in PEM format, with the CA's
// certificate.
func (a *Authority) Issue(n Node, now time.Time) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	serial, err := serialNumber()
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{Organization: []string{"balsa"}, CommonName: "node " + strconv.Itoa(int(n.ID))},
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(nodeLifetime), URIs: []*url.URL{n.uri()},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range n.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of node %d: %w", n.ID, err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("make the certificate of node %d: %w", n.ID, err)
	}
	return slices.Concat(encode("CERTIFICATE", cert), a.Certificate(), encode("PRIVATE KEY", private)), nil
}

// Due reports whether a node needs a new certificate: the old one has passed two thirds of its
// life, lacks a host, or is another node's or another CA's.
func (a *Authority) Due(text []byte, n Node, now time.Time) bool {
	block, _ := pem.Decode(text)
	if block == nil {
		return true
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil || cert.CheckSignatureFrom(a.cert) != nil {
		return true
	}
	if now.Before(cert.NotBefore) || now.After(cert.NotAfter.Add(-nodeLifetime/3)) {
		return true
	}
	if len(cert.URIs) != 1 || cert.URIs[0].String() != n.uri().String() {
		return true
	}
	return slices.ContainsFunc(n.Hosts, func(host string) bool { return cert.VerifyHostname(host) != nil })
}
