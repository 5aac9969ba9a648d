package backupcmd_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

// backedUp is a node with a backup in a folder.
type backedUp struct {
	*clitest.Kafka
	archive string
}

func newBackedUp(t *testing.T, opts ...broker.Option) *backedUp {
	t.Helper()
	t.Parallel()
	b := &backedUp{archive: t.TempDir()}
	settings := broker.Settings(func(c *config.Config) { c.ArchiveLocation, c.Backup = b.archive, true })
	b.Kafka = clitest.NewBalsa(t, append([]broker.Option{settings, broker.Topic("ticks", 1)}, opts...)...)
	return b
}

// do runs commands whose arguments have no spaces.
func (b *backedUp) do(commands ...string) (stdout string) {
	b.Helper()
	for _, command := range commands {
		stdout = b.Must("", strings.Fields(command)...)
	}
	return stdout
}

type backupListing struct {
	To     time.Time
	Topics []struct{ Name, Deleted string }
}

// awaitBackup returns when the backup has all that happened before the call.
func (b *backedUp) awaitBackup() (l backupListing) {
	b.Helper()
	// The snapshots of a round are taken a second before it, so a new topic may have to wait for the next.
	from := time.Now().Add(time.Second)
	for poll := time.Tick(500 * time.Millisecond); !l.To.After(from); <-poll {
		b.Must("tick\n", "produce", "ticks")
		if stdout, _, code := clitest.Balsa(
			b.T, "", "backup", "list", "--from", b.archive, "-o", "json",
		); code == cli.ExitOK {
			clitest.Decode(b.T, stdout, &l)
		}
	}
	return l
}

// restore runs `balsa restore --running`.
func (b *backedUp) restore(flags string, wantCode cli.ExitCode, want ...string) string {
	b.Helper()
	stdout, stderr, code := b.Balsa("", append([]string{"restore", "--running", "--from", b.archive},
		strings.Fields(flags)...)...)
	return clitest.Expect(b.T, stdout, stderr, code, wantCode, want...)
}

// offline runs a command that needs only the archive.
func (b *backedUp) offline(args string, wantCode cli.ExitCode, want ...string) string {
	b.Helper()
	stdout, stderr, code := clitest.Balsa(b.T, "", append(strings.Fields(args), "--from", b.archive)...)
	return clitest.Expect(b.T, stdout, stderr, code, wantCode, want...)
}

