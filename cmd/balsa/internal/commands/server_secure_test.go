package commands

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
	"balsa/raft"
	"balsa/server"
	"balsa/server/auth/clusterca"
	"balsa/server/config"
	"balsa/server/metadata"
)

// beginCluster makes what the first start of a secure node leaves in its data directory.
func beginCluster(t *testing.T) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.Secure, cfg.DataDir = true, t.TempDir()
	authority, err := clusterca.New(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := clusterca.In(cfg.DataDir).Save(authority); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(server.AdminPasswordFile(cfg.DataDir), []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestFirstUserGetsAProfile(t *testing.T) {
	dir := clitest.WithProfiles(t)
	logger := slog.New(slog.DiscardHandler)
	for _, test := range []struct {
		name, brokers, profile string
	}{
		{"first cluster", "localhost:9092", "default"},
		{"the same address: the cluster was made anew", "127.0.0.1:9092", "127.0.0.1-9092"},
		{"and once more", "127.0.0.1:9092", "127.0.0.1-9092-2"},
		{"another cluster", "10.0.0.1:9092", "10.0.0.1-9092"},
	} {
		cfg := beginCluster(t)
		fresh := begun(cfg, io.Discard, logger)
		if fresh == nil {
			t.Fatal("the cluster is not new")
		}
		fresh.introduce([]string{test.brokers})
		p, err := connect.ReadProfile(filepath.Join(dir, test.profile+".yaml"))
		if err != nil || p.User != "admin" || p.Password != "s3cret" || !strings.Contains(p.CA, "BEGIN CERTIFICATE") || p.Brokers[0] != test.brokers {
			t.Errorf("%s: %+v, %v", test.name, p, err)
		}
		if found, err := connect.FindProfile("", []string{test.brokers}); err != nil || found.Password != "s3cret" {
			t.Errorf("%s: commands find %+v, %v", test.name, found, err)
		}
		if begun(cfg, io.Discard, logger) != nil {
			t.Errorf("%s: the next start greets again", test.name)
		}
	}
	t.Setenv("BALSA_PROFILE", filepath.Join(dir, "elsewhere", "admin.yaml"))
	begun(beginCluster(t), io.Discard, logger).introduce([]string{"localhost:9092"})
	if _, err := os.Stat(os.Getenv("BALSA_PROFILE")); err != nil {
		t.Error(err)
	}
}

func TestServerReplacesNobodysProfile(t *testing.T) {
	const other = "brokers: [localhost:9092]\nuser: admin\npassword: only-copy\nca: another\n"
	for _, c := range []struct{ variable, file, text string }{
		{"work", "work.yaml", other},
		{"", "default.yaml", other},
		{"DIR/settings", "settings", "data-dir: /var/lib/balsa\n"},
	} {
		dir := clitest.WithProfiles(t)
		t.Setenv("BALSA_PROFILE", strings.Replace(c.variable, "DIR", dir, 1))
		file := filepath.Join(dir, c.file)
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(file, []byte(c.text), 0o600)); err != nil {
			t.Fatal(err)
		}
		begun(beginCluster(t), io.Discard, slog.New(slog.DiscardHandler)).introduce([]string{"localhost:9092"})
		if text, _ := os.ReadFile(file); string(text) != c.text {
			t.Errorf("%+v: the file has become %s", c, text)
		}
		saved, _ := connect.ListProfiles()
		if !slices.ContainsFunc(saved, func(p *connect.Profile) bool { return p.Password == "s3cret" }) {
			t.Errorf("%+v: no profile has the new password", c)
		}
	}
}

// Without a place for the profile the password stays where it was, and the log says where.
func TestFirstUserWithoutHome(t *testing.T) {
	t.Setenv("XDG_CONFIG_HOME", "")
	t.Setenv("HOME", filepath.Join(clitest.WriteFile(t, "file", ""), "home"))
	cfg := beginCluster(t)
	var said bytes.Buffer
	begun(cfg, io.Discard, slog.New(slog.NewTextHandler(&said, nil))).introduce([]string{"localhost:9092"})
	if _, err := os.Stat(server.AdminPasswordFile(cfg.DataDir)); err != nil || !strings.Contains(said.String(), "admin-password") || strings.Contains(said.String(), "s3cret") {
		t.Errorf("%v, %s", err, said.String())
	}
}

func TestInvite(t *testing.T) {
	cfg := beginCluster(t)
	stdout, stderr, code := clitest.Balsa(t, "", "cluster", "invite", "--data-dir", cfg.DataDir, "--valid", "2h")
	token, err := clusterca.ParseToken(stdout)
	if code != cli.ExitOK || err != nil ||
		time.Until(token.Ends()) > 2*time.Hour || time.Until(token.Ends()) < time.Hour {
		t.Errorf("exit code %d, %v: %s%s", code, err, stdout, stderr)
	}
	for _, test := range []struct{ flags, want string }{
		{"--data-dir " + t.TempDir(), "is not the data directory of a secure cluster"},
		{"--data-dir " + cfg.DataDir + " --valid 0s", "want a time"},
	} {
		clitest.Try(t, "", strings.Fields("cluster invite "+test.flags)...).Fails(test.want)
	}
	// A log is no place for a token.
	cfg.PeerListen = "127.0.0.1:1"
	var said bytes.Buffer
	begun(cfg, &said, slog.New(slog.NewTextHandler(&said, nil))).invite()
	if !strings.Contains(said.String(), "balsa cluster invite --data-dir") || strings.Contains(said.String(), "balsa-join-") {
		t.Errorf("the log says %s", said.String())
	}
}

func TestServerWithoutToken(t *testing.T) {
	for _, test := range []struct{ token, want string }{
		{"", "this node has no join token"},
		{"balsa-join-x", "was all of it copied?"},
	} {
		t.Setenv(joinVariable, test.token)
		args := strings.Fields("server --secure --node-id 2 --join 127.0.0.1:1 --listen 127.0.0.1:0")
		clitest.Try(t, "", append(args, "--data-dir", t.TempDir())...).Fails(test.want, "balsa cluster invite")
	}
}

// A cluster that changes to TLS has a listener for clients that do not, and that often comes first.
func TestFirstUserConnectsWithTLS(t *testing.T) {
	cfg := config.Default()
	var err error
	cfg.Listeners, err = config.ParseListeners("PLAINTEXT://a:1 SASL_PLAINTEXT://a:2 SASL_SSL://a:3")
	if err != nil {
		t.Fatal(err)
	}
	if l := loginListener(&cfg); l.Name != config.SASLSSL {
		t.Errorf("connects to %s", l)
	}
	image := metadata.NewImage()
	image.Brokers = map[raft.NodeID]metadata.Broker{
		1: {
			Endpoints: []metadata.Endpoint{
				{Name: "PLAINTEXT", Host: "a", Port: 1}, {Name: "SASL_SSL", Host: "a", Port: 3},
			},
		},
		2: {
			Endpoints: []metadata.Endpoint{
				{Name: "PLAINTEXT", Host: "b", Port: 1}, {Name: "SASL_SSL", Host: "b", Port: 3},
			},
		},
		3: {Host: "c", Port: 1}, // not restarted yet
	}
	if got := otherAddresses(image, config.SASLSSL, false, "a:3"); !slices.Equal(got, []string{"b:3"}) {
		t.Errorf("other addresses are %v", got)
	}
}
