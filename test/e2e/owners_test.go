//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// guarded is a cluster of three nodes with ACLs. Clients without a login are its administrators, and
// the user team has all rights on the topics and groups a-*.
type guarded struct {
	*fixture.Fixture
	logins []string // the addresses for users with a password
}

func startGuarded(t *testing.T) *guarded {
	t.Helper()
	g := &guarded{Fixture: fixture.New(t, fixture.Options{Name: "owners"})}
	ports, err := harness.FreePorts(3)
	must(t, err)
	g.Use("", harness.Options{Binary: balsa, Nodes: 3, Command: func(n *harness.Node) []string {
		g.logins = append(g.logins, fmt.Sprint("127.0.0.1:", ports[n.ID-1]))
		listen := slices.Index(n.Argv, "--listen")
		return append(slices.Delete(n.Argv, listen, listen+2), "--listeners", "PLAINTEXT://"+n.Address+" SASL_PLAINTEXT://"+g.logins[n.ID-1],
			"--peer-tls", "off",
			"--sasl-mechanisms", "SCRAM-SHA-256", "--authorize", "--super-users", "User:ANONYMOUS", "--log-level", "warn")
	}})
	_, err = g.Admin.AlterUserSCRAMs(within(t), nil, []kadm.UpsertSCRAM{{User: "team", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	must(t, err)
	g.admin("acl add --user team --allow all --topic a-* --group a-*")
	return g
}

// try runs a command as the administrator or as the team, and returns all that it prints.
func (g *guarded) try(team bool, words string) (string, error) {
	brokers, env := g.Brokers, []string{"XDG_CONFIG_HOME=" + g.Dir}
	if team {
		brokers, env = g.logins, append(env, "BALSA_USER=team", "BALSA_PASSWORD=secret")
	}
	cmd := exec.CommandContext(g.Within(waitTimeout), balsa,
		append(strings.Fields(words), "--brokers", strings.Join(brokers, ","))...)
	cmd.Env = env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (g *guarded) run(team bool, words string) string {
	g.Helper()
	out, err := g.try(team, words)
	if err != nil {
		g.Fatalf("balsa %s: %v\n%s", words, err, out)
	}
	return out
}

func (g *guarded) admin(words string) string { g.Helper(); return g.run(false, words) }
func (g *guarded) team(words string) string  { g.Helper(); return g.run(true, words) }

// shows waits until an administrator's command prints a text.
func (g *guarded) shows(words, text string) {
	g.Helper()
	g.Eventually(words, waitTimeout, func(context.Context) error {
		if out, _ := g.try(false, words); !strings.Contains(out, text) {
			return fmt.Errorf("%q is not in\n%s", text, out)
		}
		return nil
	})
}

// reject lets the team reject the next message of its group.
func (g *guarded) reject(queue, group string) {
	g.Helper()
	g.team("queue nack --reject " + g.team("queue receive "+queue+" --format %r --wait 1m --group "+group))
}

// The dead letters of a team wait while it may not write them, also over a restart of every node.
func TestDeadLettersWaitForTheirOwner(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	g.admin("queue create shared --no-dead-letters")
	if out, err := g.try(true, "queue create a-jobs --dead-letters=shared"); err == nil || !strings.Contains(out, "TOPIC_AUTHORIZATION_FAILED") {
		t.Errorf("without the right to write there: %v\n%s", err, out)
	}
	g.admin("acl add --user team --producer --topic shared")
	g.admin("acl add --user team --allow read,alter-configs --group shared")
	g.admin("acl add --user team --allow read --topic shared")
	g.team("queue create a-jobs --dead-letters=shared")
	g.team("queue send a-jobs first")
	g.reject("a-jobs", "a-jobs")
	g.shows("queue peek shared", "first")

	g.admin("acl remove --force --user team --topic shared")
	for _, node := range g.Cluster.Nodes {
		must(t, g.Cluster.Restart(g.Within(waitTimeout), node, 0))
	}
	g.team("queue send a-jobs second")
	g.reject("a-jobs", "a-jobs")
	g.admin("queue create a-jobs --if-not-exists --visibility 1m")
	g.shows("doctor", "the dead letters of group a-jobs wait in a-jobs, and are not written to shared: User:team has no right to WRITE topic shared")
	if out := g.admin("queue peek shared"); strings.Contains(out, "second") {
		t.Errorf("after the right has ended, the queue got\n%s", out)
	}

	g.admin("acl add --user team --allow write --topic shared")
	g.shows("queue peek shared", "second")
	deleted := g.admin("queue delete a-jobs --dead-letters --yes")
	if !strings.HasSuffix(deleted, "deleted queue a-jobs\nits dead letters stay in shared\n") {
		t.Errorf("the deletion says\n%s", deleted)
	}
}

// A search names the subscribed topics that it skips for lack of rights.
func TestSearchNamesDeniedTopics(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	g.admin("topic create orders")
	g.admin("queue create a-jobs")
	g.admin("queue subscribe a-jobs --to orders")
	g.team("queue send a-jobs own")
	const warning = "the subscribed topic orders was not searched"
	for _, words := range []string{"queue peek a-jobs", "queue cancel --queue a-jobs --key k"} {
		if out, _ := g.try(true, words); strings.Count(out, warning) != 1 {
			t.Errorf("%s tells the team\n%s", words, out)
		}
		if out, _ := g.try(false, words); strings.Contains(out, warning) {
			t.Errorf("%s tells the administrator\n%s", words, out)
		}
	}
	if out := g.team("queue peek a-jobs"); !strings.Contains(out, " own ") {
		t.Errorf("the queue's own message is missing in\n%s", out)
	}
}

// A team that may only read a queue cannot have an administrator write to it.
func TestRedriveOfAReader(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	g.admin("queue create pay")
	g.admin("acl add --user team --allow read --topic pay")
	g.admin("acl add --user team --allow create,describe-configs --topic pay")
	g.team("queue create a-retry")
	g.team("queue create pay --if-not-exists --group a-audit --dead-letters=a-audit.dead")
	g.admin("acl remove --force --user team --allow create --topic pay")
	g.admin("queue send pay card")
	g.reject("pay", "a-audit")
	g.shows("queue dead-letters a-audit.dead", "card")
	if out := g.admin("queue redrive a-audit.dead"); !strings.Contains(out, "1 dead letter cannot be moved without --to") {
		t.Errorf("the redrive says\n%s", out)
	}
	g.team("queue redrive a-audit.dead --to a-retry")
	g.shows("queue peek a-retry", "card")

	g.admin("acl remove --force --user team --topic pay")
	g.shows("doctor", "pay keeps no messages for group a-audit: User:team has no right to READ topic pay")
	if out := g.admin("queue adopt pay --group a-audit"); out != "adopted group a-audit of pay, with its dead letters in a-audit.dead\n" {
		t.Errorf("the adoption says\n%s", out)
	}
	g.shows("doctor", "all groups of queues have an owner")
}

// A user who may describe the cluster gets a list of all groups, but sees only its own topics.
func TestTeamThatMayDescribeTheCluster(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	for _, words := range []string{
		"queue create a-jobs", "queue create b-jobs", "queue send b-jobs x", "acl add --user team --allow describe --cluster",
		"acl add --user team --allow describe --group b-jobs",
	} {
		g.admin(words)
	}
	for words, want := range map[string]string{
		"queue list": "a-jobs", "queue stats a-jobs": "a-jobs", "group describe b-jobs": "lag unknown",
		"cluster status": "18 partitions of topics that you may not describe", "doctor": "- groups",
	} {
		if out, _ := g.try(true, words); !strings.Contains(out, want) || strings.Contains(out, "AUTHORIZATION") {
			t.Errorf("%s does not say %q:\n%s", words, want, out)
		}
	}
}
