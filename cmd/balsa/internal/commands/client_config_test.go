package commands

import (
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
)

func TestClientConfig(t *testing.T) {
	pair, caFile := clitest.SignedBy(t, nil)
	clitest.WithProfiles(t)
	k := clitest.NewKafka(
		t, kfake.TLS(clitest.ServerTLS(pair)), kfake.EnableSASL(),
		kfake.Superuser(connect.SCRAM512, "admin", "s3cret"), kfake.Superuser(connect.SCRAM256, "older", "s3cret"),
	)
	t.Setenv("BALSA_PASSWORD", "s3cret")
	k.Must("", "profile", "save", "--as", "admin", "--ca-file", caFile)
	for client, want := range map[string][]string{
		"java": {
			"security.protocol=SASL_SSL\n", "ssl.truststore.certificates=-----BEGIN CERTIFICATE-----\\n\\\nMII", "sasl.mechanism=SCRAM-SHA-512\n",
			`ScramLoginModule required username="admin" password="s3cret";`,
		},
		"librdkafka": {"security.protocol=SASL_SSL\n", "default-ca.pem\n", "sasl.username=admin\n", "sasl.password=s3cret\n"},
		"python":     {`"sasl.password": "s3cret"`, "\"ssl.ca.pem\": \"\"\"-----BEGIN"},
		"node":       {`mechanism: 'scram-sha-512', username: "admin"`, "ca: [`-----BEGIN"},
		"go":         {`scram.Auth{User: "admin", Pass: "s3cret"}.AsSha512Mechanism()`, "kgo.DialTLSConfig(secure)"},
	} {
		out := k.Must("", "client-config", client)
		for _, text := range append(want, strings.Split(k.Cluster.ListenAddrs()[0], ",")...) {
			if !strings.Contains(out, text) {
				t.Errorf("%s lacks %q:\n%s", client, text, out)
			}
		}
	}
	if out := k.Must(
		"", "client-config", "java", "--as", "older",
	); !strings.Contains(
		out, "sasl.mechanism=SCRAM-SHA-256\n",
	) {
		t.Errorf("a user with only the older mechanism gets\n%s", out)
	}
	t.Setenv("BALSA_IN_IMAGE", "true")
	if out := k.Must("", "client-config", "librdkafka"); !strings.Contains(out, "\nssl.ca.location=balsa-ca.pem\n") {
		t.Errorf("a client outside the container gets\n%s", out)
	}
	if want, _ := os.ReadFile(caFile); k.Must("", "client-config", "ca") != string(want) {
		t.Error("client-config ca prints another certificate")
	}
	t.Setenv("BALSA_PASSWORD", "wrong")
	if out, stderr, code := k.Balsa("", "client-config", "java", "--as", "bob"); code != cli.ExitFailed || out != "" {
		t.Errorf("settings that do not work: exit code %d, %s%s", code, out, stderr)
	}
}
