package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/commands"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/recordcmd"
	"balsa/internal/human"
	"balsa/protocol"
	"balsa/protocol/client/operator"
	"balsa/server/archive/health"
	"balsa/server/config"
)

// A failing store is a warning for scripts that wait for a healthy cluster, and a fault for the
// doctor.
func TestArchiveInStatusAndDoctor(t *testing.T) {
	t.Parallel()
	p := newPatient(t)
	s := clitest.Transcript{Kafka: p.Kafka}
	failing := false
	p.health = func(node int32, h *protocol.Health, disk *kmsg.DescribeLogDirsResponseDir) {
		h.Archive = &protocol.ArchiveHealth{
			Location: "s3://b/p", Segments: 2, Bytes: 1 << 30, Backup: true, BackupRetention: human.Day, BackupLag: 4 * time.Second,
		}
		h.Archive.BackupPoint = time.Unix(1_800_000_000, 0).UTC()
		if failing {
			h.Archive.BackupLag = time.Minute
		}
		if failing && node > 0 {
			h.Archive.Failures = []protocol.ArchiveFailure{{Activity: "upload", Subject: "t-0", Cause: "403 \x1b[2J", Since: h.Now.Add(-time.Minute)}}
			h.Archive.PendingBytes = 1 << 20
		}
		if node == 2 {
			h.DiskFullIn = human.Day
		}
	}
	for _, failing = range []bool{false, true} {
		s.Run("", "cluster", "status")
		s.Run("", "doctor", "--timeout", "1m")
	}
	s.Run("", "cluster", "status", "--output", "json")
	clitest.Golden(t, "archive", s.Text.String())
}

func TestArchiveAfterMistakes(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t, broker.Topic("old", 1))
	for args, want := range map[string]string{
		"create t --archive-after 1h":                         "needs nodes with the setting archive",
		"alter old --archive-after 1h":                        "needs nodes with the setting archive",
		"create t --archive-after 0":                          "must be at least 1ms",
		"create t --archive-after 1M":                         "minutes or months",
		"create t --archive-after 1h -c local.retention.ms=5": "both set local.retention.ms",
	} {
		k.Try("", strings.Fields("topic "+args)...).Fails(want)
	}
}

// lostArchive returns a node whose topic t has its first records only in an archive that lost them.
func lostArchive(t *testing.T) *clitest.Kafka {
	t.Helper()
	archive := t.TempDir()
	k := clitest.NewBalsa(t, broker.Settings(func(c *config.Config) { c.ArchiveLocation = archive }))
	k.Must("", "topic", "create", "t", "-p", "2", "-c", "segment.bytes=1MiB", "-c", "retention.ms=-1")
	k.Must("", "topic", "alter", "t", "--archive-after", "1ms")
	for range 4 {
		k.Produce(&kgo.Record{Topic: "t", Value: clitest.Noise(600 << 10)})
	}
	archived := regexp.MustCompile(`"local_start_offset": [1-9]`)
	for poll := time.Tick(50 * time.Millisecond); !archived.MatchString(k.Must("", "topic", "describe", "t", "-o",
		"json")); {
		<-poll
	}
	if err := os.Rename(filepath.Join(archive, "segments"), filepath.Join(archive, "gone")); err != nil {
		t.Fatal(err)
	}
	return k
}

// endOn ends a command at its first output.
type endOn struct {
	clitest.LockedBuffer
	end func()
}

func (e *endOn) Write(p []byte) (int, error) {
	defer e.end()
	return e.LockedBuffer.Write(p)
}

const stalled = "partition t/0 are in the archive, which fails or is slow"

func TestReadersOfALostArchive(t *testing.T) {
	t.Parallel()
	k := lostArchive(t)
	for args, want := range map[string]string{
		"topic describe t": "LOCAL FROM",
		"group reset-offsets g --topic t --to-time 2001-01-01 --timeout 2s": stalled,
		"consume t --from 2001-01-01 --exit --timeout 2s":                   stalled,
	} {
		if stdout, stderr, _ := k.Balsa("", strings.Fields(args)...); !strings.Contains(stdout+stderr, want) {
			t.Errorf("%s: %s%s", args, stdout, stderr)
		}
	}
	k.Must("", "consume", "t", "--from", "2001-01-01", "--exit", "--partition", "1") // it needs no archive
	if status := k.Must(
		"", "cluster", "status",
	); !strings.Contains(
		status,
		"warning: reading from the archive has failed on node 1",
	) {
		t.Errorf("status: %s", status)
	}
	t.Run("waiting readers", func(t *testing.T) { testWaitingReaders(t, k) })
	if _, stderr, _ := k.Balsa(
		"", "topic", "delete", "t",
	); !strings.Contains(
		stderr, "with 4 records (on the disks and in the archive)",
	) {
		t.Errorf("delete: %s", stderr)
	}
}

func testWaitingReaders(t *testing.T, k *clitest.Kafka) {
	for _, args := range []string{"consume t", "consume t --group g", "consume t --group timed --from 2001-01-01", "topic export t --quiet"} {
		t.Run(args, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			errs := &endOn{end: cancel}
			std := &cli.Streams{In: strings.NewReader(""), Out: io.Discard, Err: errs}
			commands.Run(ctx, strings.Fields(args+" --brokers "+k.Brokers), std)
			if !strings.Contains(errs.String(), stalled) {
				t.Error(errs.String())
			}
		})
	}
	t.Run("with a timeout", func(t *testing.T) {
		t.Parallel()
		c := recordcmd.ConsumeCmd{
			Connection: connect.Connection{Brokers: []string{k.Brokers}, Timeout: time.Minute}, Topics: []string{"t"},
			IdleTimeout: time.Millisecond, Stalled: func(error) {},
		}
		err := c.Read(t.Context(), io.Discard, recordcmd.PrintJSON, recordcmd.Position{}, false)
		if err == nil || !strings.Contains(err.Error(), stalled) {
			t.Error(err)
		}
	})
}

// Every activity of a node has words and a remedy of its own.
func TestEveryActivityIsDescribed(t *testing.T) {
	for _, activity := range health.Activities() {
		report := protocol.ArchiveHealth{Location: "a", Failures: []protocol.ArchiveFailure{{Activity: string(activity)}}}
		if p := operator.JudgeArchive([]*protocol.Health{{Archive: &report}}).Problems[0]; strings.Contains(p.Text, "activity") {
			t.Error(p.Text)
		}
	}
}
