package commands

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/log/vfs"
	"balsa/server/config"
	"balsa/test/harness"
)

// write writes a configuration file.
func write(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "balsa.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestConfigDefaults(t *testing.T) {
	got, err := loadConfig("", []string{"HOME=/root", "BALSA_BROKERS=x:1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if want := daemon.DefaultConfig(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestConfigPrecedence(t *testing.T) {
	file := write(t, "data-dir: from-file\nrack: from-file\nlog-level: debug\nnum-partitions: 7\nshutdown-grace: 3s\n")
	environ := []string{"BALSA_RACK=from-env", "BALSA_LOG_LEVEL=warn", "BALSA_AUTO_CREATE_TOPICS=false", "BALSA_MAX_REQUEST_BYTES=2000000"}
	got, err := loadConfig(file, environ, map[string]any{"log-level": "error"})
	if err != nil {
		t.Fatal(err)
	}
	want := daemon.DefaultConfig()
	want.DataDir, want.NumPartitions, want.ShutdownGrace = "from-file", 7, 3*time.Second
	want.Rack, want.AutoCreate, want.MaxRequestBytes = "from-env", false, 2_000_000
	want.LogLevel = "error"
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

func TestConfigPeers(t *testing.T) {
	want := []config.Peer{{ID: 1, Address: "a:1"}, {ID: 2, Address: "b:2"}}
	file := write(t, "peers:\n- 1@a:1\n- 2@b:2\nnode-id: 2\n")
	for name, load := range map[string]func() (config.Config, error){
		"file": func() (config.Config, error) { return loadConfig(file, nil, nil) },
		"environment": func() (config.Config, error) {
			return loadConfig("", []string{"BALSA_PEERS=1@a:1,2@b:2", "BALSA_NODE_ID=2"}, nil)
		},
		"flags": func() (config.Config, error) {
			return loadConfig("", nil, map[string]any{"peers": "1@a:1, 2@b:2", "node-id": "2"})
		},
	} {
		got, err := load()
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !reflect.DeepEqual(got.Peers, want) || got.PeerListen != "b:2" {
			t.Errorf("%s: peers %v, peer-listen %s", name, got.Peers, got.PeerListen)
		}
	}
}

func TestConfigMistakes(t *testing.T) {
	for _, test := range []struct {
		name, file string
		environ    []string
		flags      map[string]any
		want       []string
	}{
		{name: "unknown key", file: "data-dri: x", want: []string{"unknown key data-dri", "did you mean data-dir?"}},
		{name: "Kafka's name", file: "ssl.keystore.location: x", want: []string{"unknown key ssl.keystore.location", "did you mean tls-cert?"}},
		{name: "nested key", file: "log:\n  level: info", want: []string{"unknown key log"}},
		{name: "not YAML", file: "a: [", want: []string{"balsa.yaml"}},
		{name: "unknown variable", environ: []string{"BALSA_DATA_DIRS=x"}, want: []string{"BALSA_DATA_DIRS", "did you mean BALSA_DATA_DIR?"}},
		{name: "unlike anything", file: "node-id: 1\nxyzzy: 1", want: []string{"line 2", "xyzzy", "--print-config"}},
		{name: "set twice", file: "rack: a\nRack: b", want: []string{"line 1", "line 2", "rack"}},
		{name: "no text", file: "# \xe4 comment\nrack: \xe4", want: []string{"balsa.yaml, line 2", "UTF-8"}},
		{name: "UTF-16 without its mark", file: "r\x00a\x00c\x00k\x00", want: []string{"UTF-16", "UTF-8"}},
		{name: "too large", file: "# " + strings.Repeat("x", cli.MaxTextFile), want: []string{"larger than 1.0 MiB"}},
		{name: "no mapping", file: "- 1", want: []string{"line 1", "name: value"}},
		{name: "nothing in its place", file: "rack: {a: b}", want: []string{"rack", "line 1"}},
		{name: "typographic quotes", file: "num-partitions: “3”", want: []string{"num-partitions", "quotes", "line 1"}},
		{name: "too many", file: "num-partitions: 99999999999", want: []string{"num-partitions", "too large"}},
		{name: "not a number", flags: map[string]any{"num-partitions": "many"}, want: []string{"num-partitions"}},
		{name: "no unit", file: "shutdown-grace: 10", want: []string{"shutdown-grace", "10s"}},
		{name: "not a duration", environ: []string{"BALSA_SHUTDOWN_GRACE=soon"}, want: []string{"shutdown-grace", "soon"}},
		{name: "peers", flags: map[string]any{"peers": "localhost:1"}, want: []string{"id@host:port"}},
		{name: "invalid", flags: map[string]any{"log-level": "loud", "num-partitions": "0"}, want: []string{"log-level", "num-partitions"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			file := ""
			if test.file != "" {
				file = write(t, test.file)
			}
			_, err := loadConfig(file, test.environ, test.flags)
			var text strings.Builder
			if code := cli.Report(&text, err); code != cli.ExitUsage {
				t.Errorf("exit code %d", code)
			}
			for _, want := range test.want {
				if !strings.Contains(text.String(), want) {
					t.Errorf("%q does not mention %q", text.String(), want)
				}
			}
		})
	}
}

// Every setting is a flag, in the file and in the environment under one name, and --print-config
// prints a file that loads to the same.
func TestEverySettingIsEverywhere(t *testing.T) {
	stdout, stderr, code := clitest.Balsa(
		t, "", "server", "--print-config", "--peers", "1@a:1,2@b:2", "--log-retention-ms", "5", "--no-delete-topics",
	)
	if code != cli.ExitOK {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	printed, err := loadConfig(write(t, stdout), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	want, err := loadConfig("", nil, map[string]any{"peers": "1@a:1,2@b:2", "log-retention-ms": "5", "delete-topics": false})
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(printed, want) {
		t.Errorf("printed %+v\nwant %+v", printed, want)
	}
	for _, name := range daemon.SettingNames() {
		if name == "" || !strings.Contains(stdout, name+":") {
			t.Errorf("setting %q is not printed", name)
		}
		// An unknown flag is found before --help takes effect.
		_, stderr, _ := clitest.Balsa(t, "", "server", "--"+name+"=x", "--help")
		if strings.Contains(stderr, "unknown flag") {
			t.Errorf("setting %s is no flag: %s", name, stderr)
		}
	}
}

func TestServerRefusesBadSettings(t *testing.T) {
	for _, args := range [][]string{
		{"--listen", "nonsense"},
		{"--log-level", "loud"},
		{"--node-id", "-1"},
		{"--peers", "2@localhost:1"},
		{"--config", "/does/not/exist.yaml"},
	} {
		clitest.Try(t, "", append([]string{"server"}, args...)...).Exits(cli.ExitUsage, "hint: ")
	}
}

// The commands work against the broker of the same binary, from its first start to its graceful
// stop.
func TestServerServes(t *testing.T) {
	address, dir := harness.FreeAddress(t), t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	output, ended := clitest.Background(ctx, "server", "--listen", address, "--data-dir", dir)
	client := func(input string, args ...string) string {
		t.Helper()
		stdout, stderr, code := clitest.Balsa(t, input, append(args, "--brokers", address)...)
		if code != cli.ExitOK {
			t.Fatalf("balsa %s: exit code %d\n%s\nserver:\n%s", strings.Join(args, " "), code, stderr, output.String())
		}
		return stdout
	}
	client("", "cluster", "status", "--wait", "30s")
	client("a:1\nb:2\n", "produce", "t", "--key-separator", ":", "--compression", "zstd")
	if got := client("", "consume", "t", "--exit", "--format", `%k=%v\n`); got != "a=1\nb=2\n" {
		t.Errorf("consumed %q", got)
	}
	clitest.Try(t, "", "server", "--listen", address, "--data-dir", t.TempDir()).
		Exits(cli.ExitFailed, "hint: another process listens there")
	clitest.Try(t, "", "server", "--listen", "localhost:0", "--data-dir", dir).
		Exits(cli.ExitFailed, "hint: another balsa uses that data directory")
	stop()
	if code := <-ended; code != cli.ExitOK {
		t.Errorf("the server ended with exit code %d:\n%s", code, output.String())
	}
}

// systemd stands for the service manager: it returns what the server tells it from now on.
func systemd(t *testing.T) (told func() string) {
	t.Helper()
	folder, err := os.MkdirTemp("", "balsa") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(folder) })
	socket := filepath.Join(folder, "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	t.Setenv("NOTIFY_SOCKET", socket)
	return func() string {
		buffer := make([]byte, 1024)
		n, err := conn.Read(buffer)
		if err != nil {
			t.Fatal(err)
		}
		return string(buffer[:n])
	}
}

func TestAwaitReadySaysWhatItWaitsFor(t *testing.T) {
	peers := []config.Peer{{ID: 1, Address: "a:1"}, {ID: 2, Address: "b:1"}, {ID: 3, Address: "c:1"}}
	alone := config.Default()
	together := alone
	together.Peers = peers
	for name, test := range map[string]struct {
		cfg         config.Config
		want        string
		systemd     []string
		hasMetadata bool
	}{
		"node of a cluster":    {together, "a majority", []string{daemon.ServiceWaits, daemon.ServiceServes}, false},
		"node with a majority": {together, "still recovering", []string{daemon.ServiceWaits, daemon.ServiceServes}, true},
		"single node":          {alone, "still recovering", []string{daemon.ServiceServes}, false},
	} {
		t.Run(name, func(t *testing.T) {
			told := systemd(t)
			synctest.Test(t, func(t *testing.T) {
				var said bytes.Buffer
				ready := make(chan struct{})
				time.AfterFunc(2*slowStart, func() { close(ready) })
				if !awaitReady(t.Context(), ready, func() bool { return test.hasMetadata }, test.cfg, daemon.NewLogger(&said, "info", "text")) {
					t.Error("did not see that the server is ready")
				}
				if !strings.Contains(said.String(), test.want) {
					t.Errorf("said %q", said.String())
				}
			})
			for _, want := range test.systemd {
				if got := told(); got != want {
					t.Errorf("told systemd %q, want %q", got, want)
				}
			}
		})
	}
}

func TestStartErrorsHaveHints(t *testing.T) {
	for _, cause := range []error{
		syscall.EADDRINUSE, syscall.EADDRNOTAVAIL, syscall.ENOSPC, vfs.ErrLocked,
		&fs.PathError{Op: "mkdir", Path: "x", Err: syscall.ENOTDIR}, &fs.PathError{Op: "mkdir", Path: "x", Err: syscall.EACCES},
	} {
		hint, code := cli.Explain(startError(config.Default(), fmt.Errorf("start: %w", cause)))
		if hint == "" || code != cli.ExitFailed {
			t.Errorf("%v: hint %q, exit code %d", cause, hint, code)
		}
	}
	missing := &fs.PathError{Op: "open", Path: "kafka1.pem", Err: syscall.ENOENT}
	if hint, _ := cli.Explain(startError(config.Default(), missing)); !strings.Contains(hint, "kafka1.pem") {
		t.Errorf("hint for a missing certificate: %q", hint)
	}
	if err := startError(config.Default(), nil); err != nil {
		t.Error(err)
	}
}

func loadConfig(path string, environ []string, flags map[string]any) (config.Config, error) {
	fromFile, err := daemon.ReadSettingsFile(path)
	if err != nil {
		return config.Config{}, err
	}
	return daemon.MergeSettings(fromFile, environ, flags)
}
