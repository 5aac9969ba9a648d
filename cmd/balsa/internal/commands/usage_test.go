package commands

import (
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/internal/testenv"
)

func TestMistakesNameWhatWasMeant(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"toppic", "list"}, `did you mean "topic"?`},
		{[]string{"topic", "lst"}, `did you mean "list"?`},
		{[]string{"topic", "create", "x", "--partition", "3"}, `did you mean "--partitions"?`},
		{[]string{"consume", "x", "--form", "start"}, `did you mean`},
		{[]string{"server", "--lisen", "x"}, `did you mean "--listen"?`},
		{[]string{"server", "--log-retention-m", "1"}, `did you mean "--log-retention-ms"?`},
		{[]string{"topic", "describe"}, "see `balsa topic describe --help`"},
		{[]string{"queue", "create", "jobs", "--dead-letters", "dead"}, "did you mean --dead-letters=dead?"},
		{[]string{"produce", "x", "--acks", "2"}, `--acks must be one of`},
		{[]string{"topic", "list", "--brokers", "a:b:c"}, `is not host:port`},
		{[]string{"topic", "list", "--timeout", "5"}, "--timeout"},
		{[]string{"topic", "list", "--timeout", "0"}, "--timeout must be positive"},
		{[]string{"topic", "list", "--timeout", "-1s"}, "--timeout must be positive"},
		{[]string{"consume", "x", "-n", "-1"}, "--max must be positive"},
		{[]string{"acl", "add", "--allow", "read", "--topic", "x"}, "write --user NAME"},
		{[]string{"acl", "add", "--user", "a", "--allow", "raed", "--topic", "x"}, "want operations such as read"},
		{[]string{"acl", "add", "--user", "a", "--allow", "write", "--group", "x"}, "a group has only read, delete"},
		{[]string{"acl", "add", "--user", "a", "--allow", "write"}, "nothing to add"},
		{[]string{"acl", "add", "--user", "a", "--producer"}, "--worker need a --topic"},
		{[]string{"acl", "add", "--user", "a", "--consumer", "--topic", "x"}, "--consumer needs the --group"},
		{[]string{"acl", "add", "--user", "a", "--allow", "read", "--topic", "x", "--host", "h"}, "want an IP address"},
		{[]string{"acl", "remove"}, "which ACLs?"},
		{[]string{"acl", "explain", "--user", "a"}, "name a --user and a resource"},
		{[]string{"acl", "explain", "--user", "a", "--topic", "x*"}, "explain one name"},
		{[]string{"acl", "explain", "--user", "a", "--topic", "x", "--host", "10.0.0.1", "--host", "10.0.0.2"}, "explain one --host"},
		{[]string{"user", "create", "a", "b", "--ask"}, "one by one"},
		{[]string{"queue", "ack"}, "missing argument <receipt>"},
		{[]string{"-b", "localhost:1", "topic", "list"}, "unknown flag -b\nhint: flags follow the command"},
	} {
		stdout, stderr, code := clitest.Balsa(t, "", test.args...)
		if code != cli.ExitUsage || stdout != "" || !strings.Contains(stderr, test.want) {
			t.Errorf("balsa %s: exit code %d, stdout %q, stderr %q, want %q", strings.Join(test.args, " "), code, stdout, stderr, test.want)
		}
	}
}

func TestUnreachableBroker(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{
		{"topic", "list"},
		{"produce", "x"},
		{"consume", "x"},
		{"group", "list"},
		{"cluster", "status"},
		{"cluster", "status", "--wait", "300ms"},
		{"bench", "produce"},
		{"queue", "list"},
		{"queue", "receive", "x"},
	} {
		clitest.Try(t, "line\n", append(args, "--brokers", "127.0.0.1:1", "--timeout", "2s")...).
			Exits(cli.ExitUnreachable, "127.0.0.1:1", "hint: is a broker running there?")
	}
}

// flagAlone is a flag on a line of its own, whose text follows on the next.
var flagAlone = regexp.MustCompile(`^(-\w, )?--[][a-z-]+(=\S+)?$`)

