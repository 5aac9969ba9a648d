//go:build e2e

package backupcmd_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

// subject is a stream or a queue with the record "a", for one row of TestRemedies.
type subject struct {
	*backedUp
	kind, name string // the kind is the command: topic or queue
}

// add creates a topic of the subject's kind with one record.
func (s subject) add(name, value string) {
	s.Helper()
	s.do(s.kind + " create " + name + map[string]string{"queue": " --no-dead-letters"}[s.kind])
	s.Produce(&kgo.Record{Topic: name, Value: []byte(value), Timestamp: time.Now()})
}

// has checks the records that a consumer or a worker gets.
func (s subject) has(k *clitest.Kafka, name, want string) {
	s.Helper()
	args := []string{"consume", name, "--exit"}
	if s.kind == "queue" {
		args = []string{"queue", "receive", name, "--wait", "30s", "--ack", "--format", "%v"}
	}
	if got := strings.TrimSpace(k.Must("", args...)); got != want {
		s.Errorf("%s has %q, want %q", name, got, want)
	}
}

// node restores the subject as a new cluster, and returns the output and the directory for broker.Dir.
func (s subject) node(flags string, code cli.ExitCode) (said, dir string) {
	s.Helper()
	dir = s.TempDir()
	return s.offline(fmt.Sprintf("restore --topics %s --data-dir %s/1 %s", s.name, dir, flags), code), dir
}

func (s subject) running(flags string, code cli.ExitCode) string {
	s.Helper()
	return s.restore("--topics "+s.name+" "+flags, code)
}

func (s subject) remove() { s.do(s.kind + " delete --yes " + s.name) }

func (s subject) recreate() { s.add(s.name, "b") }

// remedy is a row of TestRemedies. A backup follows each of its steps but the last.
type remedy struct {
	name  string
	only  string // the kind; empty: both
	steps []func(subject)
}

func steps(all ...func(subject)) []func(subject) { return all }

func remediesOfANode() []remedy {
	return []remedy{
		{name: "same archive", steps: steps(func(s subject) {
			said, _ := s.node("--archive "+s.archive, cli.ExitUsage)
			place := take(s.T, said, `such as (\S+),`)
			_, dir := s.node("--archive "+place+" "+take(s.T, said, `with (--from \S+)`), cli.ExitOK)
			settings := broker.Settings(func(c *config.Config) { c.ArchiveLocation = place })
			s.has(clitest.NewBalsa(s.T, broker.Dir(dir), settings), s.name, "a")
		}), only: "queue"}, // both would take the same place
		{name: "used directory", steps: steps(func(s subject) {
			_, dir := s.node("", cli.ExitOK)
			said, _ := s.node("--data-dir "+dir+"/1", cli.ExitUsage)
			s.remove()
			flags := strings.Replace(take(s.T, said, `use (--running --topics NAME)`), "NAME", s.name, 1)
			s.restore(flags, cli.ExitOK)
			s.has(s.Kafka, s.name, "a")
		})},
		{name: "time of the first node", steps: steps(func(s subject) {
			peers, archive := "--peers 1@a:1,2@b:1 ", "--archive "+s.TempDir()
			first, _ := s.node(peers, cli.ExitOK)
			shared, _ := s.node(peers+archive, cli.ExitOK)
			s.awaitBackup()
			said, _ := s.node(peers+"--node-id 2 "+take(s.T, first, `other nodes with (--at \S+):`), cli.ExitOK)
			clitest.Expect(s.T, said, "", 0, 0, take(s.T, first, `(of cluster \S+)`))
			said, _ = s.node(peers+archive+" --node-id 2 --at 2100-01-01", cli.ExitFailed)
			said, _ = s.node(peers+archive+" --node-id 2 "+take(s.T, said, `(--at \S+)\. `), cli.ExitOK)
			clitest.Expect(s.T, said, "", 0, 0, take(s.T, shared, `(of cluster \S+)`))
		})},
		{name: "namesake of a node", steps: steps(subject.remove, subject.recreate, func(s subject) {
			said, _ := s.node("", cli.ExitOK)
			_, dir := s.node(take(s.T, said, `(--at \S+) takes it`), cli.ExitOK)
			s.has(clitest.NewBalsa(s.T, broker.Dir(dir)), s.name, "a")
		})},
		{name: "other cluster", steps: steps(func(s subject) {
			other := &backedUp{clitest.NewBalsa(s.T), s.archive}
			said := other.restore("--topics "+s.name, cli.ExitFailed, "without --running", "workers finish")
			_, dir := s.node("", cli.ExitOK)
			holder := clitest.NewBalsa(s.T, broker.Dir(dir))
			if s.kind == "topic" {
				other.Must(follow(holder, said, "topic export", s.name), "topic", "import", "-")
				holder = other.Kafka
			}
			s.has(holder, s.name, "a")
		})},
	}
}

