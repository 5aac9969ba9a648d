package commands

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
)

// newSecureKafka returns a cluster with users and ACLs, and a profile of its admin.
func newSecureKafka(t *testing.T) *clitest.Kafka {
	t.Helper()
	clitest.WithProfiles(t)
	k := clitest.NewKafka(
		t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser(connect.SCRAM512, "admin", "s3cret"),
		kfake.SeedTopics(1, "orders", "letters"),
	)
	t.Setenv("BALSA_PASSWORD", "s3cret")
	k.Must("", "profile", "save", "--as", "admin")
	t.Setenv("BALSA_PASSWORD", "")
	return k
}

func TestUsers(t *testing.T) {
	s := &clitest.Transcript{Kafka: newSecureKafka(t)}
	s.Run("", "user", "create", "alice")
	s.Run("", "user", "create", "bob", "carol", "-o", "json")
	s.Run("", "user", "create", "alice")
	s.Run("pa ss\n", "user", "create", "dave", "--new-password-file", "-", "--save")
	s.Run("", "user", "create", "erin", "--save")
	s.Run("", "topic", "list", "--as", "erin")
	s.Run("", "acl", "add", "--user", "alice", "--user", "bob", "--allow", "read", "--topic", "orders")
	s.Run("", "user", "list")
	s.Run("", "user", "list", "-o", "json")
	s.Run("", "user", "password", "alice")
	s.Run("", "user", "password", "eve")
	s.Run("", "user", "delete", "alice", "eve", "carol")
	s.Run("", "user", "delete", "admin")
	s.Run("", "user", "create", "User:alice")
	clitest.Golden(t, "user", s.Text.String())
}

// A user who changes the own password is not locked out, because the profile gets the new password.
func TestOwnPasswordStaysInProfile(t *testing.T) {
	k := newSecureKafka(t)
	out := k.Must("", "user", "password", "admin")
	_, password, _ := strings.Cut(strings.TrimSpace(out), "only now): ")
	p, err := connect.FindProfile("", k.Cluster.ListenAddrs())
	if err != nil || len(password) < 20 || p.Password != password {
		t.Errorf("profile has %q, %v, after %q", p.Password, err, out)
	}
	k.Must("", "user", "list")
}

func TestACLs(t *testing.T) {
	s := &clitest.Transcript{Kafka: newSecureKafka(t)}
	s.Run("", "acl", "list")
	s.Run("", "acl", "add", "--user", "alice", "--allow", "read,write", "--topic", "orders*")
	s.Run("", "acl", "add", "--user", "shop", "--producer", "--topic", "orders", "--transactional-id", "shop-*")
	s.Run(
		"", "acl", "add", "--user", "billing", "--consumer", "--topic", "orders", "--group", "billing", "--host",
		"10.0.0.1", "-o", "json",
	)
	s.Run("", "acl", "add", "--user", "mailer", "--worker", "--topic", "mail")
	s.Run("", "acl", "add", "--user", "*", "--deny", "delete", "--topic", "*")
	s.Run("", "acl", "add", "--user", "User:ops", "--allow", "all", "--cluster")
	s.Run("", "acl", "list")
	s.Run("", "acl", "list", "--user", "alice")
	s.Run("", "acl", "list", "--topic", "orders-eu")
	s.Run("", "acl", "explain", "--user", "alice", "--topic", "orders-eu")
	s.Run("", "acl", "explain", "--user", "alice", "--topic", "letters", "--operation", "read", "-o", "json")
	s.Run("", "acl", "explain", "--user", "billing", "--group", "billing", "--operation", "read", "--host", "10.0.0.2")
	s.Run("", "acl", "explain", "--user", "ops", "--cluster", "--operation", "create")
	s.Run("", "acl", "remove", "--user", "alice", "--topic", "orders")
	s.Run("", "acl", "remove", "--user", "alice", "--allow", "write")
	s.Run("", "acl", "remove", "--topic", "orders*")
	s.Run("", "acl", "remove", "--all")
	clitest.Golden(t, "acl", s.Text.String())
}

func TestCompleteUsersAndProfiles(t *testing.T) {
	newSecureKafka(t).Must("", "user", "create", "alice")
	for _, test := range []struct{ typed, want string }{
		{"user delete a", "admin alice"},
		{"topic list --as al", "alice"},
		{"acl add --user=al", "--user=alice"},
		{"acl add --topic or", "orders"},
		{"topic list --profile d", "default"},
		{"profile remove ", "default"},
	} {
		stdout, _, _ := clitest.Balsa(t, "", append([]string{"complete", "--"}, strings.Split(test.typed, " ")...)...)
		if got := strings.Join(strings.Fields(stdout), " "); got != test.want {
			t.Errorf("%q: got %q, want %q", test.typed, got, test.want)
		}
	}
}
