package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
)

func TestProfileHoldsWhatCommandsNeed(t *testing.T) {
	dir := withProfiles(t)
	pair, ca := signedBy(t, nil)
	k := newKafka(t, kfake.TLS(serverTLS(pair)), kfake.EnableSASL(), kfake.Superuser(connect.SCRAM256, "admin", "s3cret"), kfake.Superuser(connect.SCRAM512, "alice", "other"))
	t.Setenv("BALSA_PASSWORD", "s3cret")
	if out := k.must("", "profile", "save", "--as", "admin", "--ca-file", ca); !strings.Contains(out, "saved profile default: 127.0.0.1:") || !strings.Contains(out, "with TLS as admin") {
		t.Error(out)
	}
	t.Setenv("BALSA_PASSWORD", "other")
	if out := k.must("", "profile", "save", "--as", "alice"); !strings.Contains(out, "as admin, alice") {
		t.Error(out)
	}
	t.Setenv("BALSA_PASSWORD", "")
	t.Setenv("BALSA_TLS", "") // as compose files pass unset variables

	k.must("", "topic", "list")
	k.must("", "topic", "list", "--as", "alice")
	k.must("", "topic", "list", "--profile", filepath.Join(dir, "default.yaml"))
	try(t, "", "topic", "list").exits(cli.ExitOK) // without --brokers
	k.try("", "topic", "list", "--profile", "none").exits(cli.ExitUnreachable, "speaks TLS")
	if !hasTerminal() {
		k.try("", "topic", "list", "--as", "bob").exits(cli.ExitUsage, "there is no password for user bob")
	}
	k.try("", "topic", "list", "--profile", "wrk").exits(cli.ExitUsage, "there is no profile wrk")

	out, _, _ := balsa(t, "", "profile", "list", "-o", "json")
	if strings.Contains(out, "s3cret") || !strings.Contains(out, `"admin"`) {
		t.Error(out)
	}
	_, _, _ = balsa(t, "", "profile", "remove", "default")
	if _, err := os.Stat(filepath.Join(dir, "default.yaml")); !os.IsNotExist(err) {
		t.Error(err)
	}
}

// A profile is used for its own cluster only, so plaintext clusters need no flag beside it.
func TestProfileIsForItsClusterOnly(t *testing.T) {
	dir := withProfiles(t)
	p := &connect.Profile{
		Path: filepath.Join(dir, "default.yaml"), Brokers: []string{"kafka.example:9092"},
		TLS: true, User: "admin", Password: "x",
	}
	if err := p.Write(); err != nil {
		t.Fatal(err)
	}
	newKafka(t).must("", "topic", "list")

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
	dir := withProfiles(t)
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
		_, stderr, code := balsa(t, "", "topic", "list")
		if code != cli.ExitUsage || !strings.Contains(stderr, test.want) || strings.Contains(stderr, "s3cret") {
			t.Errorf("%q: exit code %d, %s", test.text, code, stderr)
		}
	}
}
