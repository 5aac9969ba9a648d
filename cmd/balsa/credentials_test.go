package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
)

// signedBy makes a certificate for names and addresses, and returns the file with its issuer.
func signedBy(t *testing.T, change func(*x509.Certificate)) (pair tls.Certificate, caFile string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	cert := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test authority"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true, DNSNames: []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	if change != nil {
		change(cert)
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	caFile = writeFile(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, caFile
}

func serverTLS(pair tls.Certificate) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
}

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// hasTerminal reports whether the person who runs the tests could be asked for a password.
func hasTerminal() bool {
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err == nil {
		_ = terminal.Close()
	}
	return err == nil
}

// withProfiles gives the test a home of its own.
func withProfiles(t *testing.T) (dir string) {
	t.Helper()
	home := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", home)
	return filepath.Join(home, "balsa")
}

func TestErrorsOfConnectionsNameCauseAndRemedy(t *testing.T) {
	pair, ca := signedBy(t, nil)
	_, otherCA := signedBy(t, nil)
	elsewhere, elsewhereCA := signedBy(t, func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"kafka.example"}, nil })
	old, oldCA := signedBy(t, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	strict := serverTLS(pair)
	strict.ClientAuth = tls.RequireAnyClientCert
	admin := kfake.Superuser("SCRAM-SHA-512", "admin", "secret")
	password := writeFile(t, "password", "secret\n")
	wrong := writeFile(t, "wrong", "guess\n")

	plain := newKafka(t)
	plain.cluster.ControlKey(int16(kmsg.SASLHandshake), func(req kmsg.Request) (kmsg.Response, error, bool) {
		plain.cluster.KeepControl()
		refused := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
		refused.ErrorCode = kerr.IllegalSaslState.Code
		return refused, nil, true
	})
	encrypted := newKafka(t, kfake.TLS(serverTLS(pair)))
	mutual := newKafka(t, kfake.TLS(strict))
	misnamed := newKafka(t, kfake.TLS(serverTLS(elsewhere)))
	expired := newKafka(t, kfake.TLS(serverTLS(old)))
	users := newKafka(t, kfake.EnableSASL(), admin)
	for _, test := range []struct {
		name    string
		cluster *kafka
		flags   string
		code    cli.ExitCode
		want    string
	}{
		{"no TLS, but the port has", encrypted, "", cli.ExitUnreachable, "speaks TLS there\nhint: add --tls"},
		{
			"TLS, but the port has none", plain, "--tls --timeout 500ms", cli.ExitUnreachable,
			"speaks no TLS there\nhint: use the port",
		},
		{
			"unknown authority", encrypted, "--ca-file " + otherCA, cli.ExitUnreachable,
			"signed by \"test authority\", which is unknown here\nhint: name the cluster's CA with --ca-file",
		},
		{"system's authorities", encrypted, "--tls", cli.ExitUnreachable, "which is unknown here"},
		{
			"another name", misnamed, "--ca-file " + elsewhereCA, cli.ExitUnreachable,
			"not for 127.0.0.1, only for kafka.example\nhint: use one of these names",
		},
		{"expired", expired, "--ca-file " + oldCA, cli.ExitUnreachable, "and the clock here says"},
		{
			"no client certificate", mutual, "--ca-file " + ca, cli.ExitUnreachable,
			"wants a client certificate that it trusts (certificate required)\nhint: name one with --cert-file",
		},
		{"no such CA file", encrypted, "--ca-file " + ca + "x", cli.ExitUsage, "no such file"},
		{
			"CA file without certificate", encrypted, "--ca-file " + password, cli.ExitUsage,
			"there is no certificate in it",
		},
		{
			"no user", users, "", cli.ExitFailed,
			"wants a user (PLAIN, SCRAM-SHA-256, SCRAM-SHA-512)\nhint: name one with --as",
		},
		{"no password", users, "--as admin", cli.ExitUsage, "there is no terminal to ask at\nhint: set BALSA_PASSWORD"},
		{
			"wrong password", users, "--as admin --password-file " + wrong, cli.ExitFailed,
			"refuses user admin: the name or the password is wrong",
		},
		{
			"wrong mechanism", users, "--as admin --mechanism oauthbearer --password-file " + password, cli.ExitFailed,
			"does not take a login by OAUTHBEARER, only by PLAIN, SCRAM-SHA-256, SCRAM-SHA-512",
		},
		{
			"unknown mechanism", users, "--as admin --mechanism GSSAPI --password-file " + password, cli.ExitUsage,
			"want SCRAM-SHA-512",
		},
		{
			"user, but the port takes none", plain, "--as admin --password-file " + password, cli.ExitFailed,
			"takes no users, and you connect as admin",
		},
		{
			"password as a flag", users, "--as admin --password secret", cli.ExitUsage,
			"others can read the flags of a process",
		},

		{"TLS", encrypted, "--ca-file " + ca, cli.ExitOK, ""},
		{"user", users, "--as admin --password-file " + password, cli.ExitOK, ""},
	} {
		if hasTerminal() && test.name == "no password" {
			continue // it would be asked for
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			_, stderr, code := balsa(t, "", strings.Fields("topic list --timeout 5s --brokers "+test.cluster.cluster.ListenAddrs()[0]+" "+test.flags)...)
			if code != test.code || !strings.Contains(stderr, test.want) || strings.Contains(stderr, "guess") || strings.Contains(stderr, "secret") {
				t.Errorf("exit code %d, want %d: %s", code, test.code, stderr)
			}
		})
	}
}
