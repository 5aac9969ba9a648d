//go:build archive

package archive

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/archive/backup"
	"balsa/test/harness"
)

// TestClone starts the image of a running node beside the original.
func TestClone(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.Use("", s.options(1, "--backup"))
		original := s.Cluster.Nodes[0]
		s.createTiered("events", 1)
		imaged := s.write("events", "imaged")
		s.AwaitArchived("events")
		image := s.Image(original)[0]
		s.createTiered("later", 1)
		events, later := slices.Concat(imaged, s.write("events", "original")), s.write("later", "original")
		s.AwaitArchived("events")
		s.AwaitArchived("later")
		s.AwaitConfirmed()

		s.run("clone", func(c *suite) {
			admin := c.startClone(image)
			c.reads("events", slices.Concat(imaged, c.write("events", "clone")))
			c.saysFenced(admin)
			c.refused("the original still runs", "archive", "promote", "--yes")
			c.refused("cannot write snapshots", "backup", "snapshot")

			// Without the original, each change of an object is the clone's.
			c.Must(original.Stop(waitTimeout))
			before := c.objects()
			c.createTiered("own", 1)
			c.write("own", "clone")
			c.balsa("topic", "delete", "events", "--yes")
			time.Sleep(2 * backup.Period) // a node with a lease would write rounds, a segment and a marker
			c.Must(c.Cluster.Nodes[0].Stop(waitTimeout))
			c.Must(c.Cluster.Start(c.Within(waitTimeout)))
			c.AwaitLease(c.Cluster.Nodes[0], true)
			c.Must(c.Cluster.Nodes[0].Stop(waitTimeout))
			if !maps.Equal(before, c.objects()) {
				c.Error("the clone has changed the archive")
			}
		})
		if s.Failed() {
			return
		}
		s.Must(s.Cluster.Start(s.Within(waitTimeout)))
		s.AwaitLease(original, false)
		s.reads("events", events)
		s.reads("later", later)
		s.AwaitConfirmed()
		s.balsa(s.from("backup", "verify")...)
		s.run("restored", func(s *suite) {
			s.restore(s.withoutArchive(1))
			s.hasOnly(map[string][]string{"events": events, "later": later})
		})
	})
}

// startClone starts a single node on an image, and returns the address of its metrics.
func (s *suite) startClone(image string) (admin string) {
	s.Helper()
	ports, err := harness.FreePorts(1)
	s.Must(err)
	admin = fmt.Sprint("127.0.0.1:", ports[0])
	o := s.options(1, "--backup")
	o.Flags[slices.Index(o.Flags, "--admin-listen")+1] = admin
	o.DataDir = func(int32) string { return image }
	s.Use("", o)
	s.AwaitLease(s.Cluster.Nodes[0], true)
	return admin
}

// saysFenced expects the fence of a single node in each place where an operator looks.
func (s *suite) saysFenced(admin string) {
	s.Helper()
	const want = `(?s)the archive is read-only for node 1.*copy of the past.*balsa archive promote`
	s.awaitStatus(want)
	s.refused(want, "doctor")
	if logged := s.Cluster.Nodes[0].LastLines(1000); !strings.Contains(logged, "this node is fenced") {
		s.Errorf("the log has no word of the fence:\n%s", logged)
	}
	req, err := http.NewRequestWithContext(s.Within(waitTimeout), http.MethodGet, "http://"+admin+"/metrics", nil)
	s.Must(err)
	resp, err := http.DefaultClient.Do(req)
	s.Must(err)
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	s.Must(err)
	for _, line := range []string{"balsa_archive_fenced 1", "balsa_backup_confirmed 0"} {
		if !strings.Contains(string(metrics), "\n"+line+"\n") {
			s.Errorf("the metrics lack %q", line)
		}
	}
}

