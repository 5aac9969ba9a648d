package commands

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
)

func TestFirstWordsOfAKafkaUser(t *testing.T) {
	k := clitest.NewKafka(t)
	t.Setenv("BALSA_BROKERS", "")
	for _, step := range [][2]string{
		{"topic --create --topic orders --partitions 1 --replication-factor 2", "created topic orders: 1 partition, 2 replicas each"},
		{"topic describe --topic=orders", "topic orders"},
		{"topic --list", "orders"},
		{"produce --topic orders", "produced 2 records"},
		{"consume --topic orders --from-beginning --group g --max-messages 2 --isolation-level read_committed", "a\nb\n"},
		{"group --describe --group g", "lag 0"},
		{"group --reset-offsets --group g --all-topics --to-datetime 2020-01-01T00:00:00.000 --dry-run", "nothing changed yet"},
		{"group reset-offsets g --topic orders --by-duration PT1H --execute", "(1h0m ago)"},
		{"topic --delete --topic orders --yes", "deleted topic orders"},
	} {
		stdout, stderr, code := clitest.Balsa(
			t, "a\nb\n",
			append(strings.Fields(step[0]), "--bootstrap-server", k.Brokers)...)
		if code != cli.ExitOK || !strings.Contains(stdout+stderr, step[1]) {
			t.Errorf("%s: exit code %d\n%s%s", step[0], code, stdout, stderr)
		}
	}
	const same = "produce t -- --topic x"
	if got := strings.Join(fromKafka(strings.Fields(same)), " "); got != same {
		t.Errorf("%s became %s", same, got)
	}
}

// The files that client-config writes for other clients work with --command-config.
func TestCommandConfig(t *testing.T) {
	clitest.WithProfiles(t)
	const password = `p"a\u0041ß ${x}='`
	pair, ca := clitest.SignedBy(t, nil)
	k := clitest.NewKafka(
		t, kfake.TLS(clitest.ServerTLS(pair)), kfake.EnableSASL(),
		kfake.Superuser(connect.SCRAM256, "admin", password),
	)
	java := k.Must(
		"", "client-config", "java", "--as", "admin", "--ca-file", ca, "--password-file",
		clitest.WriteFile(t, "password", password),
	)
	for _, test := range []struct{ file, want string }{
		{java, ""},
		{clitest.UTF16LE(strings.ReplaceAll(java, "\n", "\r\n")), ""},
		{strings.Replace(java, "SASL_SSL", "SSL", 1), "wants a user"},
		{strings.Replace(java, "SASL_SSL", "TLS", 1), "want PLAINTEXT, SSL"},
		{java + "sasl.jaas.config=M required \\\r\n username=admin;\r\n# gr\xfc\xdfe\nsasl.password=" +
			`p"a\\u0041ß ${x}='`, ""},
		{java + "sasl.jaas.config=\nsasl.password=gr\xfc\xdfe\n", "save the file as UTF-8"},
		{java + `sasl.jaas.config=password="\ud83d\ude00"`, "write the character itself"},
		{java + "ssl.keystore.location=client.jks\n", "keytool"},
	} {
		_, stderr, code := clitest.Balsa(
			t, "", "topic", "list", "--command-config", clitest.WriteFile(t, "client.properties", test.file),
		)
		if (code == cli.ExitOK) != (test.want == "") || !strings.Contains(stderr, test.want) {
			t.Errorf("want %q, got exit code %d: %s", test.want, code, stderr)
		}
	}
	p, err := connect.ReadProperties(clitest.WriteFile(t, "kcat.conf",
		"security.protocol=sasl_ssl\nsasl.mechanisms=PLAIN\nsasl.username=ada\nsasl.password=x\nssl.ca.location="+ca))
	if err != nil || p.User != "ada" || p.Password != "x" || p.Mechanism != connect.Plain || p.CA == "" {
		t.Errorf("the file of librdkafka is %+v, %v", p, err)
	}
}

func TestKafkasFlagsAtOtherCommands(t *testing.T) {
	for line, want := range map[string]string{
		"acl --topic t --list":       "acl list --topic t",
		"queue send a --topic jobs":  "queue send jobs a",
		"topic import --topic t f.j": "topic import --topic t f.j",
		"topic -- --list":            "topic -- --list",
	} {
		if got := strings.Join(fromKafka(strings.Fields(line)), " "); got != want {
			t.Errorf("%s became %s", line, got)
		}
	}
	for line, want := range map[string]string{
		"consume --topic t --property print.key=true": "--format '%k %v",
		"consume --topic t --offset 5":                "--from offset:N",
		"acl --add --allow-principal User:a":          "--user alice",
	} {
		clitest.Try(t, "", strings.Fields(line)...).Exits(cli.ExitUsage, want)
	}
}
