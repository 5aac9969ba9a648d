package backupcmd_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/archive/backup"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/server/platform/store"
)

func TestVerifyNamesTheSpaceThatARestoreChecks(t *testing.T) {
	const small, large = 2 << 20, 5 << 20
	b := stopped(t, func(c *config.Config) { c.Backup = true }, func(b *backedUp) {
		b.do("topic create orders")
		for range 6 {
			b.Produce(&kgo.Record{Topic: "orders", Value: clitest.Noise(512 << 10), Timestamp: time.Now()})
		}
		b.awaitBackup()
	})
	var said struct {
		Space struct {
			Node int64 `json:"node_bytes"`
		} `json:"restore_space"`
	}
	clitest.Decode(t, b.offline("backup verify -o json", cli.ExitOK), &said)
	if said.Space.Node <= small || said.Space.Node > large {
		t.Errorf("verify says %+v for 3 MiB of records", said)
	}
	source, err := store.Open(store.Config{Location: b.archive})
	if err != nil {
		t.Fatal(err)
	}
	restore := func(free int64, q backup.Request) error {
		on, settings := platform.OS(), config.Default()
		on.DiskUsage = func(string) (total, usable int64, err error) { return free, free, nil }
		settings.DataDir, q.Source, q.At = t.TempDir(), source, backup.Latest
		_, _, err := server.RestoreOn(t.Context(), on, settings, &q)
		return err
	}
	if err := restore(small, backup.Request{}); !errors.Is(err, vfs.ErrNoSpace) ||
		!strings.Contains(err.Error(), "2.0 MiB are free") {
		t.Errorf("on a small disk: %v", err)
	}
	for remedy, err := range map[string]error{
		"the named space": restore(said.Space.Node, backup.Request{}),
		"--topics":        restore(small, backup.Request{Topics: []string{"ticks"}}),
		"--ignore-space":  restore(small, backup.Request{IgnoreSpace: true}),
	} {
		if err != nil {
			t.Errorf("with %s: %v", remedy, err)
		}
	}
}