func remediesOfATopic() []remedy {
	return []remedy{
		{name: "exists", steps: steps(subject.remove, subject.recreate, func(s subject) {
			said := s.running("", cli.ExitFailed)
			s.running(take(s.T, said, `(--rename) NAME`)+" beside-"+s.name, cli.ExitOK)
			s.has(s.Kafka, "beside-"+s.name, "a")
			follow(s.Kafka, said, s.kind+" delete", "--yes")
			s.awaitBackup()
			s.running(take(s.T, s.running("", cli.ExitFailed), `(?s).*(--at \S+) takes`), cli.ExitOK)
			s.has(s.Kafka, s.name, "a")
		})},
		{name: "offsets", only: "topic", steps: steps(subject.remove, func(s subject) {
			said := s.running("", cli.ExitOK)
			follow(s.Kafka, said, "group reset-offsets", "readers", "--topic", s.name, "--to-earliest", "--execute")
			s.Says("", "group describe readers", s.name)
		})},
		{name: "schedule and subscription", only: "queue", steps: steps(func(s subject) {
			s.do("topic create events", "queue subscribe --to events "+s.name)
			s.Must("", "schedule", "create", "nightly", "--queue", s.name, "--cron", "0 0 29 2 *", "report")
		}, func(s subject) {
			said := s.running("--rename twin", cli.ExitOK)
			follow(s.Kafka, said, "schedule resume")
			follow(s.Kafka, said, "queue subscribe")
			s.Says("", "schedule list --queue twin", "nightly", "!paused")
			s.has(s.Kafka, "twin", "a")
			s.Must("event\n", "produce", "events")
			s.has(s.Kafka, "twin", "event")
		})},
		{name: "interrupted", only: "queue", steps: steps(func(s subject) {
			s.do("queue create --if-not-exists --no-dead-letters --group audit " + s.name)
		}, subject.remove, func(s subject) {
			ctx, interrupt := context.WithCancel(s.Context())
			output, ended := clitest.Background(ctx, "restore", "--running", "--from", s.archive, "--topics", s.name,
				"--brokers", s.Brokers)
			eventually(s.Kafka, "topic describe "+s.name)
			interrupt()
			if <-ended; strings.Contains(output.String(), "is not subscribed") { // or it was faster
				follow(s.Kafka, output.String(), "queue create --if-not-exists --group audit")
				s.Says("", "queue describe "+s.name, "group audit")
			}
		})},
		{name: "dead letters", only: "queue", steps: steps(func(s subject) {
			s.do("queue create failed --no-dead-letters", "queue alter --dead-letters failed "+s.name)
		}, func(s subject) {
			s.remove()
			s.do("queue delete failed --yes")
		}, func(s subject) {
			letters := take(s.T, s.running("", cli.ExitOK), `dead-letter queue (\S+) .* restore it too`)
			s.restore("--topics "+letters, cli.ExitOK)
			receipt := s.do("queue receive --wait 30s --format %r " + s.name)
			s.do("queue nack --reject " + receipt)
			s.has(s.Kafka, letters, "a")
		})},
	}
}

// each runs a function for both kinds, side by side, because they mostly wait for the backup.
func (b *backedUp) each(wg *sync.WaitGroup, name, only string, run func(subject)) {
	for _, kind := range []string{"topic", "queue"} {
		if only != "" && only != kind {
			continue
		}
		name := strings.ReplaceAll(name, " ", "-") + "-" + kind
		wg.Go(func() {
			b.Run(name, func(t *testing.T) {
				run(subject{&backedUp{&clitest.Kafka{T: t, Brokers: b.Brokers}, b.archive}, kind, name})
			})
		})
	}
}

