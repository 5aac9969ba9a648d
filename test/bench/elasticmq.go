package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"balsa/test/harness"
)

// elasticMQ is the peer of the sqs measurement: a server in one process that keeps messages in
// memory.
const elasticMQ = "elasticmq"

// startElasticMQ runs ElasticMQ with its defaults. jars is its class path.
func startElasticMQ(ctx context.Context, jars, dir string) (*peer, error) {
	ports, err := harness.FreePorts(1)
	if err != nil {
		return nil, err
	}
	port := ports[0]
	server := &harness.Process{Name: elasticMQ, Log: filepath.Join(dir, "log"), Argv: []string{
		"java", "-Xms1G", "-Xmx1G", "-Drest-sqs.bind-hostname=127.0.0.1", fmt.Sprintf("-Drest-sqs.bind-port=%d", port),
		fmt.Sprintf("-Dnode-address.port=%d", port), "-Drest-stats.enabled=false", "-cp", jars, "org.elasticmq.server.Main",
	}}
	if err := server.Start(); err != nil {
		return nil, err
	}
	p := &peer{sqs: []string{fmt.Sprintf("127.0.0.1:%d", port)}, pids: []int{server.PID()}}
	p.stop = func() error { return errors.Join(server.Kill(), os.RemoveAll(dir)) }
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for {
		_, err := createQueue(ctx, p, "ready")
		if err == nil {
			return p, nil
		}
		if ctx.Err() != nil || !server.Running() {
			return nil, errors.Join(fmt.Errorf("wait for %s, see %s: %w", elasticMQ, server.Log, err), server.Kill())
		}
		time.Sleep(50 * time.Millisecond)
	}
}
