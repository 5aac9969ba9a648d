//go:build archive

package archive

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestDeleted brings a deleted topic and a deleted queue back into their running cluster.
func TestDeleted(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.prepare(s.options(3, "--backup"))
		s.Must(s.Cluster.Start(s.Within(patience)))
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
		s.balsa(restoreAs("keeper", "--topics", "events,jobs")...)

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
			r, err := cl.ProduceSync(s.Within(patience), &kgo.Record{Topic: name, Value: fmt.Append(nil, i)}).First()
			s.Must(err)
			sent[place{r.Partition, r.Offset}] = true
		}
		return sent
	}
	s.workOff(name, send(), func(place) {})
	return send()
}
