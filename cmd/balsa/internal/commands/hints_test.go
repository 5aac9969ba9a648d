package commands

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/daemon"
	"balsa/server"
	"balsa/server/config"
)

func TestMessagesOfAnOrdinaryDay(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "topic", "create", "kt")
	k.Must("", "queue", "create", "jobs")
	for _, test := range []struct {
		command string // with _ for a space
		code    cli.ExitCode
		want    string
	}{
		{"topic delete nosuch", cli.ExitFailed, "hint: `balsa topic list` shows all topics; --if-exists"},
		{"queue delete nosuch", cli.ExitFailed, "hint: `balsa queue list` shows all queues; --if-exists"},
		{"queue send q x", cli.ExitFailed, "hint: list the queues"},
		{"queue send job x", cli.ExitFailed, "did you mean jobs?"},
		{"topic alter kt -c retention.bytes=1,5GB", cli.ExitFailed, "has a comma where a size has a point"},
		{"topic alter kt -c retention.ms=forever", cli.ExitFailed, "retention.ms=-1 means no limit"},
		{"topic alter kt -c retention.ms=1M", cli.ExitFailed, "write 1m or 30d"},
		{"queue create q --ttl 1M", cli.ExitUsage, "write 1m or 30d"},
		{"topic alter kt -c retention.ms=3600", cli.ExitOK, "records are deleted after 3 seconds 600 milliseconds"},
		{"topic create t -c retention.ms_=_7d", cli.ExitOK, "records are deleted after 7 days"},
		{"queue create q --ttl 36h", cli.ExitOK, "waits for 1 day 12 hours at most"},
		{"queue send q x --at 1h", cli.ExitOK, "(in 1h0m)"},
		{"topic alter kt --partitions 0", cli.ExitUsage, "must be more than that"},
		{"user create bob", cli.ExitOK, "this listener asks for no password"},
	} {
		args := strings.Fields(test.command)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "_", " ")
		}
		k.Try("", args...).Exits(test.code, test.want)
	}
}

func TestHintsForOtherServers(t *testing.T) {
	denied := &net.OpError{Op: "listen", Net: "tcp", Err: os.NewSyscallError("bind", syscall.EACCES)}
	if hint, _ := cli.Explain(startError(config.Default(), denied)); !strings.Contains(hint, "below 1024") {
		t.Errorf("a port that needs a right: %s", hint)
	}
}

func TestDoctorSendsTheOwnerOfAQueueToItsStats(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs")
	k.Must("", "queue", "send", "jobs", "x")
	if stdout, _, _ := k.Balsa("", "doctor"); !strings.Contains(stdout, "`balsa queue stats`") {
		t.Error(stdout)
	}
}

func TestProfileIsNamedIfItsServerIsGone(t *testing.T) {
	t.Setenv("BALSA_BROKERS", "")
	gone := &connect.Profile{
		Brokers: []string{"127.0.0.1:1"}, Path: filepath.Join(clitest.WithProfiles(t), "default.yaml"),
	}
	if err := gone.Write(); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"topic list", "cluster status", "doctor"} {
		stdout, stderr, _ := clitest.Balsa(t, "", strings.Fields(command)...)
		if said := stdout + stderr; !strings.Contains(said, "(profile default)") || !strings.Contains(said, "`balsa profile remove default`") {
			t.Errorf("%s: %s", command, said)
		}
	}
}

func TestDoctorKeepsTheProfileOfAClusterThatServes(t *testing.T) {
	t.Setenv("BALSA_BROKERS", "")
	k := clitest.NewBalsa(t)
	path := filepath.Join(clitest.WithProfiles(t), "default.yaml")
	if err := (&connect.Profile{Brokers: []string{k.Brokers, "127.0.0.1:1"}, Path: path}).Write(); err != nil {
		t.Fatal(err)
	}
	remedy := "profile save --brokers " + k.Brokers + " default"
	said, _, _ := clitest.Balsa(t, "", "doctor")
	if !strings.Contains(said, "`balsa "+remedy+"`") || strings.Contains(said, "profile remove") {
		t.Fatal(said)
	}
	if _, stderr, _ := clitest.Balsa(t, "", strings.Fields(remedy)...); stderr != "" {
		t.Fatal(stderr)
	}
	if said, _, _ := clitest.Balsa(t, "", "doctor"); strings.Contains(said, "127.0.0.1:1:") {
		t.Error(said)
	}
}

func TestTildeIsTheHomeDirectory(t *testing.T) {
	t.Setenv("HOME", "/home/ada")
	t.Chdir(t.TempDir())
	file := write(t, "data-dir: ~/x\n")
	if cfg, err := loadConfig(file, nil, nil); err != nil || cfg.DataDir != "/home/ada/x" {
		t.Errorf("data-dir is %s, %v", cfg.DataDir, err)
	}
	if err := os.MkdirAll("~/x/metadata", 0o700); err != nil {
		t.Fatal(err)
	}
	if cfg, err := loadConfig(file, nil, nil); err != nil || cfg.DataDir != "~/x" {
		t.Errorf("with data in a folder named ~, data-dir is %s, %v", cfg.DataDir, err)
	}
}

func TestLogNamesDataAndConsole(t *testing.T) {
	var logged bytes.Buffer
	cfg := config.Default()
	cfg.DataDir, cfg.Advertise = "/var/lib/balsa", "node1:9092"
	cfg.SQSListen, cfg.AMQPManagementListen = ":9324", ":15672"
	logPlaces(daemon.NewLogger(&logged, "info", "text"), cfg, consoleURL(cfg, "[::]:9292"))
	if !strings.Contains(logged.String(), "data-dir=/var/lib/balsa console=http://node1:9292 "+
		"sqs-listen=:9324 amqp-management-listen=:15672\n") {
		t.Error(logged.String())
	}
}

func TestListenerWithOneKindOfSCRAM(t *testing.T) {
	clitest.WithProfiles(t)
	password := clitest.WriteFile(t, "password", "secret")
	for _, mechanism := range []string{connect.SCRAM256, connect.SCRAM512} {
		cfg := config.Default()
		listeners, err := config.ParseListeners("ADMIN://127.0.0.1:0,protocol=PLAINTEXT USER://127.0.0.1:0,protocol=SASL_PLAINTEXT")
		if err != nil {
			t.Fatal(err)
		}
		cfg.DataDir, cfg.Listeners, cfg.SASLMechanisms = t.TempDir(), listeners, []string{mechanism}
		addresses := serve(t, cfg)
		(&clitest.Kafka{T: t, Brokers: addresses["ADMIN"]}).Must(
			"", "user", "create", "ada", "--new-password-file", password,
		)
		users := &clitest.Kafka{T: t, Brokers: addresses["USER"]}
		for range 10 { // a client that offers both mechanisms succeeds by chance
			users.Must("", "topic", "list", "--as", "ada", "--password-file", password)
		}
		if _, stderr, _ := users.Balsa(
			"", "topic", "list", "--as", "ada", "--password-file", clitest.WriteFile(t, "wrong", "x"),
		); !strings.Contains(
			stderr, "password is wrong",
		) {
			t.Errorf("%s, with a wrong password: %s", mechanism, stderr)
		}
	}
}

// serve runs a server until the test ends, and returns the address of each listener.
func serve(t *testing.T, cfg config.Config) map[string]string {
	t.Helper()
	srv, err := server.New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- srv.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	<-srv.Ready()
	addresses := map[string]string{}
	for _, b := range srv.Image().Brokers {
		for _, e := range b.Endpoints {
			addresses[e.Name] = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
		}
	}
	return addresses
}
