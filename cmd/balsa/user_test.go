package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/connect"
)

// newSecureKafka returns a cluster with users and ACLs, and a profile of its admin.
func newSecureKafka(t *testing.T) *kafka {
	t.Helper()
	withProfiles(t)
	k := newKafka(t, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser(connect.SCRAM512, "admin", "s3cret"), kfake.SeedTopics(1, "orders", "letters"))
	t.Setenv("BALSA_PASSWORD", "s3cret")
	k.must("", "profile", "save", "--as", "admin")
	t.Setenv("BALSA_PASSWORD", "")
	return k
}

func TestUsers(t *testing.T) {
	s := &transcript{kafka: newSecureKafka(t)}
	s.run("", "user", "create", "alice")
	s.run("", "user", "create", "bob", "carol", "-o", "json")
	s.run("", "user", "create", "alice")
	s.run("pa ss\n", "user", "create", "dave", "--new-password-file", "-", "--save")
	s.run("", "user", "create", "erin", "--save")
	s.run("", "topic", "list", "--as", "erin")
	s.run("", "acl", "add", "--user", "alice", "--user", "bob", "--allow", "read", "--topic", "orders")
	s.run("", "user", "list")
	s.run("", "user", "list", "-o", "json")
	s.run("", "user", "password", "alice")
	s.run("", "user", "password", "eve")
	s.run("", "user", "delete", "alice", "eve", "carol")
	s.run("", "user", "delete", "admin")
	s.run("", "user", "create", "User:alice")
	golden(t, "user", s.text.String())
}

// A user who changes the own password is not locked out, because the profile gets the new password.
func TestOwnPasswordStaysInProfile(t *testing.T) {
	k := newSecureKafka(t)
	out := k.must("", "user", "password", "admin")
	_, password, _ := strings.Cut(strings.TrimSpace(out), "only now): ")
	p, err := connect.FindProfile("", k.cluster.ListenAddrs())
	if err != nil || len(password) < 20 || p.Password != password {
		t.Errorf("profile has %q, %v, after %q", p.Password, err, out)
	}
	k.must("", "user", "list")
}

func TestACLs(t *testing.T) {
	s := &transcript{kafka: newSecureKafka(t)}
	s.run("", "acl", "list")
	s.run("", "acl", "add", "--user", "alice", "--allow", "read,write", "--topic", "orders*")
	s.run("", "acl", "add", "--user", "shop", "--producer", "--topic", "orders", "--transactional-id", "shop-*")
	s.run("", "acl", "add", "--user", "billing", "--consumer", "--topic", "orders", "--group", "billing", "--host", "10.0.0.1", "-o", "json")
	s.run("", "acl", "add", "--user", "mailer", "--worker", "--topic", "mail")
	s.run("", "acl", "add", "--user", "*", "--deny", "delete", "--topic", "*")
	s.run("", "acl", "add", "--user", "User:ops", "--allow", "all", "--cluster")
	s.run("", "acl", "list")
	s.run("", "acl", "list", "--user", "alice")
	s.run("", "acl", "list", "--topic", "orders-eu")
	s.run("", "acl", "explain", "--user", "alice", "--topic", "orders-eu")
	s.run("", "acl", "explain", "--user", "alice", "--topic", "letters", "--operation", "read", "-o", "json")
	s.run("", "acl", "explain", "--user", "billing", "--group", "billing", "--operation", "read", "--host", "10.0.0.2")
	s.run("", "acl", "explain", "--user", "ops", "--cluster", "--operation", "create")
	s.run("", "acl", "remove", "--user", "alice", "--topic", "orders")
	s.run("", "acl", "remove", "--user", "alice", "--allow", "write")
	s.run("", "acl", "remove", "--topic", "orders*")
	s.run("", "acl", "remove", "--all")
	golden(t, "acl", s.text.String())
}

func TestCompleteUsersAndProfiles(t *testing.T) {
	newSecureKafka(t).must("", "user", "create", "alice")
	for _, test := range []struct{ typed, want string }{
		{"user delete a", "admin alice"},
		{"topic list --as al", "alice"},
		{"acl add --user=al", "--user=alice"},
		{"acl add --topic or", "orders"},
		{"topic list --profile d", "default"},
		{"profile remove ", "default"},
	} {
		stdout, _, _ := balsa(t, "", append([]string{"complete", "--"}, strings.Split(test.typed, " ")...)...)
		if got := strings.Join(strings.Fields(stdout), " "); got != test.want {
			t.Errorf("%q: got %q, want %q", test.typed, got, test.want)
		}
	}
}