func (b *backedUp) checkRecords(topic, want string) {
	b.Helper()
	if got := strings.Join(strings.Fields(b.do("consume --exit "+topic)), " "); got != want {
		b.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// objects returns the files of an archive that contain a text.
func objects(t *testing.T, archive, suffix, text string) (paths []string) {
	t.Helper()
	_ = filepath.WalkDir(archive, func(path string, _ fs.DirEntry, _ error) error {
		if content, _ := os.ReadFile(path); strings.HasSuffix(path, suffix) && bytes.Contains(content, []byte(text)) {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// copyArchive returns the node with a copy of its archive, in which it mends nothing.
func (b *backedUp) copyArchive() *backedUp {
	b.Helper()
	for {
		dir := b.TempDir()
		if err := os.CopyFS(dir, os.DirFS(b.archive)); err == nil {
			return &backedUp{b.Kafka, dir}
		} else if !os.IsNotExist(err) { // an upload has ended
			b.Fatal(err)
		}
	}
}

func TestRestoreChoosesAmongNamesakes(t *testing.T) {
	b := newBackedUp(t)
	b.Must("a\nb\n", "produce", "orders")
	b.awaitBackup()
	b.do("topic delete orders --yes")
	b.Must("late\n", "produce", "orders")
	listed := b.awaitBackup().Topics
	b.restore("--topics orders --rename one", cli.ExitOK, "taking the one deleted",
		"takes the one that exists now, with 1 record")
	b.checkRecords("one", "a b")
	deleted := listed[slices.IndexFunc(listed,
		func(t struct{ Name, Deleted string }) bool { return t.Deleted != "" })].Deleted
	b.restore("--topics orders --rename two --at "+deleted, cli.ExitOK)
	b.checkRecords("two", "a b")
	b.offline("restore --topics orders --data-dir "+t.TempDir(), cli.ExitOK, "Another one of that name was deleted")

	b.do("topic delete orders --yes")
	b.awaitBackup()
	said := b.restore("--topics orders", cli.ExitFailed, "with 2 records", "with 1 record", "nothing was restored")
	suggested := regexp.MustCompile(`--at (\S+) .* 1 record`).FindStringSubmatch(said)[1]
	b.restore("--topics orders --at "+suggested, cli.ExitOK)
	b.checkRecords("orders", "late")
}

func TestRestoreNamesLosses(t *testing.T) {
	b := newBackedUp(t)
	b.do("topic create orders")
	for _, value := range []string{"early", "middle", "late"} {
		b.awaitBackup()
		b.Must(value+"\n", "produce", "orders", "-z", "none")
	}
	b.awaitBackup()
	b.do("topic delete orders --yes")
	b.awaitBackup()
	whole := b.copyArchive()
	for _, path := range objects(t, b.archive, "", "middle") {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	b.restore("--topics orders", cli.ExitFailed, "lost: ", "nothing was restored")
	if list := b.do("topic list"); strings.Contains(list, "orders") {
		t.Errorf("the topic was created:\n%s", list)
	}
	// Only the node sees the loss. The topic of this attempt gets into the backup.
	whole.restore("--topics orders", cli.ExitFailed, "node 1 has failed to restore topic orders", "has given up")
	b.awaitBackup()
	b.do("topic delete orders --yes")
	b.restore("--topics orders --partial", cli.ExitOK, "lost: ", "from a restore that did not finish")
	b.checkRecords("orders", "early")
}

func TestRestoreQueue(t *testing.T) {
	b := newBackedUp(t)
	receive := func(queue, group string) string {
		stdout, stderr, code := b.Balsa("", "queue", "receive", queue, "--group", group, "--max", "9", "--wait", "1s",
			"--format", "%v ")
		if code != cli.ExitOK && code != cli.ExitNothing {
			t.Fatal(stderr)
		}
		return strings.TrimSpace(stdout)
	}
	b.do("topic create events", "queue create pay --ordered --visibility 10m", "queue subscribe pay --to events",
		`queue create pay --if-not-exists --group europe --filter {"region":["eu"]}`,
		"queue create pay --if-not-exists --group paused --per-key 0",
		"queue send pay --key k -H region=eu --delay 1h open", "queue send pay --key done -H region=us done",
		"queue receive pay --ack", "queue send pay --key x -H region=eu first", "queue send pay --key x -H region=us "+
			"second")
	b.Must("", "schedule", "create", "nightly", "--queue", "pay", "--cron", "0 0 29 2 *", "report")
	b.awaitBackup()

	b.restore("--topics pay --rename copy", cli.ExitOK, "groups of copy with their rules: copy, europe, paused",
		"schedule nightly of copy is paused", "`balsa queue subscribe --to events")
	check := func(queue string) {
		t.Helper()
		for group, want := range map[string]string{queue: "first", "europe": "first", "paused": ""} {
			if got := receive(queue, group); got != want {
				t.Errorf("group %s of %s gets %q, want %q", group, queue, got, want)
			}
		}
		if list := b.do("schedule list --queue " + queue); !strings.Contains(list, "nightly") {
			t.Errorf("schedules of %s: %s", queue, list)
		}
	}
	check("copy")
	b.do("queue delete copy --yes", "queue unsubscribe pay --from events", "queue delete pay --yes")
	b.awaitBackup()
	said := b.restore("--topics pay", cli.ExitOK, "restored topic pay.dead", "restored the schedules of pay")
	if strings.Contains(said, "is paused") {
		t.Error(said)
	}
	check("pay")
}

// `balsa queue delete` deletes the groups first, and a round may end just then.
func TestRestoreQueueWhoseGroupWentFirst(t *testing.T) {
	b := newBackedUp(t)
	b.do("queue create jobs --no-dead-letters", "queue send jobs one")
	b.awaitBackup()
	b.do("group delete jobs --yes")
	const period = 3 * time.Second
	<-time.After(time.Until(time.Now().Truncate(period).Add(period + period/3)))
	b.do("topic delete jobs --yes")
	b.awaitBackup()
	b.restore("--topics jobs", cli.ExitOK, "groups of jobs with their rules: jobs")
}

func TestRestoreRefusesWhatRetentionWouldDelete(t *testing.T) {
	b := newBackedUp(t, broker.Settings(func(c *config.Config) { c.RetentionCheck = time.Hour }))
	b.do("topic create old -c retention.ms=1d", "queue create jobs",
		"topic create large -p 1 -c retention.bytes=1 -c segment.bytes=1048576")
	b.Produce(&kgo.Record{Topic: "old"}, &kgo.Record{Topic: "old"}, &kgo.Record{Topic: "old", Timestamp: time.Now()})
	b.Must(strings.Repeat(strings.Repeat("x", 500_000)+"\n", 3), "produce", "large", "--compression", "none")
	b.awaitBackup()
	const old = "2 records of old (retention of 1 day)"
	b.restore("--topics old --rename one", cli.ExitFailed, old, "--keep-expired old ")
	b.restore("--topics large --rename one", cli.ExitFailed, "records of large (retention.bytes of")
	b.restore("--topics old --rename one --drop-expired", cli.ExitOK, "offsets of consumer groups")
	b.restore("--topics old --rename two --topic-config retention.ms=-1", cli.ExitOK)
	for _, id := range []string{"1", "2", "3"} { // only one of them has the replica
		node := "restore --peers 1@a:1,2@b:1,3@c:1 --node-id " + id + " --data-dir " + t.TempDir()
		b.offline(node+" --topics old,jobs", cli.ExitFailed, old)
		b.offline(node+" --topics old,large --keep-expired old", cli.ExitFailed, "--keep-expired old,large ")
		b.offline(node+" --topics old,large,jobs --keep-expired large --drop-expired", cli.ExitOK,
			"leaves out the dead-letter queue jobs.dead", "topic reassign NAME --replicas 3")
	}
}

func TestRestoreKeepsTieredRecordsInTheArchive(t *testing.T) {
	b := newBackedUp(t, broker.Settings(func(c *config.Config) {
		c.ArchiveAfter, c.BackupRetention = time.Millisecond, time.Minute
	}))
	b.do("topic create t -c segment.bytes=1MiB")
	for range 4 {
		b.Produce(&kgo.Record{Topic: "t", Value: clitest.Noise(600 << 10), Timestamp: time.Now()})
	}
	restore := func(archive string, flags string, code cli.ExitCode, want ...string) string {
		t.Helper()
		return b.offline(fmt.Sprintf("restore --topics t --data-dir %s --archive %s %s", t.TempDir(), archive, flags),
			code, want...)
	}
	for b.awaitBackup(); !strings.Contains(b.offline("restore --topics t --data-dir "+t.TempDir(), cli.ExitOK),
		"went to the disk"); {
		b.awaitBackup() // until a snapshot refers to the segments
	}
	b = b.copyArchive()
	second, id := t.TempDir(), regexp.MustCompile(`of cluster \S+`)
	said := restore(second, "", cli.ExitOK, "the old cluster tiered topic t by its setting")
	if len(objects(t, second, ".segment", "")) == 0 {
		t.Error("the new archive has no segments")
	}
	restore(second, "--archive-after 1d", cli.ExitOK, id.FindString(said))

	first := slices.MaxFunc(objects(t, second, ".segment", ""), func(a, b string) int { return strings.Compare(b, a) })
	flipByte(t, filepath.Join(b.archive, strings.TrimPrefix(first, second)))
	restore(t.TempDir(), "", cli.ExitFailed, "t-0 cannot be restored before offset")
	restore(t.TempDir(), "--partial", cli.ExitOK, "lost: t-0 cannot be restored before offset")
}

func TestRestoreNamesTieredRecordsThatNoSnapshotHas(t *testing.T) {
	b := newBackedUp(t, broker.Settings(func(c *config.Config) { c.ArchiveAfter = time.Hour }))
	b.do("topic create t")
	for range 8 {
		b.Produce(&kgo.Record{Topic: "t", Value: clitest.Noise(600 << 10), Timestamp: time.Now()})
	}
	b.awaitBackup()
	b.offline("restore --data-dir "+t.TempDir(), cli.ExitOK,
		"has no archive", "tiered records of topic t went to the disk")
	b.offline("restore --archive "+t.TempDir()+" --data-dir "+t.TempDir(), cli.ExitOK, "The servers archive them again")
}

// flipByte damages the first chunk of a segment.
func flipByte(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err == nil {
		content[1000] ^= 1
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
