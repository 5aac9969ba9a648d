package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"

	"balsa/log/vfs"
	"balsa/server"
	"balsa/server/config"
)

// Cluster is one or more running brokers. Its methods are safe for concurrent use.
type Cluster struct {
	servers []*server.Server
	tls     bool // for clients of SQS, AMQP and the schema registry
	stop    context.CancelCauseFunc
	ended   chan error // has the result of each server
	remove  string     // temporary directory; may be empty
	close   func() error
}

// Open starts brokers, and returns when they serve. The caller closes the cluster.
func Open(opts ...Option) (*Cluster, error) {
	o := options{nodes: 1, logger: slog.New(slog.DiscardHandler)}
	for _, option := range opts {
		option(&o)
	}
	if o.nodes < 1 {
		return nil, fmt.Errorf("start %d brokers: want at least 1", o.nodes)
	}
	ctx, stop := context.WithCancelCause(context.Background())
	c := &Cluster{stop: stop, ended: make(chan error, o.nodes)}
	c.close = sync.OnceValue(c.end)
	if o.dir == "" {
		var err error
		if o.dir, err = os.MkdirTemp("", "balsa-"); err != nil {
			return nil, fmt.Errorf("create a data directory: %w", err)
		}
		c.remove = o.dir
	}
	if err := c.listen(&o); err != nil {
		return nil, errors.Join(err, c.abandon(), c.Close())
	}
	for _, s := range c.servers {
		s.StartWith(server.Initial{Topics: o.topics})
		go func() { c.ended <- s.Run(ctx) }()
	}
	for _, s := range c.servers {
		select {
		case <-s.Ready():
		case err := <-c.ended:
			c.ended <- err
			return nil, errors.Join(errors.New("a broker ended before it served"), c.Close())
		}
	}
	return c, nil
}

// maxListenAttempts bounds how often listen looks for ports.
const maxListenAttempts = 10

// listen opens the sockets of all brokers. They must know one another's ports before they start, so
// another process can take a port just before its broker listens there. Then all get other ports.
func (c *Cluster) listen(o *options) error {
	for attempt := 1; ; attempt++ {
		peers, err := freePeers(o.nodes)
		for node := int32(1); err == nil && node <= int32(o.nodes); node++ {
			var s *server.Server
			if s, err = c.open(o, node, peers); err == nil {
				c.servers = append(c.servers, s)
			}
		}
		if err == nil || !errors.Is(err, syscall.EADDRINUSE) || attempt == maxListenAttempts {
			return err
		}
		if err := c.abandon(); err != nil {
			return err
		}
	}
}

// open opens the data directory and the sockets of one broker.
func (c *Cluster) open(o *options, node int32, peers []config.Peer) (*server.Server, error) {
	cfg := config.Default()
	cfg.NodeID, cfg.DataDir, cfg.Listen = node, filepath.Join(o.dir, strconv.Itoa(int(node))), "127.0.0.1:0"
	if len(peers) > 1 {
		cfg.Peers, cfg.PeerListen = peers, peers[node-1].Address
	}
	if o.sqs {
		cfg.SQSListen = "127.0.0.1:0"
	}
	if o.amqp {
		cfg.AMQPListen = "127.0.0.1:0"
	}
	if o.registry {
		cfg.RegistryListen = "127.0.0.1:0"
	}
	for _, change := range o.settings {
		change(&cfg)
	}
	c.tls = cfg.ClientListeners()[0].TLS()
	return server.New(cfg, o.logger.With("broker", node))
}

// freePeers returns brokers with ports of the loopback interface that are free.
func freePeers(n int) ([]config.Peer, error) {
	var peers []config.Peer
	for id := int32(1); id <= int32(n); id++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, fmt.Errorf("find a free port: %w", err)
		}
		defer func() { _ = l.Close() }() // at the end, so that each gets another port
		peers = append(peers, config.Peer{ID: id, Address: l.Addr().String()})
	}
	return peers, nil
}

// abandon closes servers that do not run yet.
func (c *Cluster) abandon() error {
	var errs error
	for _, s := range c.servers {
		errs = errors.Join(errs, s.Close())
	}
	c.servers = nil
	return errs
}

// Addresses returns the address of each broker, as host:port.
func (c *Cluster) Addresses() []string {
	addresses := make([]string, len(c.servers))
	for i, s := range c.servers {
		addresses[i] = s.Addr()
	}
	return addresses
}

// SQS returns the endpoint URL for clients of Amazon SQS; empty without the option [SQS]. Any
// credentials and region will do, unless Settings turned authentication on.
func (c *Cluster) SQS() string { return c.url("http", c.servers[0].SQSAddr()) }

// Registry returns the URL of the schema registry; empty without the option [Registry].
func (c *Cluster) Registry() string { return c.url("http", c.servers[0].RegistryAddr()) }

// AMQP returns the URL for clients of RabbitMQ; empty without the option [AMQP]. Any user and
// password will do, unless Settings turned authentication on.
func (c *Cluster) AMQP() string { return c.url("amqp", c.servers[0].AMQPAddr()) }

func (c *Cluster) url(scheme, address string) string {
	if address == "" {
		return ""
	}
	if c.tls {
		scheme += "s"
	}
	return scheme + "://" + address
}

// Close stops the brokers, and deletes their data unless [Dir] names its place. It returns the error
// of a broker that failed, also if that was earlier.
func (c *Cluster) Close() error { return c.close() }

func (c *Cluster) end() error {
	c.stop(server.ErrClusterStops)
	var errs error
	for range c.servers {
		errs = errors.Join(errs, <-c.ended)
	}
	if c.remove != "" {
		errs = errors.Join(errs, vfs.OS{}.RemoveAll(c.remove))
	}
	return errs
}
