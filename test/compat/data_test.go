//go:build compat

package compat

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/fixture"
	"balsa/test/harness"
)

// timeout limits every wait. No test measures time with it.
const timeout = 2 * time.Minute

// upgrade is a cluster that a released version has filled, and whose nodes are upgraded to this
// one.
type upgrade struct {
	*fixture.Fixture
	release release
	binary  string // of the version under test
}

// The nodes of the last release are upgraded one by one while the others serve. All stored data is
// still there, and open transactions and received messages can be finished.
func TestData(t *testing.T) {
	withLastRelease(t, func(t *testing.T, r release) {
		upgradeData(t, r, func(u *upgrade, check func()) {
			for _, node := range u.Cluster.Nodes {
				node.Argv = append(node.Argv, "--no-secure") // docs/upgrade.md: the cluster has a user, and stays open
				replace(u.Fixture, node, u.binary)
				check()
			}
		})
	})
}

// The same holds for each release if all nodes are stopped for the upgrade.
func TestDataAfterStop(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		upgradeData(t, r, func(u *upgrade, check func()) {
			replaceAll(u.Fixture, u.binary)
			check()
		})
	})
}

// upgradeData fills a cluster of a release. replaceNodes upgrades it, and calls check after each step.
func upgradeData(t *testing.T, r release, replaceNodes func(u *upgrade, check func())) {
	u := &upgrade{fixture.New(t, fixture.Options{Name: "compat"}), r, current(t)}
	u.Use("", harness.Options{
		Nodes: 3, Binary: r.binary, SQS: !r.first(t), AMQP: r.since(t, withAMQP),
		Flags: []string{"--log-level", "warn"},
	})
	data := []interface{ goOn(*upgrade) }{newTopics(u), newQueue(u), newTransactions(u)}
	if !r.first(t) {
		data = append(data, newRouting(u), newSQSQueues(u))
	}
	if r.since(t, withAMQP) {
		data = append(data, newExchanges(u))
	}
	before := u.look()

	replaceNodes(u, func() {
		// Groups are missing from lists until they have their next coordinator.
		u.Eventually("all stored data after the upgrade", timeout, func(context.Context) error {
			return missing(before, u.look())
		})
		u.addUser()
	})
	u.awaitLevels(false)
	for _, d := range data {
		d.goOn(u)
	}
}

// replace starts a node again with another binary.
func replace(f *fixture.Fixture, node *harness.Node, binary string) {
	f.Helper()
	stop(f, node)
	node.Argv[0] = binary
	f.Must(f.Cluster.Restore(f.Within(timeout), node))
}

// replaceAll stops all nodes, and then starts them with another binary.
func replaceAll(f *fixture.Fixture, binary string) {
	f.Helper()
	for _, node := range f.Cluster.Nodes {
		stop(f, node)
		node.Argv[0] = binary
	}
	f.Must(f.Cluster.Start(f.Within(timeout)))
}

// stop ends a node. Node 2 is killed, so the next binary has to recover the files of this one.
func stop(f *fixture.Fixture, node *harness.Node) {
	f.Helper()
	if node.ID == 2 {
		f.Must(node.Kill())
	} else {
		f.Must(node.Stop(timeout))
	}
}

// addUser creates a user through the first node. That needs a feature which the first release lacks.
func (u *upgrade) addUser() {
	u.Helper()
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	user := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	user.Name, user.Mechanism, user.Iterations, user.Salt, user.SaltedPassword = "ada", 1, 4096, []byte("salt"), make([]byte, 32)
	req.Upsertions = append(req.Upsertions, user)
	resp, err := u.NewClient(u.Brokers[:1]).SeedBrokers()[0].Request(u.Within(timeout), req)
	u.Must(err)
	u.Must(kerr.ErrorForCode(resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode))
}

// old runs a command of the released version, new one of this version.
func (u *upgrade) old(args ...string) string { return u.command(u.release.binary, args) }
func (u *upgrade) new(args ...string) string { return u.command(u.binary, args) }

