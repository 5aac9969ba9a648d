package commands

import (
	"path/filepath"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/log/vfs"
	"balsa/server"
)

// Otherwise a later start without the variable would set that password.
func TestFailedStartLeavesNoPassword(t *testing.T) {
	dir := t.TempDir()
	lock, err := vfs.OS{}.Lock(filepath.Join(dir, "lock"))
	clitest.Succeed(t, err)
	defer lock.Close()
	t.Setenv(authorityVariable, clitest.NewAuthority(t))
	t.Setenv(passwordVariable, "mistake")
	clitest.Try(t, "", "server", "--secure", "--listen", "127.0.0.1:0", "--data-dir", dir).Fails("locked")
	if file := server.NewAdminPasswordFile(dir); cli.FileExists(file) {
		t.Errorf("%s is left", file)
	}
}

func TestBadSecrets(t *testing.T) {
	for _, test := range []struct{ variable, value, flags, want string }{
		{passwordVariable, "secret", "", "without secure the node asks nobody"},
		{authorityVariable, clitest.NewAuthority(t), "", "without secure the node asks nobody"},
		{authorityVariable, "text", "--secure", "its ECDSA key"},
		{passwordVariable + "_FILE", clitest.WriteFile(t, "empty", "\n"), "--secure", "is empty"},
	} {
		t.Setenv(test.variable, test.value)
		args := strings.Fields("server --listen 127.0.0.1:0 " + test.flags)
		clitest.Try(t, "", append(args, "--data-dir", t.TempDir())...).Fails(test.want)
		t.Setenv(test.variable, "")
	}
}
