package commands

import (
	"regexp"
	"testing"

	"balsa/broker"
	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestClusterFeatures(t *testing.T) {
	t.Parallel()
	address := broker.Start(t).Addresses()[0]
	for _, step := range []struct {
		raise, want string
		code        cli.ExitCode
	}{
		{"", `archive.version +0 +1\n`, cli.ExitOK},
		{"archive.version", "is not NAME=LEVEL", cli.ExitUsage},
		{"archive.version=2", "only supports versions 0-1", cli.ExitFailed},
		{"archive.version=1", "archive.version is at level 1", cli.ExitOK},
		{"archive.version=0", "may have archived segments", cli.ExitFailed},
		{"", `archive.version +1 +1\n`, cli.ExitOK},
	} {
		stdout, stderr, code := clitest.Balsa(t, "", "cluster", "features", "-b", address, "--raise="+step.raise)
		if code != step.code || !regexp.MustCompile(step.want).MatchString(stdout+stderr) {
			t.Errorf("exit code %d, want %+v:\n%s%s", code, step, stdout, stderr)
		}
	}
}