// TestRollback takes three nodes back to their images, and promotes them. Both timelines have
// different records at the same offsets of events.
func TestRollback(t *testing.T) {
	eachStore(t, kinds("folder"), func(s *suite) {
		s.Use("", s.options(3, "--backup"))
		s.createTiered("events", 1)
		imaged := s.write("events", "imaged")
		s.AwaitArchived("events")
		images := s.Image(s.Cluster.Nodes...)
		abandoned := s.writeTimeline("abandoned", imaged)
		at := backup.FormatTime(s.AwaitConfirmed().UnixMilli())

		s.rollBack(images)
		s.reads("events", imaged)
		s.awaitStatus("the archive is read-only for nodes 1, 2, 3")
		if out := s.balsa("archive", "promote", "--yes"); !strings.Contains(out, "in timeline 2") {
			s.Errorf("the promotion prints %s", out)
		}
		promoted := s.writeTimeline("promoted", imaged)
		s.AwaitConfirmed()
		s.hasOnly(promoted)
		s.listsTimelines()
		s.balsa(s.from("backup", "verify")...)
		s.balsa(s.from("backup", "verify", "--at", at)...)
		s.run("promoted", func(s *suite) {
			s.restore(s.withoutArchive(1))
			s.hasOnly(promoted)
		})
		s.run("abandoned", func(s *suite) {
			s.restore(s.withoutArchive(1), "--at", at)
			s.hasOnly(abandoned)
		})

		s.balsa(s.from("restore", "--running", "--at", at, "--topics", "abandoned")...)
		s.balsa(s.from("restore", "--running", "--at", at, "--topics", "events", "--rename", "events-old")...)
		promoted["abandoned"], promoted["events-old"] = abandoned["abandoned"], abandoned["events"]
		s.hasOnly(promoted)
		s.AwaitConfirmed()
		s.balsa(s.from("backup", "verify")...)
	})
}

// writeTimeline appends to events, which has some records, and fills a new topic with the name. It
// returns the records of both when they have left the disks.
func (s *suite) writeTimeline(name string, events []string) map[string][]string {
	s.Helper()
	s.createTiered(name, 1)
	topics := map[string][]string{"events": slices.Concat(events, s.write("events", name)), name: s.write(name, name)}
	for topic := range topics {
		s.AwaitArchived(topic)
	}
	return topics
}

// rollBack stops all nodes, and starts them on their images. Each must be fenced.
func (s *suite) rollBack(images []string) {
	s.Helper()
	for i, n := range s.Cluster.Nodes {
		s.Must(n.Stop(waitTimeout))
		s.Must(os.RemoveAll(n.DataDir))
		s.Must(os.Rename(images[i], n.DataDir))
	}
	s.Must(s.Cluster.Start(s.Within(waitTimeout)))
	s.Use(strings.Join(s.Brokers, ","), harness.Options{}) // the old client knows later leader epochs
	for _, n := range s.Cluster.Nodes {
		s.AwaitLease(n, true)
	}
}

// listsTimelines expects timeline 2 in `balsa backup list`, and timeline 1 before it.
func (s *suite) listsTimelines() {
	s.Helper()
	type span struct {
		Timeline int
		From, To time.Time
	}
	var listed struct {
		span
		Others []span `json:"other_timelines"`
	}
	out := s.balsa(s.from("backup", "list", "-o", "json")...)
	s.Must(json.Unmarshal([]byte(out), &listed))
	if o := listed.Others; listed.Timeline != 2 || len(o) != 1 || o[0].Timeline != 1 || o[0].To.After(listed.From) {
		s.Errorf("the list is %s", out)
	}
}

// write appends records with a label to a topic with one partition, and returns their values.
func (s *suite) write(topic, label string) (values []string) {
	s.Helper()
	var records []*kgo.Record
	for i := range 500 {
		values = append(values, fmt.Sprint(label, "-", i))
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(values[i])})
	}
	s.Must(s.Client.ProduceSync(s.Within(waitTimeout), records...).FirstErr())
	return values
}

// reads expects exactly these values in a topic with one partition.
func (s *suite) reads(topic string, want []string) {
	s.Helper()
	var got []string
	s.Must(s.Read(s.Within(waitTimeout), topic, func(r *kgo.Record) { got = append(got, string(r.Value)) }))
	if !slices.Equal(got, want) {
		s.Errorf("%s has %d records that end with %q, want %d that end with %q",
			topic, len(got), got[max(len(got)-1, 0):], len(want), want[len(want)-1:])
	}
}

// hasOnly expects exactly these topics, with these values.
func (s *suite) hasOnly(want map[string][]string) {
	s.Helper()
	topics, err := s.Admin.ListTopics(s.Within(waitTimeout))
	s.Must(err)
	if names := slices.Sorted(maps.Keys(want)); !slices.Equal(topics.Names(), names) {
		s.Fatalf("the cluster has the topics %v, want %v", topics.Names(), names)
	}
	for topic, values := range want {
		s.reads(topic, values)
	}
}
