package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/auth/clusterca"
)

func newAuthority(t *testing.T) string {
	t.Helper()
	ca, err := clusterca.New(time.Now())
	succeed(t, err)
	text, err := ca.Marshal()
	succeed(t, err)
	return string(text)
}

// Nodes with the same CA and password need no token, in whatever order they start.
func TestGivenSecrets(t *testing.T) {
	withProfiles(t)
	t.Setenv("BALSA_CLUSTER_CA_FILE", writeFile(t, "authority.pem", newAuthority(t)))
	t.Setenv("BALSA_ADMIN_PASSWORD", "first\n")
	n := (&backedUp{kafka: &kafka{T: t}}).newNodes()
	n.archive = ""
	as := func(password string) string {
		return " --as admin --ca-file " + clusterca.In(n.dataDir(5)).CAFile() +
			" --password-file " + writeFile(t, "password", password)
	}
	n.start(5, "--secure")
	stop, stopLast := n.start(4, "--secure"), n.start(6, "--secure")
	n.eventually("topic list" + as("first"))
	n.eventually("user create alice --save") // with the profile that the nodes have written

	stopLast()
	if err := os.RemoveAll(n.dataDir(6)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("BALSA_CLUSTER_CA", newAuthority(t))
	n.refused(6, "--secure", "has another CA than BALSA_CLUSTER_CA")
	if _, err := os.Stat(n.dataDir(6)); err == nil {
		t.Error("the refused node has stored something")
	}

	// A node with data keeps its CA, and takes the new password.
	t.Setenv("BALSA_ADMIN_PASSWORD", "second")
	stop()
	n.start(4, "--secure")
	n.eventually("topic list" + as("second"))
	if _, _, code := n.balsa("", strings.Fields("topic list"+as("first"))...); code == cli.ExitOK {
		t.Error("the old password holds")
	}
	n.eventually("user list")
	n.must("", "topic", "list", "--as", "alice")
}

// Otherwise a later start without the variable would set that password.
func TestFailedStartLeavesNoPassword(t *testing.T) {
	dir := t.TempDir()
	lock, err := vfs.OS{}.Lock(filepath.Join(dir, "lock"))
	succeed(t, err)
	defer lock.Close()
	t.Setenv(authorityVariable, newAuthority(t))
	t.Setenv(passwordVariable, "mistake")
	try(t, "", "server", "--secure", "--listen", "127.0.0.1:0", "--data-dir", dir).fails("locked")
	if file := server.NewAdminPasswordFile(dir); cli.FileExists(file) {
		t.Errorf("%s is left", file)
	}
}

func TestBadSecrets(t *testing.T) {
	for _, test := range []struct{ variable, value, flags, want string }{
		{passwordVariable, "secret", "", "without secure the node asks nobody"},
		{authorityVariable, newAuthority(t), "", "without secure the node asks nobody"},
		{authorityVariable, "text", "--secure", "its ECDSA key"},
		{passwordVariable + "_FILE", writeFile(t, "empty", "\n"), "--secure", "is empty"},
	} {
		t.Setenv(test.variable, test.value)
		args := strings.Fields("server --listen 127.0.0.1:0 " + test.flags)
		try(t, "", append(args, "--data-dir", t.TempDir())...).fails(test.want)
		t.Setenv(test.variable, "")
	}
}