// Every command explains itself, and every flag has a help text.
func TestHelp(t *testing.T) {
	for _, command := range []string{
		"", "server", "topic", "topic create", "topic list", "topic describe", "topic alter", "topic delete", "topic export", "topic import", "produce", "consume",
		"group list", "group describe", "group reset-offsets", "group delete", "cluster status",
		"cluster invite", "client-config", "cluster add", "cluster drain", "cluster remove", "cluster rebalance", "topic reassign",
		"bench produce", "bench consume", "bench end-to-end", "ready", "version", "help", "completion",
		"user", "user create", "user list", "user password", "user delete", "acl", "acl add", "acl list", "acl remove", "acl explain",
		"profile", "profile save", "profile list", "profile remove",
		"queue create", "queue list", "queue send", "queue receive", "queue ack", "queue nack", "queue extend", "queue peek",
		"queue purge", "queue stats", "queue dead-letters", "queue redrive", "queue adopt", "queue delete",
		"queue describe", "schedule describe",
	} {
		stdout, stderr, code := clitest.Balsa(t, "", append(strings.Fields(command), "--help")...)
		if code != cli.ExitOK || stderr != "" || !strings.HasPrefix(stdout, "Usage: balsa") {
			t.Errorf("%s --help: exit code %d\n%s%s", command, code, stdout, stderr)
		}
		lines := strings.Split(stdout, "\n")
		for i, line := range lines {
			flag := strings.TrimSpace(line)
			if !flagAlone.MatchString(flag) {
				continue
			}
			if i+1 == len(lines) || !strings.HasPrefix(lines[i+1], "          ") {
				t.Errorf("%s: %q has no help", command, flag)
			}
		}
	}
}

// `balsa help COMMAND` is `balsa COMMAND --help`, and --version is `balsa version`.
func TestHelpAndVersionAsPeopleAskForThem(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]string{
		{"help", "--help"},
		{"help topic create", "topic create --help"},
		{"help queue", "queue --help"},
		{"version", "--version"},
		{"version", "topic list --version"},
	} {
		asked, stderr, code := clitest.Balsa(t, "", strings.Fields(pair[0])...)
		want, _, _ := clitest.Balsa(t, "", strings.Fields(pair[1])...)
		if asked != want || want == "" || code != cli.ExitOK || stderr != "" {
			t.Errorf("balsa %s: exit code %d\n%s%s\nwant what %s prints:\n%s", pair[0], code, asked, stderr, pair[1], want)
		}
	}
	clitest.Try(t, "", "help", "topci").Exits(cli.ExitUsage, "topci")
}

func TestNoArgumentsShowsHelp(t *testing.T) {
	t.Parallel()
	stdout, _, code := clitest.Balsa(t, "")
	if code != cli.ExitOK || !strings.Contains(stdout, "topic create") {
		t.Errorf("exit code %d, %s", code, stdout)
	}
}

func TestVersion(t *testing.T) {
	stdout, _, code := clitest.Balsa(t, "", "version")
	if code != cli.ExitOK || !strings.HasPrefix(stdout, "balsa ") {
		t.Errorf("exit code %d, %q", code, stdout)
	}
	var version map[string]string
	stdout, _, _ = clitest.Balsa(t, "", "version", "--output", "json")
	clitest.Decode(t, stdout, &version)
	if version["version"] == "" || version["commit"] == "" || version["go"] == "" {
		t.Errorf("version is %v", version)
	}
}

func TestJoinNegative(t *testing.T) {
	for args, want := range map[string]string{
		"consume t --from -1h --max 1 --shift-by -2 --from": "consume t --from=-1h --max 1 --shift-by=-2 --from",
		"consume t -n -1 -e":         "consume t -n-1 -e",
		"queue send q -- --delay -1": "queue send q -- --delay -1",
		"queue send q --key=a -1":    "queue send q --key=a -1",
	} {
		if got := strings.Join(joinNegative(strings.Fields(args)), " "); got != want {
			t.Errorf("%s: joined %q, want %q", args, got, want)
		}
	}
}

// The parser has only the command that a line names. That changes no page of the help.
func TestParserHasOnlyTheNamedCommand(t *testing.T) {
	for line, want := range map[string]int{"topic list -b x": 1, "topic": 8, "topic lst": 8, "version": 1} {
		parser, err := kong.New(&rootCmd{}, onlyNamedCommand(strings.Fields(line)))
		if err != nil {
			t.Fatal(err)
		}
		if got := len(parser.Model.Leaves(false)); got != want {
			t.Errorf("%s: the parser has %d commands, want %d", line, got, want)
		}
	}
	for _, line := range []string{"server", "acl", "acl explain", "bench end-to-end", "queue dead-letters"} {
		words := strings.Fields(line)
		alone, _, _ := clitest.Balsa(t, "", append(words, "--help")...)
		if amongAll, _, _ := clitest.Balsa(t, "", append([]string{"help"}, words...)...); alone != amongAll {
			t.Errorf("%v --help differs from help %[1]v at %s", words, testenv.FirstDifference(alone, amongAll))
		}
	}
}
