//go:build e2e

package acl

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"balsa/internal/testenv"
	"balsa/test/fixture"
	"balsa/test/harness"
)

var record = flag.String("record", "", "addresses of an Apache Kafka to record the answers of: one for its administrator, one for users")

var generous = flag.Bool("generous", false, "the Apache Kafka has allow.everyone.if.no.acl.found=true")

// recorded returns the file with Kafka's answers.
func recorded(generous bool) string {
	if generous {
		return "testdata/kafka-4.4.0-generous.txt"
	}
	return "testdata/kafka-4.4.0.txt"
}

// recordPause is how long Kafka may take until its answers show a change.
const recordPause = 300 * time.Millisecond

// play asks all questions and returns the answers: a paragraph for each question, with a line for
// each set of rules.
func play(w *world, all []question) (string, error) {
	var out strings.Builder
	for _, q := range all {
		fmt.Fprintf(&out, "\n%s: %s v%d\n", q.name, name(q.request(w)), q.version)
		for _, set := range q.rules {
			if q.before != nil {
				if err := q.before(w); err != nil {
					return "", fmt.Errorf("%s: %w", q.name, err)
				}
				time.Sleep(w.pause)
			}
			answer, err := w.ask(set, q.request(w))
			if err != nil {
				return "", fmt.Errorf("%s with %q: %w", q.name, set, err)
			}
			if q.onlyErrors {
				answer = failures(answer)
			}
			if set == "" {
				set = "nothing"
			}
			fmt.Fprintf(&out, "  %s -> %s\n", set, answer)
		}
	}
	return out.String(), nil
}

func sets(all []question) []string {
	var list []string
	for _, q := range all {
		list = append(list, q.rules...)
	}
	return unique(list)
}

func TestRecord(t *testing.T) {
	if *record == "" {
		testenv.Skip(t, "needs -record")
	}
	plain, sasl, _ := strings.Cut(*record, ",")
	answers := answersOf(t, plain, sasl, recordPause, *generous)
	if err := os.WriteFile(recorded(*generous), []byte("The answers of Apache Kafka 4.4.0; see doc.go.\n"+answers), 0o644); err != nil {
		t.Fatal(err)
	}
}

func answersOf(t *testing.T, plain, sasl string, pause time.Duration, generous bool) string {
	t.Helper()
	all := questions()
	if generous {
		all = generousQuestions()
	}
	w, err := newWorld(plain, sasl, pause, sets(all))
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	answers, err := play(w, all)
	if err != nil {
		t.Fatal(err)
	}
	return answers
}

var balsa string // built by TestMain

func TestMain(m *testing.M) { fixture.Main(m, &balsa) }

// start starts a node with authorisation. It returns two addresses: plain for the administrator,
// without a password, and sasl for users.
func start(t *testing.T, flags ...string) (plain, sasl string) {
	t.Helper()
	ports, err := harness.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	sasl = fmt.Sprintf("127.0.0.1:%d", ports[0])
	c := fixture.Start(t, harness.Options{Dir: t.TempDir(), Nodes: 1, Command: func(n *harness.Node) []string {
		listeners := "PLAINTEXT://" + n.Address + ",SASL://" + sasl + ",protocol=SASL_PLAINTEXT"
		return append([]string{
			balsa, "server", "--data-dir", n.DataDir, "--listeners", listeners,
			"--authorize", "--super-users", "User:ANONYMOUS", "--log-level", "warn",
		}, flags...)
	}})
	return c.Nodes[0].Address, sasl
}

// TestCodes compares balsa's answers with Kafka's.
func TestCodes(t *testing.T) {
	t.Run("strict", func(t *testing.T) { compare(t, false) })
	t.Run("generous", func(t *testing.T) { compare(t, true, "--allow-everyone-if-no-acl-found") })
}

func compare(t *testing.T, generous bool, flags ...string) {
	text, err := os.ReadFile(recorded(generous))
	if err != nil {
		t.Fatal(err)
	}
	_, kafka, _ := strings.Cut(string(text), "\n")
	plain, sasl := start(t, flags...)
	balsa := answersOf(t, plain, sasl, 0, generous)
	want, got := strings.Split(kafka, "\n"), strings.Split(balsa, "\n")
	if len(want) != len(got) {
		t.Fatalf("%d lines, Kafka's answers have %d; record them again", len(got), len(want))
	}
	known, question, same := differences(), "", 0
	for i := range want {
		if !strings.HasPrefix(want[i], "  ") {
			question, _, _ = strings.Cut(want[i], ":")
		}
		why := known[question]
		switch {
		case want[i] == got[i]:
			same++
		case why == "":
			t.Errorf("%s\nKafka%s\nbalsa%s", question, want[i], got[i])
		}
	}
	t.Logf("%d of %d lines are the same", same, len(want))
}
