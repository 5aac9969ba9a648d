package commands

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/safetext"
	"balsa/internal/testenv"
)

// settingsOf returns settings with characters that each format has to escape.
func settingsOf(user, mechanism string) *clientSettings {
	id := &connect.Identity{User: user, Password: `p"a\s's`, Mechanism: mechanism}
	return &clientSettings{Identity: id, brokers: []string{"a:1", "b:2"}}
}

// Each format has its own quotes.
func TestClientConfigEscapes(t *testing.T) {
	for client, want := range map[string]string{
		"java":       `password="p\\"a\\\\s's";`, // the properties file takes one half of the backslashes, the JAAS string the other
		"librdkafka": `sasl.password=p"a\s's`,
		"python":     `"sasl.password": "p\"a\\s's"`,
		"node":       `password: "p\"a\\s's"`,
		"go":         `Pass: "p\"a\\s's"`,
	} {
		if out := settingsOf("alice", connect.SCRAM512).text(client); !strings.Contains(out, want) {
			t.Errorf("%s: want %s in\n%s", client, want, out)
		}
	}
	for client, want := range map[string]string{"java": "PlainLoginModule", "go": "plain.Auth", "node": "mechanism: 'plain'"} {
		if out := settingsOf("alice", connect.Plain).text(client); !strings.Contains(out, want) {
			t.Errorf("%s: want %s in\n%s", client, want, out)
		}
	}
	for _, client := range []string{"java", "librdkafka", "python", "node", "go"} {
		if out := settingsOf("", "").text(client); strings.Contains(strings.ToLower(out), "sasl") {
			t.Errorf("%s without a user:\n%s", client, out)
		}
	}
}

// Each language reads the password as it is, and nothing of the text around a certificate.
func TestClientConfigKeepsAnyText(t *testing.T) {
	t.Parallel()
	const certificate = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
	s := settingsOf("alice", connect.SCRAM512)
	s.Password = "é\a\U000e0001a\x1b[31m\r\nrow\x7f\u009b\u202e\n"
	for _, client := range []string{"java", "python", "node", "go"} {
		for line := range strings.Lines(s.text(client)) {
			if line = strings.TrimSpace(strings.ReplaceAll(line, "\t", "")); !safetext.Plain(line) || strings.HasPrefix(line, "row") {
				t.Errorf("%s prints %q", client, line)
			}
		}
	}
	if want := `password="\u00e9\u0007\udb40\udc01a\u001b[31m\\r\\nrow`; !strings.Contains(s.java(), want) {
		t.Errorf("want %s in\n%s", want, s.java())
	}
	if fitsLibrdkafka("a\nplugin.library.paths=b") || fitsLibrdkafka("a ") || !fitsLibrdkafka("a é#=") {
		t.Error("only values that a line keeps fit a file for librdkafka")
	}
	for _, around := range []string{"subject=`${x}\n", `"""` + "\n", strings.ReplaceAll(certificate, "CERTIFICATE", "PRIVATE KEY")} {
		if got := embeddable(around + certificate); got != certificate {
			t.Errorf("embedded: %q", got)
		}
	}
	testenv.Tool(t, "node")
	script := fmt.Sprintf("const require = () => ({ Kafka: function (c) { process.stdout.write(c.sasl.password) } });\n%s", s.node())
	if out, err := exec.CommandContext(t.Context(), "node", "-e", "{"+script+"}").CombinedOutput(); err != nil || string(out) != s.Password {
		t.Errorf("node reads %q: %v", out, err)
	}
}
