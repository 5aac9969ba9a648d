//go:build archive

package archive

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestDeleted brings a deleted topic and a deleted queue back into their running cluster.
func TestDeleted(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.prepare(s.options(3, "--backup"))
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		s.createUsers("alice", "bob", "keeper")
		s.balsa("acl", "add", "--user", "alice", "--user", "keeper", "--allow", "all", "--topic", "*")
		s.balsa("acl", "add", "--user", "bob", "--allow", "describe", "--topic", "*")
		s.balsa("acl", "add", "--user", "keeper", "--allow", "alter", "--cluster")
		s.createTiered("events", shopPartitions)
		events := s.fill("events", shopPartitions, 3000)
		open := s.halfDoneQueue("jobs")
		s.AwaitArchived("events")
		s.checkRights("events", "alice", "bob")
		s.awaitBackup()

		restoreAs := func(user string, flags ...string) []string {
			return append(s.from("restore", "--running", "--brokers", s.sasl, "--as", user, "--mechanism", "SCRAM-SHA-256",
				"--password-file", filepath.Join(s.Dir, "password")), flags...)
		}
		s.refused("topic events exists", restoreAs("keeper", "--topics", "events")...)
		s.balsa("topic", "delete", "events", "--yes")
		s.balsa("queue", "delete", "jobs", "--yes")
		s.awaitBackup()
		// Alice may create and read any topic. She must not read the backup through a new one.
		s.refused("Alter on the cluster", restoreAs("alice", "--topics", "events", "--rename", "mine")...)
		s.refused("Alter on the cluster", restoreAs("alice", "--topics", "events")...)
		if said, err := s.try(restoreAs("keeper", "--topics", "events,jobs")...); err != nil ||
			!strings.Contains(said, "group jobs of jobs does not come back") {
			s.Fatalf("the keeper has no rights on groups: %v: %s", err, said)
		}

		s.check("events", events.Checker())
		s.AwaitArchived("events")
		s.checkRights("events", "alice", "bob")
		s.appendToEach("events")
		if list := s.balsa("queue", "list"); !strings.Contains(list, "jobs") {
			s.Errorf("jobs is no queue:\n%s", list)
		}
		first := int64(len(open))
		s.workOff("jobs", open, func(at place) {
			if at.offset < first {
				s.Errorf("the job at offset %d comes again", at.offset)
			}
		})
		s.awaitBackup()
		s.awaitComplete()
	})
}

// TestRenamedQueue restores a copy of a user's queue. The state of its group outlasts a new leader,
// and the administrator lends no rights to the user, who has lost them.
func TestRenamedQueue(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.prepare(s.options(3, "--backup"))
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		s.createUsers("alice")
		rights := []string{"--user", "alice", "--allow", "all", "--topic", "*", "--group", "*"}
		s.balsa(append([]string{"acl", "add"}, rights...)...)
		asAlice := []string{
			"--brokers", s.sasl, "--as", "alice", "--mechanism", "SCRAM-SHA-256", "--password-file",
			filepath.Join(s.Dir, "password"),
		}
		s.balsa(append([]string{"queue", "create", "jobs", "--partitions", "1"}, asAlice...)...)
		s.balsa(append([]string{"schedule", "create", "leap", "--queue", "jobs", "--cron", "0 0 29 2 *", "day"},
			asAlice...)...)
		s.balsa("queue", "send", "jobs", "--delay", "1h", "waits")
		s.balsa("queue", "send", "jobs", "done", "open")
		s.balsa(append([]string{"queue", "receive", "jobs", "--ack"}, asAlice...)...)
		at := s.awaitBackup().Format(time.RFC3339Nano)
		s.awaitComplete()
		restore := func(name string, want ...string) string {
			said, err := s.try(s.from("restore", "--running", "--brokers", s.Brokers[0], "--topics", "jobs",
				"--rename", name, "--at", at)...)
			for _, text := range want {
				if err != nil || !strings.Contains(said, text) {
					s.Fatalf("want %q: %v: %s", text, err, said)
				}
			}
			return said
		}
		s.follow(restore("copy", "User:alice gets the group back"), "queue adopt", asAlice...)
		for _, order := range []string{"1,2", "2", "3"} {
			s.balsa("topic", "reassign", "copy", "--nodes", order)
			s.Eventually("the group has only its open messages", waitTimeout, func(context.Context) error {
				if out, err := s.try("queue", "peek", "copy", "--brokers", s.Brokers[0]); err != nil ||
					strings.Contains(out, "done") || !strings.Contains(out, "open") {
					return fmt.Errorf("%v: %s", err, out)
				}
				return nil
			})
		}
		s.balsa("schedule", "delete", "leap", "--queue", "jobs")
		s.follow(restore("scheduled", "User:alice gets it back"), "schedule adopt", asAlice...)

		s.balsa(append([]string{"acl", "remove", "--force"}, rights...)...)
		s.awaitBackup()
		s.follow(restore("other", "group other is paused", "User:alice defined it"), "queue alter")
		if out := s.balsa("queue", "receive", "other", "--wait", "1m", "--format", "%v"); out != "open" {
			s.Errorf("after the remedy a worker gets %q", out)
		}
	})
}

// follow runs the command with a beginning that an output names.
func (s *suite) follow(said, beginning string, more ...string) {
	s.Helper()
	_, rest, _ := strings.Cut(said, "`balsa "+beginning)
	rest, _, _ = strings.Cut(rest, "`")
	s.balsa(append(strings.Fields(beginning+rest), more...)...)
}

// halfDoneQueue creates a queue with one partition, and accepts the first half of its messages. It
// returns the other half.
func (s *suite) halfDoneQueue(name string) (open map[place]bool) {
	s.Helper()
	const half = 20
	s.balsa("queue", "create", name, "--partitions", "1")
	cl := s.NewClient(s.Brokers)
	send := func() map[place]bool {
		sent := map[place]bool{}
		for i := range half {
			r, err := cl.ProduceSync(s.Within(waitTimeout), &kgo.Record{Topic: name, Value: fmt.Append(nil, i)}).First()
			s.Must(err)
			sent[place{r.Partition, r.Offset}] = true
		}
		return sent
	}
	s.workOff(name, send(), func(place) {})
	return send()
}