// TestRemedies takes each remedy from the output of a command, and follows it.
func TestRemedies(t *testing.T) {
	b := newBackedUp(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, row := range append(remediesOfANode(), remediesOfATopic()...) {
		b.each(&wg, row.name, row.only, func(s subject) {
			s.add(s.name, "a")
			for _, step := range row.steps {
				s.awaitBackup()
				step(s)
			}
		})
	}
}

// The records expire between the backup and the restore.
func TestRemediesForExpiredRecords(t *testing.T) {
	b := newBackedUp(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	b.each(&wg, "old", "", func(s subject) {
		var at string
		var expiry time.Time
		for left := 10 * time.Second; !time.Now().Before(expiry); left *= 2 { // a slow machine needs longer
			s.name += "x"
			create := map[string]string{"topic": "-c retention.ms=", "queue": "--no-dead-letters --ttl "}
			s.do(fmt.Sprint(s.kind, " create ", s.name, " ", create[s.kind], left))
			expiry = time.Now().Add(left)
			s.Produce(&kgo.Record{Topic: s.name, Value: []byte("a"), Timestamp: time.Now()})
			at = "--at " + s.awaitBackup().To.Format(time.RFC3339Nano)
			s.remove()
		}
		<-time.After(time.Until(expiry))
		s.awaitBackup()

		said, _ := s.node(at, cli.ExitFailed)
		_, dir := s.node(at+" "+take(s.T, said, `with (--keep-expired \S+)`), cli.ExitOK)
		settings := broker.Settings(func(c *config.Config) { c.RetentionCheck = time.Millisecond })
		s.has(clitest.NewBalsa(s.T, broker.Dir(dir), settings), s.name, "a")

		s.running(take(s.T, s.running("", cli.ExitFailed), `with (--keep-expired \S+)`), cli.ExitOK)
		s.has(s.Kafka, s.name, "a")
	})
}

// The store loses the round with the second record of both subjects.
func TestRemediesForLosses(t *testing.T) {
	b := newBackedUp(t)
	subjects := []subject{{b, "topic", "stream"}, {b, "queue", "jobs"}}
	for _, s := range subjects {
		s.add(s.name, "a")
	}
	b.awaitBackup() // the snapshots
	earlier := b.awaitBackup().To.Format(time.RFC3339Nano)
	for _, value := range []string{"lost-record", "later"} {
		b.Must(value+"\n", "produce", "stream", "-z", "none")
		b.Must(value+"\n", "produce", "jobs", "-z", "none")
		b.awaitBackup()
	}
	damaged := b.copyArchive()
	for _, path := range objects(t, damaged.archive, "", "lost-record") {
		clitest.Succeed(t, os.Remove(path))
	}
	for _, s := range subjects {
		s.backedUp = damaged
		said, _ := s.node("", cli.ExitFailed)
		verified := s.offline("backup verify --topics "+s.name, cli.ExitFailed)
		for _, said := range []string{said, verified} {
			for _, flags := range []string{take(t, said, `(--at)\b`) + " " + earlier, take(t, said, `(--partial)`)} {
				_, dir := s.node(flags, cli.ExitOK)
				s.has(clitest.NewBalsa(t, broker.Dir(dir)), s.name, "a")
			}
		}
	}

	// The running cluster mends its own archive.
	for _, path := range objects(t, b.archive, "", "lost-record") {
		clitest.Succeed(t, os.Remove(path))
	}
	follow(b.Kafka, damaged.offline("backup verify", cli.ExitFailed), "backup snapshot")
	b.awaitBackup()
	_, dir := subjects[0].node("--topics jobs", cli.ExitOK)
	restored := clitest.NewBalsa(t, broker.Dir(dir))
	checkSorted(restored, "stream", "a later lost-record")
	restored.Says("", "queue describe jobs", "waiting 3")

	// A copy refuses the archive of another cluster, and takes an empty place.
	other := t.TempDir()
	subjects[0].node("--archive "+other, cli.ExitOK)
	b.offline("archive copy --to "+other, cli.ExitFailed, "choose an empty place")
	b.offline("archive copy --to "+t.TempDir(), cli.ExitOK)
}

func TestRemediesForKeys(t *testing.T) {
	b := newBackedUp(t)
	subjects := []subject{{b, "topic", "stream"}, {b, "queue", "jobs"}}
	for _, s := range subjects {
		s.add(s.name, "a")
	}
	b.awaitBackup()
	identity, err := age.GenerateHybridIdentity()
	key, encrypted := filepath.Join(t.TempDir(), "key"), &backedUp{b.Kafka, t.TempDir()}
	clitest.Succeed(t, errors.Join(err, os.WriteFile(key, []byte(identity.String()), 0o600)))
	copyTo := "archive copy --to " + encrypted.archive
	b.offline(copyTo+" --to-key-file "+key, cli.ExitOK)
	b.offline(copyTo, cli.ExitFailed, "name that key")
	b.offline(copyTo+" --to-key-file "+key, cli.ExitOK)
	for _, s := range subjects {
		s.backedUp = encrypted
		said, _ := s.node("", cli.ExitFailed)
		_, dir := s.node("--"+take(t, said, `set (archive-key-file) to the key`)+" "+key, cli.ExitOK)
		s.has(clitest.NewBalsa(t, broker.Dir(dir)), s.name, "a")
	}
}
