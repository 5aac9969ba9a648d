package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"balsa/test/harness"
	"balsa/test/internal/distance"
)

// rabbitMQ is three nodes of RabbitMQ. Its quorum queues sync to the disk before they confirm.
type rabbitMQ struct {
	nodes       processes
	nameServers processes   // one for each node
	names       []io.Closer // the registrations of proxies at the name servers
	addresses   []string    // for clients
}

const rabbitCookie = "balsa-bench-queue"

func startRabbitMQ(ctx context.Context, dir string, network *distance.Network) (*rabbitMQ, error) {
	scripts := os.Getenv("RABBITMQ_SBIN")
	if scripts == "" {
		return nil, errors.New("RABBITMQ_SBIN does not name the folder of rabbitmq-server; scripts/queue-bench.sh installs RabbitMQ and sets it")
	}
	ports, err := harness.FreePorts(9)
	if err != nil {
		return nil, err
	}
	clientPorts, nodePorts, namePorts := ports[:3], ports[3:6], ports[6:]
	if err := os.WriteFile(filepath.Join(dir, ".erlang.cookie"), []byte(rabbitCookie), 0o400); err != nil {
		return nil, err
	}
	env := func(i int) []string {
		port := fmt.Sprint("ERL_EPMD_PORT=", namePorts[i])
		return []string{"HOME=" + dir, "LANG=C.UTF-8", "ERL_EPMD_ADDRESS=127.0.0.1", port}
	}
	r := &rabbitMQ{}
	for i := 0; i < 3 && err == nil; i++ {
		r.addresses = append(r.addresses, loopback(clientPorts[i]))
		err = r.prepare(dir, scripts, env(i), i+1, clientPorts[i], nodePorts[i])
	}
	if err == nil {
		err = r.startNameServers(ctx, dir, network, nodePorts, namePorts)
	}
	for i := 0; i < 3 && err == nil; i++ {
		err = r.nodes[i].Start()
	}
	for i := 0; i < 3 && err == nil; i++ {
		err = listening(ctx, r.addresses[i])
	}
	if err == nil {
		err = eventually(ctx, "form a cluster", func() error { return rabbitCluster(ctx, scripts, env(0)) })
	}
	if err != nil {
		return nil, errors.Join(err, r.stop())
	}
	return r, nil
}

// startNameServers gives each node its own epmd, and registers the other nodes there. An Erlang node
// cannot advertise another port than its own, so a shared epmd would lead past the proxies.
func (r *rabbitMQ) startNameServers(
	ctx context.Context, dir string, network *distance.Network, nodePorts, namePorts []int,
) error {
	for i, port := range namePorts {
		err := r.nameServers.run(dir, fmt.Sprint("epmd-", i+1), "epmd", "-port", fmt.Sprint(port),
			"-address", "127.0.0.1")
		if err == nil {
			err = listening(ctx, loopback(port))
		}
		if err != nil {
			return err
		}
	}
	for i, node := range r.nodes {
		address, err := network.Proxy(int32(i+1), node, loopback(nodePorts[i]))
		if err != nil {
			return err
		}
		for other, port := range namePorts {
			if other == i {
				continue
			}
			name, err := registerErlangNode(loopback(port), fmt.Sprint("rabbit", i+1), address)
			if err != nil {
				return err
			}
			r.names = append(r.names, name)
		}
	}
	return nil
}

// prepare adds a node that does not run yet. At its start it waits for the other two.
func (r *rabbitMQ) prepare(dir, scripts string, env []string, id, port, distPort int) error {
	dir = filepath.Join(dir, fmt.Sprintf("node-%d", id))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	config := "cluster_formation.peer_discovery_backend = classic_config\n"
	for i := range 3 {
		config += fmt.Sprintf("cluster_formation.classic_config.nodes.%d = rabbit%d@localhost\n", i+1, i+1)
	}
	if err := os.WriteFile(filepath.Join(dir, "rabbitmq.conf"), []byte(config), 0o600); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "enabled_plugins"), []byte("[].\n"), 0o600); err != nil {
		return err
	}
	argv := append([]string{"env"}, env...)
	argv = append(argv,
		fmt.Sprintf("RABBITMQ_NODENAME=rabbit%d@localhost", id),
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		fmt.Sprintf("RABBITMQ_NODE_PORT=%d", port),
		fmt.Sprintf("RABBITMQ_DIST_PORT=%d", distPort),
		"RABBITMQ_MNESIA_BASE="+filepath.Join(dir, "mnesia"),
		"RABBITMQ_LOG_BASE="+filepath.Join(dir, "log"),
		"RABBITMQ_GENERATED_CONFIG_DIR="+filepath.Join(dir, "config"),
		"RABBITMQ_CONFIG_FILE="+filepath.Join(dir, "rabbitmq.conf"),
		"RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(dir, "enabled_plugins"),
		"RABBITMQ_CONF_ENV_FILE=/dev/null",
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
		"RUNNING_UNDER_SYSTEMD=true", // the script replaces itself with the server, so that its pid is the server's
		filepath.Join(scripts, "rabbitmq-server"),
	)
	name := fmt.Sprint("rabbitmq-", id)
	r.nodes = append(r.nodes, &harness.Process{Name: name, Argv: argv, Log: filepath.Join(dir, name+".log")})
	return nil
}

// rabbitCluster fails unless three nodes are running in the cluster.
func rabbitCluster(ctx context.Context, scripts string, env []string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(scripts, "rabbitmqctl"), "-n", "rabbit1@localhost", "eval", "length(rabbit_nodes:list_running()).")
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s (%w)", out, err)
	}
	if strings.TrimSpace(string(out)) != "3" {
		return fmt.Errorf("the cluster has %s nodes that run, want 3", strings.TrimSpace(string(out)))
	}
	return nil
}

func (r *rabbitMQ) pids() []int { return r.nodes.pids() }

func (r *rabbitMQ) stop() error {
	for _, name := range r.names {
		_ = name.Close() // the name servers end anyway
	}
	return errors.Join(r.nodes.kill(), r.nameServers.kill())
}
