//go:build compat

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/internal/numbered"
)

// archived is a cluster with a folder as its archive.
type archived struct {
	*upgrade
	folder string
	key    []string         // the flags of the key; none: the archive is not encrypted
	lines  map[string]int64 // the records that write has sent, by topic
}

func newArchived(t *testing.T, r release) *archived {
	t.Helper()
	u := &upgrade{fixture.New(t, fixture.Options{Name: "archive"}), r, current(t)}
	return &archived{upgrade: u, folder: filepath.Join(u.Dir, "archive"), lines: map[string]int64{}}
}

// TestArchive restores the archive of a release with this version. Then it upgrades the cluster
// under load, and restores once more. With the last release and a plain archive, the upgrade is held,
// and one node also goes back and forward again.
func TestArchive(t *testing.T) { forEachReleaseSince(t, withArchive, upgradeArchive) }

func upgradeArchive(t *testing.T, old release) {
	for _, mode := range []string{"plain", "encrypted"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			a := newArchived(t, old)
			if mode == "encrypted" {
				a.makeKey()
			}
			a.Use("", a.options(3, a.release.binary, "--backup"))
			load := a.startLoad()
			a.checkReleasedBackup(load)

			held := old.last(t) && mode == "plain"
			if old.last(t) {
				for _, node := range a.Cluster.Nodes {
					setHold(node, held)
					a.change(node, a.binary, load)
				}
			} else {
				replaceAll(a.Fixture, a.binary)
				a.write("events")
			}
			a.awaitLevels(held)
			a.AwaitConfirmed()
			a.new(a.from("restore", "--running", "--topics", "deleted")...)
			a.reads("deleted", a.lines["deleted"])

			if held {
				setHold(a.Cluster.Node(3), false)
				a.change(a.Cluster.Node(3), a.release.binary, load)
				a.awaitVerified("point")
				a.AwaitConfirmed() // old and new nodes accept each other's leases
				a.change(a.Cluster.Node(3), a.binary, load)
			}
			a.Must(load.Stop(a.Within(timeout)))
			a.AwaitConfirmed()
			for _, node := range a.Cluster.Nodes {
				a.AwaitLease(node, false)
			}
			a.reads("events", a.lines["events"])
			run(t, "", a.binary, a.from("backup", "verify")...)
			if held {
				run(t, "", a.release.binary, a.from("backup", "verify")...)
			}
			a.restored("after the upgrade", nil, func(r *archived) {
				r.hasTopics("deleted", "events", "jobs", "jobs.dead", "load")
				r.reads("events", a.lines["events"])
				r.reads("deleted", a.lines["deleted"])
				r.hasLoad(load.Checker())
				r.receives([]string{"jobs"}, "later", "waiting")
			})
		})
	}
}

// checkReleasedBackup fills the cluster with the release, and restores two of its states.
func (a *archived) checkReleasedBackup(load *numbered.Load) {
	a.old("queue", "create", "jobs", "--partitions", "1")
	a.old("queue", "send", "jobs", "done", "waiting")
	a.old("queue", "receive", "jobs", "--ack")
	if a.release.since(a.T, withAMQP) {
		newExchanges(a.upgrade)
	}
	for _, topic := range []string{"events", "deleted"} {
		a.createTiered(topic, 1)
		a.write(topic)
	}
	a.AwaitArchived("events")
	a.AwaitArchived("deleted")
	earlier, events := a.awaitVerified("reach"), a.lines["events"]
	a.write("events")
	a.old("queue", "send", "jobs", "later")
	a.old("topic", "delete", "deleted", "--yes")
	latest := a.awaitVerified("reach")

	run(a.T, "", a.binary, a.from("backup", "verify")...)
	a.restored("latest", nil, func(r *archived) {
		r.hasTopics("events", "jobs", "jobs.dead", "load")
		r.reads("events", a.lines["events"])
		r.hasLoad(load.CheckerAsOf(latest))
		r.receives([]string{"jobs"}, "later", "waiting")
	})
	a.restored("earlier", []string{"--at", earlier.Format(time.RFC3339Nano)}, func(r *archived) {
		r.reads("events", events)
		r.reads("deleted", a.lines["deleted"])
		r.hasLoad(load.CheckerAsOf(earlier))
		r.receives([]string{"jobs"}, "waiting")
	})
}

// TestImageOfRelease starts this version on an image of a node that still runs the release. If the
// release has no leases, the archive's objects must tell the two apart.
func TestImageOfRelease(t *testing.T) { forEachReleaseSince(t, withArchive, startImage) }

func startImage(t *testing.T, old release) {
	for _, backup := range []string{"--backup=true", "--backup=false"} {
		t.Run(backup, func(t *testing.T) {
			t.Parallel()
			a := newArchived(t, old)
			a.Use("", a.options(1, a.release.binary, backup))
			a.createTiered("events", 1)
			a.write("events")
			a.AwaitArchived("events")
			image, imaged := a.Image(a.Cluster.Nodes...)[0], a.lines["events"]
			a.write("events")
			a.AwaitArchived("events")

			clone := a.beside(t, "clone")
			o := a.options(1, a.binary, backup)
			o.DataDir = func(int32) string { return image }
			clone.Use("", o)
			clone.AwaitLease(clone.Cluster.Nodes[0], true)
			clone.reads("events", imaged)
			if old.since(t, withLeases) {
				a.AwaitLease(a.Cluster.Nodes[0], false)
			} else if _, err := os.Stat(filepath.Join(a.folder, "leases")); !os.IsNotExist(err) {
				t.Errorf("the clone has written a lease: %v", err)
			}
			a.reads("events", a.lines["events"])
		})
	}
}

