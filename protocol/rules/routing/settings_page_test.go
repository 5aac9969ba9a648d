package routing

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"balsa/internal/testenv"
	"balsa/protocol/rules/queueing"
)

// The manual's table of arguments and keys is made from queueing.Settings; -update rewrites it.
func TestSettingsPage(t *testing.T) {
	const file, begin, end = "../../../docs/amqp.md", "<!-- table: settings -->\n", "<!-- end of table -->"
	winners := map[queueing.Winner]string{
		queueing.LowerWins: "the lower one", queueing.ArgumentWins: "the argument", queueing.PolicyWins: "the policy",
		queueing.PolicyWinsInQuorum: "the argument; in a quorum queue the policy",
	}
	rows := "| key | if an argument sets it too | flag of `queue alter` | config |\n| -- | -- | -- | -- |\n"
	code := func(prefix, name string) string {
		if name == "" {
			return ""
		}
		return "`" + prefix + name + "`"
	}
	for _, s := range settingsWhere(func(s *queueing.Setting) bool { return s.ByPolicy }) {
		key := code("", s.PolicyKey())
		if !s.IsFor(false) {
			key += " of a stream"
		}
		rows += fmt.Sprintf("| %s | %s | %s | %s |\n", key, winners[s.Wins], code("--", s.Flag), code("", s.Config))
	}
	text, err := os.ReadFile(file)
	before, rest, found := strings.Cut(string(text), begin)
	_, after, ended := strings.Cut(rest, end)
	if err != nil || !found || !ended {
		t.Fatalf("%s has no place for the table: %v", file, err)
	}
	testenv.Golden(t, file, before+begin+rows+end+after)
}
