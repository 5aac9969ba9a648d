package backupcmd_test

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

type verified struct {
	OK, Complete, Backup bool
	Error, Hint          string
	Age                  *float64 `json:"age_seconds"`
	Segments             int
	Losses               []string
}

func (b *backedUp) verify(flags string, wantCode cli.ExitCode) (v verified) {
	b.Helper()
	stdout, stderr, code := clitest.Balsa(b.T, "",
		append(strings.Fields("backup verify -o json "+flags), "--from", b.archive)...)
	clitest.Expect(b.T, stdout, stderr, code, wantCode)
	if clitest.Decode(b.T, stdout, &v); v.OK != (code == cli.ExitOK) || v.OK != (v.Error == "") {
		b.Errorf("exit code %d with %s", code, stdout)
	}
	return v
}

// without returns the node with a copy of its archive that lacks an object or a folder.
func (b *backedUp) without(path string) *backedUp {
	b.Helper()
	c := b.copyArchive()
	if err := os.RemoveAll(filepath.Join(c.archive, strings.TrimPrefix(path, b.archive))); err != nil {
		b.Fatal(err)
	}
	return c
}

// stopped runs a node with an archive, and returns the archive after a clean stop.
func stopped(t *testing.T, settings func(*config.Config), work func(*backedUp)) *backedUp {
	t.Helper()
	t.Parallel()
	b := &backedUp{archive: t.TempDir()}
	t.Run("node", func(t *testing.T) {
		b.Kafka = clitest.NewBalsa(t, broker.Topic("ticks", 1),
			broker.Settings(func(c *config.Config) { c.ArchiveLocation = b.archive }), broker.Settings(settings))
		work(b)
	})
	b.Kafka = &clitest.Kafka{T: t}
	return b
}

// fillTiered returns when the archive has three segments of a topic, and the disk no longer has
// them.
func (b *backedUp) fillTiered() {
	b.do("topic create t -c segment.bytes=1MiB -c remote.storage.enable=true -c local.retention.bytes=0")
	for range 4 {
		b.Produce(&kgo.Record{Topic: "t", Value: clitest.Noise(600 << 10), Timestamp: time.Now()})
	}
	for poll := time.Tick(50 * time.Millisecond); !strings.Contains(b.do("topic describe t -o json"),
		`"local_start_offset": 3`); {
		<-poll
	}
}

func TestVerifyForCron(t *testing.T) {
	b := stopped(t, func(c *config.Config) { c.Backup = true }, func(b *backedUp) {
		b.awaitBackup()
		b.fillTiered()
		b.Must("needle\n", "produce", "ticks", "-z", "none")
		b.awaitBackup()
	})
	if v := b.verify("--max-age 1h", cli.ExitOK); !v.Complete || !v.Backup || v.Age == nil || v.Segments == 0 {
		t.Errorf("%+v", v)
	}
	if v := b.verify("--max-age 1ms", cli.ExitFailed); !v.Complete || !strings.Contains(v.Error, "--max-age") {
		t.Errorf("%+v", v)
	}
	b.verify("--max-age 1h --at 1m", cli.ExitUsage)
	for path, hint := range map[string]string{
		objects(t, b.archive, ".entries", "needle")[0]: "balsa backup snapshot",
		"backup":                                 "balsa backup snapshot",
		objects(t, b.archive, ".segment", "")[0]: "put the object back",
		"cluster.json":                           "no restore needs",
		"segments/inventory-1":                   "no restore needs",
	} {
		if v := b.without(path).verify("", cli.ExitFailed); v.Complete || len(v.Losses) == 0 ||
			!strings.Contains(v.Hint, hint) || strings.Contains(v.Hint, "first snapshots") {
			t.Errorf("without %s: %+v", path, v)
		}
	}
	flipByte(t, objects(t, b.archive, ".segment", "")[0]) // no snapshot names it, and the rounds have its records
	b.offline("backup verify", cli.ExitFailed, "lost: the archive lacks the offsets 0 to")
	(&backedUp{b.Kafka, t.TempDir()}).offline("backup verify -o json", cli.ExitFailed, `"ok": false`, "is no archive")
}

func TestVerifyWithoutABackup(t *testing.T) {
	b := stopped(t, func(*config.Config) {}, (*backedUp).fillTiered)
	b.offline("backup verify", cli.ExitOK, "the archive has no backup; its tiered topics are complete: 1 topic, "+
		"1 partition")
	b.offline("backup verify --max-age 1h", cli.ExitFailed, "has no backup")
	b.offline("backup verify --topics other", cli.ExitFailed, "no topic")
	for _, path := range append(objects(t, b.archive, ".segment", ""), "segments", "cluster.json",
		"leases/node-1.json") {
		b.without(path).offline("backup verify --quick", cli.ExitFailed, "lost: ")
	}
	released := b.without("leases").without("segments/inventory-1")
	if v := released.verify("", cli.ExitOK); v.Complete || v.Segments == 0 {
		t.Errorf("without an inventory: %+v", v)
	}
	released.without("started").offline("backup verify", cli.ExitFailed, "no cluster has run")
}

func TestAStopWithoutTheStoreSaysThatTheBackupLacksRecords(t *testing.T) {
	t.Parallel()
	var logged bytes.Buffer // read only after the node has stopped
	b := &backedUp{archive: filepath.Join(t.TempDir(), "archive")}
	t.Run("node", func(t *testing.T) {
		b.Kafka = clitest.NewBalsa(
			t, broker.Topic("ticks", 1), broker.Logger(slog.New(slog.NewTextHandler(&logged, nil))),
			broker.Settings(func(c *config.Config) { c.ArchiveLocation, c.Backup = b.archive, true }),
		)
		b.awaitBackup()
		if err := os.Rename(b.archive, b.archive+"-away"); err != nil {
			t.Fatal(err)
		}
		b.Must("late\n", "produce", "ticks")
	})
	if _, after, said := strings.Cut(logged.String(), "the backup lacks the newest records"); !said ||
		strings.Contains(after, "works again") {
		t.Errorf("the log:\n%s", &logged)
	}
}