func (a *archived) makeKey() {
	identity, err := age.GenerateHybridIdentity()
	a.Must(err)
	a.key = []string{"--archive-key-file", filepath.Join(a.Dir, "key")}
	a.Must(os.WriteFile(a.key[1], []byte(identity.String()+"\n"), 0o600))
}

func (a *archived) options(nodes int, binary string, flags ...string) harness.Options {
	common := []string{"--archive", a.folder, "--admin-listen", "none"}
	return harness.Options{
		Nodes: nodes, Binary: binary, AMQP: a.release.since(a.T, withAMQP), Flags: slices.Concat(common, a.key, flags),
	}
}

// from adds the flags that name the backup to a command.
func (a *archived) from(args ...string) []string {
	return slices.Concat(args, []string{"--from", a.folder}, a.key)
}

// beside returns the place for a second cluster with the same archive.
func (a *archived) beside(t *testing.T, name string) *archived {
	other := *a
	f := &fixture.Fixture{T: t, Dir: filepath.Join(a.Dir, strings.ReplaceAll(name, " ", "-")), Rand: a.Rand}
	other.upgrade = &upgrade{f, a.release, a.binary}
	return &other
}

// restored restores the backup to one node with an archive of its own, and checks that node.
// The AMQP data is the same at every point that is restored.
func (a *archived) restored(name string, flags []string, check func(*archived)) {
	a.Run(name, func(t *testing.T) {
		r := a.beside(t, name)
		r.folder = filepath.Join(r.Dir, "archive")
		r.Must(os.MkdirAll(r.Dir, 0o700))
		data := filepath.Join(r.Dir, "data")
		run(t, "", a.binary, append(a.from("restore", "--data-dir", data, "--archive", r.folder), flags...)...)
		o := r.options(1, a.binary)
		o.DataDir = func(int32) string { return data }
		r.Use("", o)
		check(r)
		if r.release.since(t, withAMQP) {
			exchanges{}.goOn(r.upgrade)
		}
	})
}

// change starts a node again with another binary, and writes more records.
func (a *archived) change(node *harness.Node, binary string, load *numbered.Load) {
	a.Helper()
	replace(a.Fixture, node, binary)
	if binary == a.binary {
		a.AwaitLease(node, false)
	}
	_, err := load.Wait(a.Within(timeout), load.Fault()) // every partition takes writes
	a.Must(err)
	a.write("events")
}

// awaitVerified waits until a time in the output of `balsa backup verify` is after the present
// moment, and returns it. The nodes cannot tell, because those of release 0.3 confirm no point.
func (a *archived) awaitVerified(field string) (at time.Time) {
	a.Helper()
	now := time.Now()
	a.Eventually("the backup reaches the present", timeout, func(context.Context) error {
		time.Sleep(400 * time.Millisecond) // each attempt reads the whole backup
		out, err := attempt(a.T, "", a.binary, a.from("backup", "verify", "-o", "json")...)
		var result map[string]json.RawMessage
		if err == nil {
			err = json.Unmarshal([]byte(out), &result)
		}
		if err != nil || at.UnmarshalJSON(result[field]) != nil || !at.After(now) {
			return fmt.Errorf("verify prints %s", out)
		}
		return nil
	})
	return at
}

// createTiered creates a topic whose records leave the disks at once.
func (a *archived) createTiered(topic string, partitions int) {
	a.CreateTopic(topic, partitions, len(a.Cluster.Nodes),
		"remote.storage.enable=true", "local.retention.ms=1", "segment.ms=1000")
}

func (a *archived) startLoad() *numbered.Load {
	const partitions = 3
	a.createTiered("load", partitions)
	load, err := numbered.StartLoad(a.Context(), numbered.LoadConfig{
		Brokers: a.Brokers, Topic: "load", Partitions: partitions, Producers: 2, Rate: 100, MaxFiller: 1000,
	})
	a.Must(err)
	a.Cleanup(load.Close)
	return load
}

func (a *archived) hasLoad(c *numbered.Checker) {
	a.Helper()
	a.Must(a.Read(a.Within(timeout), "load", func(r *kgo.Record) {
		c.Add(r.Partition, numbered.Stored{Offset: r.Offset, Value: r.Value})
	}))
	report := c.Finish()
	if a.Must(report.Err()); report.Acknowledged == 0 {
		a.Error("no record of the load was acknowledged: the test proves nothing")
	}
}

// write appends records to a topic with one partition. Each has its offset as its value.
func (a *archived) write(topic string) {
	a.Helper()
	records := make([]*kgo.Record, 500)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Value: fmt.Append(nil, a.lines[topic])}
		a.lines[topic]++
	}
	a.Must(a.Client.ProduceSync(a.Within(timeout), records...).FirstErr())
}

// reads expects exactly the first records that write has sent to a topic.
func (a *archived) reads(topic string, want int64) {
	a.Helper()
	var got int64
	a.Must(a.Read(a.Within(timeout), topic, func(r *kgo.Record) {
		if string(r.Value) != fmt.Sprint(got) {
			a.Fatalf("record %d of %s is %q", got, topic, r.Value)
		}
		got++
	}))
	if got != want {
		a.Errorf("%s has %d records, want %d", topic, got, want)
	}
}

// hasTopics expects exactly these topics, beside those of the AMQP queues.
func (a *archived) hasTopics(want ...string) {
	a.Helper()
	if a.release.since(a.T, withAMQP) {
		want = append(want, exchangeTopics()...)
	}
	slices.Sort(want)
	topics, err := a.Admin.ListTopics(a.Within(timeout))
	if a.Must(err); !slices.Equal(topics.Names(), want) {
		a.Errorf("the cluster has the topics %v, want %v", topics.Names(), want)
	}
}
