package commands

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/internal/safetext"
)

// steering is a name with each kind of character that must not reach a terminal.
const steering = "a\x1b[31m\r\nrow\x7f\u009b\u202e\n"

// checkText fails if output has a character that steers a terminal, or a line that steering began.
func checkText(t *testing.T, what, output string) {
	t.Helper()
	for line := range strings.Lines(output) {
		if !safetext.Plain(strings.TrimSuffix(line, "\n")) || strings.HasPrefix(strings.TrimSpace(line), "row") {
			t.Errorf("%s prints %q", what, line)
		}
	}
}

// Names that users chose are escaped in tables, lines, errors, hints and JSON. Payloads are not.
func TestNamesStayText(t *testing.T) {
	clitest.WithProfiles(t)
	address := broker.Start(t).Addresses()[0]
	t.Setenv("BALSA_BROKERS", address)
	for _, command := range []string{
		"queue create jobs --group jobs --group NAME", "queue send jobs NAME --key NAME --header NAME=x", "topic create --if-not-exists NAME",
		"group list", "group list -o json", "group describe NAME", "group describe xNAME", "group delete xNAME yNAME", "queue list",
		"queue list -o json", "queue stats", "queue peek jobs -o json", "queue receive jobs --group xNAME", "queue stats NAME",
		"consume jobs --exit -o json", "user create NAME", "user list", "user create NAME", "user delete NAME", "--NAME",
	} {
		args := strings.Fields(command)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "NAME", steering)
		}
		stdout, stderr, _ := clitest.Balsa(t, "", args...)
		checkText(t, command, stdout+stderr)
		if !strings.Contains(stdout+stderr, "row") && args[1] != "send" {
			t.Errorf("%s does not show the name: %s%s", command, stdout, stderr)
		}
	}
	for _, args := range [][]string{{"consume", "jobs", "--exit"}, {"queue", "receive", "jobs", "--format", `%v\n`}} {
		if stdout, stderr, _ := clitest.Balsa(t, "", args...); stdout != steering+"\n" {
			t.Errorf("%v prints the value as %q; %s", args, stdout, stderr)
		}
	}
	if _, stderr, _ := clitest.Balsa(
		t, "", "queue", "receive", "jobs", "--group", "a;b",
	); !strings.Contains(
		stderr, "--group 'a;b'`",
	) {
		t.Errorf("the command in the hint is not quoted: %s", stderr)
	}
	checkCompletion(t, address)
}

// checkCompletion checks that the tab key puts a name on the command line as one word, or not at all.
func checkCompletion(t *testing.T, address string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("jobs", 0, 0, -1)
	for _, group := range []string{"b; $(c)", "--brokers=elsewhere"} {
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), group, offsets); err != nil {
			t.Fatal(err)
		}
	}
	if stdout, _, _ := clitest.Balsa(
		t, "", "complete", "--", "group", "describe", "",
	); stdout != "b; $(c)\njobs\njobs.dead\n" {
		t.Errorf("completions of groups: %q", stdout)
	}
	got := inShell(t, "bash", `
		eval "$(balsa completion bash)"
		COMP_LINE='balsa group describe b\;' COMP_WORDS=(balsa group describe 'b\;') COMP_CWORD=3
		_balsa; echo "${COMPREPLY[@]}"`)
	if want := `b\;\ \$\(c\)` + "\n"; got != want {
		t.Errorf("bash inserts %q, want %q", got, want)
	}
}

func TestLogStaysText(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out bytes.Buffer
		daemon.NewLogger(&out, "info", format).Info("said", "group", steering, "client", "a\x7f", "err", errors.New("get https://me:s3cret@idp/keys?key=s3cret: refused"))
		checkText(t, format, out.String())
		if strings.Contains(out.String(), "s3cret") || !strings.Contains(out.String(), "idp/keys") {
			t.Errorf("%s: %s", format, &out)
		}
	}
}

// An error names the place of a mistake, but repeats no secret.
func TestErrorsRepeatNoSecret(t *testing.T) {
	dir := clitest.WithProfiles(t)
	check := func(want string, args ...string) {
		t.Helper()
		_, stderr, code := clitest.Balsa(t, "", args...)
		if code == cli.ExitOK || strings.Contains(stderr, "s3cret") || !strings.Contains(stderr, want) {
			t.Errorf("%v: exit code %d, want %q without the secret in %s", args, code, want, stderr)
		}
	}
	for file, want := range map[string]string{
		"# Kafka\nnode.id=1\nssl.key.password=s3cret\n":                          "line 2: this looks like a Java properties file",
		"node.id = 1\nsasl.jaas.config = M required user_a=\"s3cret: x\";\n":     "Java properties file",
		"listeners=SSL://:9093\nkey=s3cret\nlistener.security.protocol.map=A:B:": "Java properties file",
		"s3cret\n":                            "line 1",
		"rack: a\npassword:s3cret\nx: [\n":    "line 2",
		"rack: \"s3cret\n":                    "line 1",
		"password:s3cret: x\n":                "line 1",
		"trace-endpoint: me:s3cret@host\n":    "trace-endpoint",
		"oauth-jwks: htps://me:s3cret@host\n": "oauth-jwks",
	} {
		check(want, "server", "--config", write(t, file))
	}
	check("join", "server", "--print-config", "--join", "balsa-join-s3cretKkB3SyWOZBwMbgCvmd4")
	check("--as", "topic", "list", "--brokers", "me:s3cret@localhost:9092")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"password=s3cret: x", "password: |s3cret", "tls: s3cret", "s3cret"} {
		if err := os.WriteFile(filepath.Join(dir, "default.yaml"), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		check("default.yaml", "topic", "list")
	}
}

// oddTexts need quotes or escapes in YAML.
func oddTexts() []string {
	return []string{steering, "a\tb", "a\u00a0b", "? a", "- a", "a\n", " a\nb", "a: b #c", "~", ".inf", "1e3", "'", `"\`, "---", "a\u2028", "|"}
}

func TestProfilesKeepAnyText(t *testing.T) {
	t.Parallel()
	for _, text := range oddTexts() {
		p := &connect.Profile{
			Path: filepath.Join(t.TempDir(), "p.yaml"), Name: "p",
			User: text, Password: text, OtherUsers: map[string]string{text: text, "b": "c"},
		}
		if err := p.Write(); err != nil {
			t.Errorf("%q: %v", text, err)
		} else if read, err := connect.ReadProfile(p.Path); err != nil || !reflect.DeepEqual(read, p) {
			t.Errorf("%q is read as %+v: %v", text, read, err)
		}
	}
}

func TestPrintedConfigKeepsAnyText(t *testing.T) {
	t.Parallel()
	for _, text := range oddTexts() {
		text = strings.TrimSpace(text) // as every setting is
		cfg := daemon.DefaultConfig()
		cfg.Rack, cfg.SuperUsers = text, []string{"User:" + text}
		var file strings.Builder
		if err := printConfig(&file, cfg); err != nil {
			t.Fatal(err)
		}
		checkText(t, "--print-config", file.String())
		if read, err := loadConfig(write(t, file.String()), nil, nil); err != nil || read.Rack != text || !reflect.DeepEqual(read.SuperUsers, cfg.SuperUsers) {
			t.Errorf("%q is read as %q and %q: %v", text, read.Rack, read.SuperUsers, err)
		}
	}
}
