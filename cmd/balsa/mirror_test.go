package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestMirrorUsage(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	try := func(line string) clitest.Outcome { return k.Try("", strings.Fields(line)...) }
	try("mirror run").Exits(cli.ExitUsage, "the source is missing", "--from")
	try("mirror run --from "+k.Brokers+" --topics .*").Exits(cli.ExitUsage, "no regular expressions")
	try("mirror run --from "+k.Brokers).Exits(cli.ExitFailed, "the same cluster")
	try(
		"mirror run --from-config " + clitest.WriteFile(t, "c", "security.protocol=PLAINTEXT"),
	).Fails(
		"run --from ADDRESS",
	)
	try("mirror run --from-config absent").Exits(cli.ExitUsage, "--from-config: ")
	try("mirror promote --execute").Exits(cli.ExitUsage, "--topics, or give --all")
	try("mirror promote --all").Exits(cli.ExitFailed, "no such mirror")
	try("mirror status").Exits(cli.ExitFailed, "no such mirror")
}

// The source has TLS and a login, and the environment has a password that is not meant for it.
func TestMirrorFromASecureSourceThatIsLost(t *testing.T) {
	pair, ca := clitest.SignedBy(t, nil)
	source := clitest.NewKafka(
		t, kfake.TLS(clitest.ServerTLS(pair)), kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "secret"),
		kfake.SeedTopics(1, "orders"),
	)
	properties := clitest.WriteFile(t, "client.properties", "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n"+
		"sasl.username=ann\nsasl.password=secret\nssl.ca.location="+ca)
	source.Must("a\nb\n", "produce", "orders", "--command-config", properties)
	t.Setenv("BALSA_PASSWORD", "of the target")
	k := clitest.NewBalsa(t)
	try := func(line string) clitest.Outcome { return k.Try("", strings.Fields(line)...) }

	try("mirror run --once --from "+source.Brokers).Exits(cli.ExitUnreachable, "the source: ", "--from-config FILE")
	shows(k, "copied 2 records", "mirror", "run", "--once", "--from", source.Brokers, "--from-config", properties)
	shows(k, "orders  caught up           1    0      0s", "mirror", "status", "--from-config", properties)
	shows(k, "--execute would promote 1 topic: orders",
		"mirror", "promote", "--all", "--quiet=0s", "--from-config", properties)
	try("mirror promote --topics orders,typo --execute --from-config "+properties).Exits(cli.ExitFailed, "mirror typo")

	source.Cluster.Close()
	shows(k, `"lagRecords": null`, "mirror", "status", "-o", "json")
	try("mirror promote --all --execute").Exits(cli.ExitFailed, "nothing is promoted", "--force")
	shows(k, "overridden: records that were written after", "mirror", "promote", "--all", "--execute", "--force")
	k.Must("c\n", "produce", "orders")
	shows(k, "a\nb\nc\n", "consume", "orders", "--exit")
}
