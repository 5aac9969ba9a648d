// Package rabbitmq starts a real RabbitMQ for a test: one node on loopback, without plugins. The
// environment variable RABBITMQ names the conda prefix that has the package rabbitmq-server.
package rabbitmq

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"balsa/internal/testenv"
	"balsa/test/harness"
	"balsa/test/internal/amqpscript"
)

const (
	startTimeout = 3 * time.Minute
	onLoopback   = "-kernel inet_dist_use_interface {127,0,0,1}"
)

// Node is a running RabbitMQ. Its user is guest, with the password guest.
type Node struct {
	Address string // host:port

	scripts string
	env     []string
}

// Control runs rabbitmqctl.
func (n Node) Control(t testing.TB, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(n.scripts, "rabbitmqctl"), args...)
	cmd.Env = n.env
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("rabbitmqctl %v: %v\n%s", args, err, out)
	}
}

// Start starts a Node, which ends with the test.
func Start(t testing.TB) Node {
	t.Helper()
	prefix := os.Getenv("RABBITMQ")
	if prefix == "" {
		testenv.Missing(t, "RABBITMQ does not name a conda prefix with rabbitmq-server")
	}
	ports, err := harness.FreePorts(3)
	if err != nil {
		t.Fatal(err)
	}
	dir, erlang := t.TempDir(), filepath.Join(prefix, "lib", "erlang", "bin")
	file := func(name, content string) string { return testenv.WritePrivateFile(t, dir, name, []byte(content)) }
	file(".erlang.cookie", rand.Text())
	// Erlang would otherwise start its name server as a daemon, which outlives the test.
	serve(t, ports[0], &harness.Process{
		Name: "epmd",
		Argv: []string{filepath.Join(erlang, "epmd"), "-port", fmt.Sprint(ports[0]), "-address", "127.0.0.1"},
		Log:  filepath.Join(dir, "epmd.log"),
	})
	env := []string{
		"HOME=" + dir,
		"LANG=C.UTF-8",
		"PATH=" + erlang + string(os.PathListSeparator) + os.Getenv("PATH"),
		"ERL_CRASH_DUMP_SECONDS=0",
		"ERL_EPMD_ADDRESS=127.0.0.1",
		fmt.Sprint("ERL_EPMD_PORT=", ports[0]),
		fmt.Sprint("RABBITMQ_NODE_PORT=", ports[1]),
		fmt.Sprint("RABBITMQ_DIST_PORT=", ports[2]),
		"RABBITMQ_NODENAME=rabbit@localhost",
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_MNESIA_BASE=" + filepath.Join(dir, "data"),
		"RABBITMQ_LOG_BASE=" + filepath.Join(dir, "log"),
		"RABBITMQ_CONFIG_FILE=" + file("rabbitmq.conf", "log.file.level = warning\n"),
		"RABBITMQ_ENABLED_PLUGINS_FILE=" + file("enabled_plugins", "[].\n"),
		"RABBITMQ_CONF_ENV_FILE=" + os.DevNull,
		// Busy waiting takes the cores from other tests.
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=+sbwt none +sbwtdcpu none +sbwtdio none " + onLoopback,
		"RABBITMQ_CTL_ERL_ARGS=" + onLoopback,
		"RUNNING_UNDER_SYSTEMD=true", // the script replaces itself with the server, so Kill reaches the server
	}
	scripts := filepath.Join(prefix, "lib", "rabbitmq", "sbin")
	address := serve(t, ports[1], &harness.Process{
		Name: "RabbitMQ",
		Argv: []string{filepath.Join(scripts, "rabbitmq-server")},
		Log:  filepath.Join(dir, "rabbitmq.log"),
		Env:  env,
	})
	awaitRunning(t, address)
	return Node{address, scripts, env}
}

const probe = `=== delete an empty queue
> queue.declare queue=~q durable
< queue.declare-ok queue=~q messages=0 consumers=0
> until queue.delete-ok queue.delete queue=~q if-empty
< queue.delete-ok messages=0`

// awaitRunning waits until the node deletes queues properly. RabbitMQ accepts connections before it
// counts itself as running, and until then queue.delete treats every queue as crashed.
func awaitRunning(t testing.TB, address string) {
	t.Helper()
	situations, err := amqpscript.Parse(probe)
	if err != nil {
		t.Fatal(err)
	}
	b := amqpscript.Broker{Name: amqpscript.RabbitMQ, Addresses: []string{address}, Timeout: startTimeout}
	if err := b.Play(situations[0]); err != nil {
		t.Fatalf("wait for RabbitMQ: %v", err)
	}
}

// serve starts a process, and returns its address once it listens.
func serve(t testing.TB, port int, p *harness.Process) string {
	t.Helper()
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	})
	address := fmt.Sprint("127.0.0.1:", port)
	for deadline := time.Now().Add(startTimeout); ; time.Sleep(50 * time.Millisecond) {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			_ = conn.Close()
			return address
		}
		if !p.Running() || time.Now().After(deadline) {
			t.Fatalf("%s does not listen: %v\n%s", p.Name, err, p.LastLines(20))
		}
	}
}
