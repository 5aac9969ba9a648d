//go:build archive

package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"balsa/protocol"
	"balsa/server/archive/backup"
	"balsa/server/archive/lease"
)

// TestBackupMends damages the backup of three running nodes in several ways.
func TestBackupMends(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.Use("", s.options(3, "--backup"))
		s.createTiered("events", 1)
		s.CreateTopic("orders", 1, 3)
		topics := map[string][]string{}
		writeMore := func(label string) {
			for _, topic := range []string{"events", "orders"} {
				topics[topic] = append(topics[topic], s.write(topic, label)...)
			}
			s.AwaitConfirmed()
		}
		writeMore("first")
		s.AwaitArchived("events")

		s.removeAll(backup.Root + "/")
		s.awaitStatus(`the store has lost \d+ objects?`)
		s.awaitStatus("New snapshots have mended the latest point")
		writeMore("without the backup")
		s.balsa(s.from("backup", "verify")...)

		for _, lost := range []string{lease.ClaimName, lease.LeasesFolder + "/"} {
			s.removeAll(lost)
			writeMore("just after the loss of " + lost) // an idle node would look only after minutes
			s.awaitObjects(lease.ClaimName, "leases/node-1.json", "leases/node-2.json", "leases/node-3.json")
			writeMore("without " + lost)
			if out := s.balsa(s.from("backup", "verify")...); strings.Contains(out, "warning") {
				s.Errorf("verify prints %s", out)
			}
		}

		s.loseClaimAndLeases()
		writeMore("without both")
		s.balsa(s.from("backup", "verify")...)

		// The nodes only list their objects, so they cannot notice this.
		since := s.names(backup.Root + "/")
		writeMore("damaged")
		s.damageRounds(slices.DeleteFunc(s.names(backup.Root+"/"), func(name string) bool {
			return slices.Contains(since, name)
		}))
		s.refused("balsa backup snapshot", s.from("backup", "verify")...)
		s.balsa("backup", "snapshot")
		s.balsa(s.from("backup", "verify")...)
		s.run("restored", func(s *suite) {
			s.restore(s.withoutArchive(1))
			s.hasOnly(topics)
		})
	})
}

// loseClaimAndLeases removes both at once. The place may then be the wrong one, so the nodes wait
// until the operator follows their remedy.
func (s *suite) loseClaimAndLeases() {
	s.Helper()
	for _, n := range s.Cluster.Nodes {
		s.Must(n.Pause()) // or a node mends the one from the other
	}
	s.removeAll(lease.ClaimName, lease.LeasesFolder+"/")
	for _, n := range s.Cluster.Nodes {
		s.Must(n.Signal(syscall.SIGCONT))
	}
	remedy := s.awaitStatus(`is it mounted\?.* a file cluster.json there that contains (\{.*\})`)
	s.Must(s.store.Put(s.Within(waitTimeout), lease.ClaimName, []byte(remedy[1])))
}

// TestPointStandsStill stops the only replica of a partition. No other node may vouch for a later
// time, although its own partitions go on.
func TestPointStandsStill(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.Use("", s.options(3, "--backup"))
		s.CreateTopic("lonely", 1, 1)
		s.CreateTopic("events", 3, 3)
		s.write("lonely", "before")
		load := s.startLoad("events", 3, 20)
		s.AwaitConfirmed()
		listed, err := s.Admin.ListTopics(s.Within(waitTimeout), "lonely")
		s.Must(err)
		victim := s.Cluster.Node(listed["lonely"].Partitions[0].Leader)
		s.Must(victim.Kill())
		killed := time.Now()

		s.awaitStatus(`the backup is .* behind.*it lacks .*lonely`)
		s.flowing(load)
		for _, n := range s.Cluster.Nodes {
			if n == victim {
				continue
			}
			report := s.AwaitArchive(n, "it answers", func(*protocol.ArchiveHealth) bool { return true })
			if report.BackupPoint.After(killed) {
				s.Errorf("%s vouches for %v after the kill", n.Name, report.BackupPoint.Sub(killed))
			}
		}
		s.refused("more than --max-age", s.from("backup", "verify", "--max-age", "20s")...)
		s.Must(s.Cluster.Restore(s.Within(waitTimeout), victim))
		s.AwaitConfirmed()
		s.balsa(s.from("backup", "verify")...)
	})
}

// awaitStatus waits until the output of `balsa cluster status` matches an expression, and returns
// the submatches.
func (s *suite) awaitStatus(want string) (match []string) {
	s.Helper()
	s.Eventually("the status has "+want, waitTimeout, func(context.Context) error {
		time.Sleep(400 * time.Millisecond) // each attempt starts a process
		out, _ := s.try("cluster", "status")
		if match = regexp.MustCompile(want).FindStringSubmatch(out); match == nil {
			return errors.New(out)
		}
		return nil
	})
	return match
}

// names returns the names of the objects that begin with one of the prefixes.
func (s *suite) names(prefixes ...string) (names []string) {
	s.Helper()
	s.Eventually("list the store", waitTimeout, func(ctx context.Context) (err error) {
		names, err = s.store.Names(ctx) // fails if a folder goes meanwhile
		return err
	})
	return slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// removeAll removes the objects that begin with one of the prefixes.
func (s *suite) removeAll(prefixes ...string) {
	s.Helper()
	for _, name := range s.names(prefixes...) {
		if err := s.store.Remove(s.Within(waitTimeout), name); !errors.Is(err, fs.ErrNotExist) {
			s.Must(err)
		}
	}
}

func (s *suite) awaitObjects(want ...string) {
	s.Helper()
	s.Eventually(fmt.Sprint("the store has ", want), waitTimeout, func(context.Context) error {
		if names := s.names(want...); len(names) < len(want) {
			return fmt.Errorf("it has %v", names)
		}
		return nil
	})
}

// damageRounds changes a byte in the first chunk of each round among the objects.
func (s *suite) damageRounds(names []string) {
	s.Helper()
	for _, name := range names {
		if !strings.HasSuffix(name, ".entries") {
			continue
		}
		content, err := s.store.Get(s.Within(waitTimeout), name)
		if s.Must(err); len(content) > 1000 { // smaller ones have no records of write
			content[500] ^= 1
			s.Must(s.store.Put(s.Within(waitTimeout), name, content))
		}
	}
}
