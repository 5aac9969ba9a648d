package backupcmd_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// mixed returns the node with an archive that has one folder of an earlier copy, and the rest of a
// later one. File tools make such a copy of a live archive.
func mixed(earlier, later *backedUp, folder string) *backedUp {
	later.Helper()
	c := later.without(folder)
	err := os.CopyFS(filepath.Join(c.archive, folder), os.DirFS(filepath.Join(earlier.archive, folder)))
	if err != nil && !os.IsNotExist(err) {
		later.Fatal(err)
	}
	return c
}

var wholeAt = regexp.MustCompile(`whole with (--at \S+)`)

func TestACopyOfALiveArchiveNamesATimeThatRestores(t *testing.T) {
	b := newBackedUp(t)
	b.do("topic create orders", "queue create jobs", "queue send jobs early")
	b.Must("early\n", "produce", "orders")
	b.awaitBackup()
	b.awaitBackup()
	earlier := b.copyArchive()
	b.fillTiered()
	b.do("queue send jobs late", "backup snapshot")
	b.Must("late\n", "produce", "orders")
	b.awaitBackup()
	b.awaitBackup()
	later := b.copyArchive()
	for _, folder := range []string{"backup", "segments", "leases"} {
		t.Run(folder+" first", func(t *testing.T) {
			c, dir, at := mixed(earlier, later, folder), filepath.Join(t.TempDir(), "1"), ""
			c.Kafka = &clitest.Kafka{T: t}
			if folder != "leases" { // a reader takes the rounds that no lease names yet
				verified := wholeAt.FindStringSubmatch(c.offline("backup verify", cli.ExitFailed, "whole with --at"))
				at = verified[1]
				c.offline("backup verify -o json", cli.ExitFailed, `"last_whole": "`+strings.Fields(at)[1])
				c.offline("restore --data-dir "+dir, cli.ExitFailed, "It is last whole with "+at)
			}
			c.offline("backup verify "+at, cli.ExitOK, "a restore needs about")
			c.offline("restore --data-dir "+dir+" "+at, cli.ExitOK)
			restored := &backedUp{Kafka: clitest.NewBalsa(t, broker.Dir(filepath.Dir(dir)))}
			for _, command := range []string{"consume orders --max 1", "queue receive jobs --max 1 --wait 1m"} {
				if got := restored.do(command); !strings.Contains(got, "early") {
					t.Errorf("%s: %q", command, got)
				}
			}
		})
	}
}
