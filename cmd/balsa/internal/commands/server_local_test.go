package commands

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/config"
)

func TestLocalConfigReadsTheContainersCommand(t *testing.T) {
	t.Setenv("BALSA_ADMIN_LISTEN", ":1")
	file := clitest.WriteFile(t, "balsa.yaml", "listen: localhost:3")
	for line, want := range map[string]string{
		"/usr/bin/balsa server --in-container":                          ":1 :9092",
		"/usr/bin/balsa server --admin-listen :2 --log-retention-ms -1": ":2 localhost:9092",
		"/sbin/docker-init -- /usr/bin/balsa server --config " + file:   ":1 localhost:3",
		"/usr/bin/balsa server --config /dev/null":                      ":1 localhost:9092",
		"/usr/bin/other server --admin-listen :2":                       ":1 :9092",
	} {
		cfg, err := localConfig(strings.Fields(line))
		if got := cfg.AdminListen + " " + cfg.Listen; err != nil || got != want {
			t.Errorf("%s: %q, want %q; %v", line, got, want, err)
		}
	}
}

func TestHintsInTheImage(t *testing.T) {
	t.Setenv("BALSA_IN_IMAGE", "true")
	clitest.Try(t, "", "sh", "-c", "start.sh").Exits(cli.ExitUsage, "has no shell")
	denied := &fs.PathError{Op: "open", Path: "/var/lib/balsa/lock", Err: fs.ErrPermission}
	hint, _ := cli.Explain(startError(config.Config{DataDir: "/var/lib/balsa"}, denied))
	if !strings.Contains(hint, fmt.Sprint("chown -R ", os.Getuid())) {
		t.Error(hint)
	}
}