// command runs a command, and repeats it if it fails: during an upgrade a request may fail, but not
// for long.
func (u *upgrade) command(binary string, args []string) (out string) {
	u.Helper()
	args = append(args, "--brokers", strings.Join(u.Brokers, ","))
	u.Eventually(strings.Join(args, " "), timeout, func(context.Context) (err error) {
		if out, err = attempt(u.T, u.Dir, binary, args...); err != nil {
			u.Logf("%s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return err
	})
	return out
}

// views has the commands that show the stored data.
func (u *upgrade) views() []string {
	views := []string{
		"consume none gzip snappy lz4 zstd --exit -o json",
		"consume segments --exit -o json",
		"consume transactions --exit -o json",
		"consume transactions --exit -o json --committed",
		"topic list -o json",
		"topic describe segments compacted jobs --configs -o json",
		"group describe readers -o json",
		"queue list -o json",
		"queue peek jobs -n 100 -o json",
		"queue stats jobs -o json",
		"queue dead-letters jobs -o json",
	}
	if u.release.since(u.T, withAMQP) {
		views = append(views, "exchange list -o json", "queue peek shop--invoices -o json",
			"queue peek shop--dead -o json", "queue peek shop--rest -o json")
	}
	return views
}

// holderName matches the client id and the host of a worker that holds a message. A new leader
// knows only the member id, which follows in parentheses.
var holderName = regexp.MustCompile(`("holder":")[^"(]*(\()`)

// diskSize matches a size on disk. It changes with compaction and with internal entries.
var diskSize = regexp.MustCompile(`( "(?:local_)?bytes":) [1-9]\d*`)

// look runs released commands, because those have to keep working, too.
func (u *upgrade) look() map[string][]string {
	u.Helper()
	seen := map[string][]string{}
	for _, view := range u.views() {
		text := holderName.ReplaceAllString(u.old(strings.Fields(view)...), "$1$2")
		lines := strings.Split(diskSize.ReplaceAllString(text, "$1 positive"), "\n")
		lines = slices.DeleteFunc(withoutActivity(lines), changes)
		slices.Sort(lines) // records of several partitions come in any order
		seen[view] = lines
	}
	return seen
}

// withoutActivity removes the fields of indented JSON that show recent traffic. The nodes measure
// it all the time, and do not store it.
func withoutActivity(lines []string) (kept []string) {
	names := []string{
		"history", "in_per_second", "out_per_second", "trend", "since", "workers", "worker_list",
		"published",
	}
	for i := 0; i < len(lines); i++ {
		indent, rest, _ := strings.Cut(lines[i], `"`)
		name, value, _ := strings.Cut(rest, `": `)
		if !slices.Contains(names, name) {
			kept = append(kept, lines[i])
		} else if value == "{" || value == "[" {
			closes := func(line string) bool { return !strings.HasPrefix(line, indent+" ") }
			i += 1 + slices.IndexFunc(lines[i+1:], closes)
		}
	}
	return kept
}

// changes says whether a line may differ: it has a leader, an age, or a number that the release
// printed wrong. The first release counted delayed messages as waiting.
func changes(line string) bool {
	names := []string{`"leader`, `"isr"`, `"coordinator`, `"preferred`, `_seconds"`, `"waiting":`, `"delayed":`}
	return slices.ContainsFunc(names, func(name string) bool { return strings.Contains(line, name) })
}

// missing returns an error with the lines that the released version showed before, but not now.
// Additional lines are allowed, for example a new config.
func missing(before, now map[string][]string) error {
	for _, view := range slices.Sorted(maps.Keys(before)) {
		var gone []string
		for _, line := range before[view] {
			i, found := slices.BinarySearch(now[view], line)
			if !found {
				gone = append(gone, line)
				continue
			}
			now[view] = slices.Delete(now[view], i, i+1)
		}
		if len(gone) > 0 {
			return fmt.Errorf("`balsa %s` no longer shows:\n%s\nbut:\n%s", view, short(gone), short(now[view]))
		}
	}
	return nil
}

func short(lines []string) string {
	if len(lines) > 20 {
		lines = append(slices.Clone(lines[:20]), fmt.Sprintf("and %d more", len(lines)-20))
	}
	return strings.Join(lines, "\n")
}
