package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"balsa/test/harness"
)

// system is a queueing system of three nodes. A queue consists of shards: partitions, queues or
// streams, depending on the system.
type system interface {
	servers

	// create makes an empty queue.
	create(ctx context.Context, queue string, shards int) error
	// producer opens a producer with at most this number of unconfirmed messages.
	producer(ctx context.Context, queue string, shards, inFlight int) (producer, error)
	// consumer opens a consumer, which receives and acknowledges messages until finish is called.
	// It calls handle for each message before the acknowledgement, from one goroutine at a time.
	consumer(ctx context.Context, queue string, w work, handle func(body []byte)) (consumer, error)
}

// servers are the running nodes of a system.
type servers interface {
	pids() []int
	stop() error
}

// work describes the task of a consumer.
type work struct {
	number   int // of the consumer
	shards   int // of the queue
	inFlight int // messages unacknowledged at most
	// rest says that the queue is empty for long times, in which the consumer should cost nothing.
	rest bool
}

// producer sends messages. It is used by one goroutine.
type producer interface {
	// send waits until the limit of unconfirmed messages allows another one, and sends it.
	// confirmed is called when the system has stored it durably.
	send(ctx context.Context, body []byte, confirmed func(error)) error
	// flush waits until all are confirmed.
	flush(ctx context.Context) error
	close() error
}

// consumer takes messages.
type consumer interface {
	// finish receives no more messages. It returns when all received ones are acknowledged, as far
	// as the system confirms that.
	finish(ctx context.Context) error
	close() error
}

// systemNames are the systems that start knows.
var systemNames = []string{"balsa", "balsa-fair", "balsa-amqp", "rabbitmq", "nats", "nats-fsync"}

const startTimeout = 2 * time.Minute

// start starts a fresh instance of a system in a directory.
func start(ctx context.Context, s *settings, dir, name string) (system, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	switch kind, binary, _ := strings.Cut(name, "@"); kind {
	case "rabbitmq", "balsa-amqp":
		return startAMQP(ctx, dir, kind, binary, nil)
	case "nats", "nats-fsync":
		return startNATS(ctx, dir, kind == "nats-fsync")
	default:
		return startBalsa(ctx, dir, binary, &balsa{keys: s.keys, fair: kind == "balsa-fair"})
	}
}

// processes are the servers of a system.
type processes []*harness.Process

// run starts a server with its log in dir.
func (p *processes) run(dir, name string, argv ...string) error {
	server := &harness.Process{Name: name, Argv: argv, Log: filepath.Join(dir, name+".log")}
	if err := server.Start(); err != nil {
		return err
	}
	*p = append(*p, server)
	return nil
}

// kill ends all servers in the reverse order of their start.
func (p *processes) kill() error {
	var errs []error
	for i := len(*p) - 1; i >= 0; i-- {
		if server := (*p)[i]; server.Running() {
			errs = append(errs, server.Kill())
		}
	}
	return errors.Join(errs...)
}

func (p *processes) pids() []int {
	pids := make([]int, len(*p))
	for i, server := range *p {
		pids[i] = server.PID()
	}
	return pids
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// listening waits until something listens at an address.
func listening(ctx context.Context, address string) error {
	for {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			return conn.Close()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("nothing listens at %s: %w", address, err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// eventually repeats an attempt until it succeeds.
func eventually(ctx context.Context, what string, attempt func() error) error {
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// shardName names a shard of a queue.
func shardName(queue string, shard int) string { return fmt.Sprintf("%s-%d", queue, shard) }
