package commands

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"path/filepath"
	"testing"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/log/vfs"
	"balsa/server/auth/clusterca"
)

// A node never changes its CA, so a corrected variable would not help a node that has stored such a one.
func TestUnusableAuthorityIsNotStored(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	clitest.Succeed(t, err)
	private, err := x509.MarshalECPrivateKey(key)
	clitest.Succeed(t, err)
	for name, spoil := range map[string]func(*x509.Certificate){
		"may not sign": func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageDigitalSignature },
		"has expired":  func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) },
		"other names":  func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"corp.example"} },
		"only servers": func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} },
	} {
		ca := &x509.Certificate{
			Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
			KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		}
		spoil(ca)
		signed, err := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
		clitest.Succeed(t, err)
		t.Setenv(authorityVariable, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))+
			string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: private})))
		dir := t.TempDir()
		lock, err := vfs.OS{}.Lock(filepath.Join(dir, "lock")) // ends a start that accepts the CA
		clitest.Succeed(t, err)
		clitest.Try(t, "", "server", "--secure", "--listen", "127.0.0.1:0", "--data-dir", dir).Fails("cannot sign")
		clitest.Succeed(t, lock.Close())
		if cli.FileExists(clusterca.In(dir).CAFile()) {
			t.Errorf("%s: the node has stored the CA", name)
		}
	}
}
