package backupcmd_test

import (
	"os"
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/server/auth/clusterca"
)

// Nodes with the same CA and password need no token, in whatever order they start.
func TestGivenSecrets(t *testing.T) {
	clitest.WithProfiles(t)
	t.Setenv("BALSA_CLUSTER_CA_FILE", clitest.WriteFile(t, "authority.pem", clitest.NewAuthority(t)))
	t.Setenv("BALSA_ADMIN_PASSWORD", "first\n")
	n := (&backedUp{Kafka: &clitest.Kafka{T: t}}).newNodes()
	n.archive = ""
	as := func(password string) string {
		return " --as admin --ca-file " + clusterca.In(n.dataDir(5)).CAFile() +
			" --password-file " + clitest.WriteFile(t, "password", password)
	}
	n.start(5, "--secure")
	stop, stopLast := n.start(4, "--secure"), n.start(6, "--secure")
	eventually(n.Kafka, "topic list"+as("first"))
	eventually(n.Kafka, "user create alice --save") // with the profile that the nodes have written

	stopLast()
	if err := os.RemoveAll(n.dataDir(6)); err != nil {
		t.Fatal(err)
	}
	t.Setenv("BALSA_CLUSTER_CA", clitest.NewAuthority(t))
	n.refused(6, "--secure", "has another CA than BALSA_CLUSTER_CA")
	if _, err := os.Stat(n.dataDir(6)); err == nil {
		t.Error("the refused node has stored something")
	}

	// A node with data keeps its CA, and takes the new password.
	t.Setenv("BALSA_ADMIN_PASSWORD", "second")
	stop()
	n.start(4, "--secure")
	eventually(n.Kafka, "topic list"+as("second"))
	if _, _, code := n.Balsa("", strings.Fields("topic list"+as("first"))...); code == cli.ExitOK {
		t.Error("the old password holds")
	}
	eventually(n.Kafka, "user list")
	n.Must("", "topic", "list", "--as", "alice")
}
