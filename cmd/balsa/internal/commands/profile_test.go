package commands

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
	"balsa/server/auth/clusterca"
)

func TestProfileHoldsWhatCommandsNeed(t *testing.T) {
	dir := clitest.WithProfiles(t)
	pair, ca := clitest.SignedBy(t, nil)
	k := clitest.NewKafka(
		t, kfake.TLS(clitest.ServerTLS(pair)), kfake.EnableSASL(),
		kfake.Superuser(connect.SCRAM256, "admin", "s3cret"), kfake.Superuser(connect.SCRAM512, "alice", "other"),
	)
	t.Setenv("BALSA_PASSWORD", "s3cret")
	if out := k.Must(
		"", "profile", "save", "--as", "admin", "--ca-file", ca,
	); !strings.Contains(out, "saved profile default: 127.0.0.1:") ||
		!strings.Contains(out, "with TLS as admin") {
		t.Error(out)
	}
	t.Setenv("BALSA_PASSWORD", "other")
	if out := k.Must("", "profile", "save", "--as", "alice"); !strings.Contains(out, "as admin, alice") {
		t.Error(out)
	}
	t.Setenv("BALSA_PASSWORD", "")
	t.Setenv("BALSA_TLS", "") // as compose files pass unset variables

	k.Must("", "topic", "list")
	k.Must("", "topic", "list", "--as", "alice")
	k.Must("", "topic", "list", "--profile", filepath.Join(dir, "default.yaml"))
	clitest.Try(t, "", "topic", "list").Exits(cli.ExitOK) // without --brokers
	k.Try("", "topic", "list", "--profile", "none").Exits(cli.ExitUnreachable, "speaks TLS")
	if !clitest.HasTerminal() {
		k.Try("", "topic", "list", "--as", "bob").Exits(cli.ExitUsage, "there is no password for user bob")
	}
	k.Try("", "topic", "list", "--profile", "wrk").Exits(cli.ExitUsage, "there is no profile wrk")

	out, _, _ := clitest.Balsa(t, "", "profile", "list", "-o", "json")
	if strings.Contains(out, "s3cret") || !strings.Contains(out, `"admin"`) {
		t.Error(out)
	}
	_, _, _ = clitest.Balsa(t, "", "profile", "remove", "default")
	if _, err := os.Stat(filepath.Join(dir, "default.yaml")); !os.IsNotExist(err) {
		t.Error(err)
	}
}

// A profile is used for its own cluster only, so plaintext clusters need no flag beside it.
func TestProfileIsForItsClusterOnly(t *testing.T) {
	dir := clitest.WithProfiles(t)
	p := &connect.Profile{
		Path: filepath.Join(dir, "default.yaml"), Brokers: []string{"kafka.example:9092"},
		TLS: true, User: "admin", Password: "x",
	}
	if err := p.Write(); err != nil {
		t.Fatal(err)
	}
	clitest.NewKafka(t).Must("", "topic", "list")

	for _, test := range []struct {
		brokers string
		want    bool
	}{{"", true}, {"kafka.example", true}, {"other:9092,KAFKA.example:9092", true}, {"kafka.example:9093", false}, {"localhost", false}} {
		var brokers []string
		if test.brokers != "" {
			brokers = strings.Split(test.brokers, ",")
		}
		if found, err := connect.FindProfile("", brokers); err != nil || (found != nil) != test.want {
			t.Errorf("%q: %v, %v", test.brokers, found, err)
		}
	}
}

func TestProfileThatCannotBeUsed(t *testing.T) {
	dir := clitest.WithProfiles(t)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		text string
		mode os.FileMode
		want string
	}{
		{"user: a\npassword: s3cret\n", 0o640, "others can read the passwords in profile"},
		{"user: a\npasword: s3cret\n", 0o600, "pasword"},
		{"ca: nothing\n", 0o600, "there is no certificate in it"},
		{"brokers: [s3cret\n", 0o600, "default.yaml"},
	} {
		path := filepath.Join(dir, "default.yaml")
		_ = os.Remove(path)
		if err := os.WriteFile(path, []byte(test.text), test.mode); err != nil {
			t.Fatal(err)
		}
		_, stderr, code := clitest.Balsa(t, "", "topic", "list")
		if code != cli.ExitUsage || !strings.Contains(stderr, test.want) || strings.Contains(stderr, "s3cret") {
			t.Errorf("%q: exit code %d, %s", test.text, code, stderr)
		}
	}
}

func TestProfileRemoveRemovesOnlyProfiles(t *testing.T) {
	clitest.WithProfiles(t)
	profile := clitest.WriteFile(t, "work.yaml", "brokers: [a:1]\n")
	for name, text := range map[string]string{
		"balsa.yaml": "data-dir: /var/lib/balsa\n", "archive.key": "AGE-SECRET-KEY-1\n",
		"secret.yaml": "password: x\n", "notes.yaml": "# only a comment\n",
	} {
		file := clitest.WriteFile(t, name, text)
		clitest.Try(t, "", "profile", "remove", profile, file).Exits(cli.ExitUsage, "is not a profile")
		if !cli.FileExists(file) || !cli.FileExists(profile) {
			t.Fatalf("%s: a file is gone", name)
		}
	}
	beside := strings.TrimSuffix(profile, ".yaml") + "-ca.pem"
	if err := os.WriteFile(beside, []byte("somebody's key"), 0o600); err != nil {
		t.Fatal(err)
	}
	clitest.Try(t, "", "profile", "remove", profile).Exits(cli.ExitOK)
	if cli.FileExists(profile) || !cli.FileExists(beside) {
		t.Error("want the profile gone, and the file beside it kept")
	}
}

// Two clusters have had one address. Commands take the profile of the one that answers, and a save
// does not replace the other's password.
func TestProfilesOfTwoClustersAtOneAddress(t *testing.T) {
	dir := clitest.WithProfiles(t)
	pair, ca := clitest.SignedBy(t, nil)
	k := clitest.NewKafka(t, kfake.TLS(clitest.ServerTLS(pair)), kfake.EnableSASL(),
		kfake.Superuser(connect.SCRAM256, "admin", "s3cret"))
	t.Setenv("BALSA_PASSWORD", "s3cret")
	k.Must("", "profile", "save", "second", "--as", "admin", "--ca-file", ca)
	authority, err := clusterca.New(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	first := &connect.Profile{
		Path: filepath.Join(dir, "default.yaml"), Brokers: strings.Split(k.Brokers, ","),
		User: "admin", Password: "only-copy", CA: string(authority.Certificate()),
	}
	if err := first.Write(); err != nil {
		t.Fatal(err)
	}
	k.Try("", "profile", "save", "--as", "admin", "--ca-file", ca).Exits(cli.ExitFailed, "of another cluster")
	t.Setenv("BALSA_PASSWORD", "")
	k.Must("", "topic", "list")
	clitest.Try(t, "", "topic", "list").Exits(cli.ExitOK)
}
