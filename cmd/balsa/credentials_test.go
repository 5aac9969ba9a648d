package main

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestErrorsOfConnectionsNameCauseAndRemedy(t *testing.T) {
	pair, ca := clitest.SignedBy(t, nil)
	_, otherCA := clitest.SignedBy(t, nil)
	elsewhere, elsewhereCA := clitest.SignedBy(
		t, func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"kafka.example"}, nil },
	)
	old, oldCA := clitest.SignedBy(t, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	strict := clitest.ServerTLS(pair)
	strict.ClientAuth = tls.RequireAnyClientCert
	admin := kfake.Superuser("SCRAM-SHA-512", "admin", "secret")
	password := clitest.WriteFile(t, "password", "secret\n")
	wrong := clitest.WriteFile(t, "wrong", "guess\n")

	plain := clitest.NewKafka(t)
	plain.Cluster.ControlKey(int16(kmsg.SASLHandshake), func(req kmsg.Request) (kmsg.Response, error, bool) {
		plain.Cluster.KeepControl()
		refused := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
		refused.ErrorCode = kerr.IllegalSaslState.Code
		return refused, nil, true
	})
	encrypted := clitest.NewKafka(t, kfake.TLS(clitest.ServerTLS(pair)))
	mutual := clitest.NewKafka(t, kfake.TLS(strict))
	misnamed := clitest.NewKafka(t, kfake.TLS(clitest.ServerTLS(elsewhere)))
	expired := clitest.NewKafka(t, kfake.TLS(clitest.ServerTLS(old)))
	users := clitest.NewKafka(t, kfake.EnableSASL(), admin)
	for _, test := range []struct {
		name    string
		cluster *clitest.Kafka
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
		if clitest.HasTerminal() && test.name == "no password" {
			continue // it would be asked for
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			_, stderr, code := clitest.Balsa(
				t, "",
				strings.Fields(
					"topic list --timeout 5s --brokers "+test.cluster.Cluster.ListenAddrs()[0]+" "+test.flags,
				)...)
			if code != test.code || !strings.Contains(stderr, test.want) || strings.Contains(stderr, "guess") ||
				strings.Contains(stderr, "secret") {
				t.Errorf("exit code %d, want %d: %s", code, test.code, stderr)
			}
		})
	}
}
