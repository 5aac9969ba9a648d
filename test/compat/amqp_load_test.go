//go:build compat

package compat

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/harness/amqpclient"
)

// While a cluster has nodes of the last release and of this version, a consumer on each node must get
// messages from the leaders of each kind, and no confirmed message may be lost.
func TestRollingUpgradeUnderAMQPLoad(t *testing.T) {
	t.Parallel()
	u := &upgrade{fixture.New(t, fixture.Options{Name: "amqp-load"}), build(t, lastVersion(t)), current(t)}
	u.Use("", harness.Options{Nodes: 3, Binary: u.release.binary, Flags: []string{"--log-level", "warn"}})
	ports, err := harness.FreePorts(3)
	u.Must(err)
	load := &amqpLoad{t: t, missing: map[string]bool{}, received: map[string]bool{}, flows: map[flow]bool{}}
	for i, node := range u.Cluster.Nodes {
		load.addresses = append(load.addresses, fmt.Sprint("127.0.0.1:", ports[i]))
		node.Argv = append(node.Argv, "--amqp-listen", load.addresses[i])
		u.Must(node.Stop(timeout))
	}
	u.Must(u.Cluster.Start(u.Within(timeout)))
	queues := []string{"a", "b", "c"} // their leaders are on different nodes
	admin := amqpclient.Connect(t, amqpclient.Options{Address: load.addresses[0]})
	for _, name := range queues {
		admin.Do(&amqp.QueueDeclare{Queue: name, Durable: true})
	}

	var clients sync.WaitGroup
	defer clients.Wait()
	consuming, stop := context.WithCancel(t.Context())
	defer stop()
	publishing, stopPublishing := context.WithCancel(consuming)
	defer stopPublishing()
	for node := range load.addresses {
		for _, name := range queues {
			clients.Go(func() { load.keepConnected(publishing, flow{node, name}, load.publish) })
			clients.Go(func() { load.keepConnected(consuming, flow{node, name}, load.consume) })
		}
	}
	awaitFlows := func() {
		load.change(func() { clear(load.flows) })
		u.Eventually("each node gets messages of each queue", timeout, func(context.Context) (err error) {
			load.change(func() {
				if len(load.flows) < len(queues)*len(load.addresses) {
					err = fmt.Errorf("only %v", load.flows)
				}
			})
			return err
		})
	}
	for _, node := range u.Cluster.Nodes {
		awaitFlows()
		replace(u.Fixture, node, u.binary)
	}
	awaitFlows()
	stopPublishing()
	u.Eventually("all confirmed messages arrive", 3*time.Minute, func(context.Context) (err error) {
		load.change(func() {
			if len(load.missing) > 0 {
				err = fmt.Errorf("missing: %v", slices.Sorted(maps.Keys(load.missing)))
			}
		})
		return err
	})
	load.change(func() { t.Logf("%d messages arrived, %d of them twice", len(load.received), load.repeated) })
}

// flow is the use of a queue through one node.
type flow struct {
	node  int
	queue string
}

type amqpLoad struct {
	t         *testing.T
	addresses []string

	mu                sync.Mutex // guards the fields below
	sent, repeated    int
	missing, received map[string]bool
	flows             map[flow]bool // that have delivered a message
}

func (l *amqpLoad) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// keepConnected runs a client on one connection after another, until ctx ends.
func (l *amqpLoad) keepConnected(ctx context.Context, f flow, client func(*amqpclient.Conn, flow)) {
	for ; ctx.Err() == nil; timers.Sleep(ctx, 100*time.Millisecond) {
		socket, err := new(net.Dialer).DialContext(ctx, "tcp", l.addresses[f.node])
		if err != nil {
			continue
		}
		closeSocket := func() { _ = socket.Close() }
		stop := context.AfterFunc(ctx, closeSocket)
		if c, err := amqpclient.Open(l.t, socket, amqpclient.Options{}); err == nil {
			client(c, f)
		}
		stop()
		closeSocket()
	}
}

func (l *amqpLoad) publish(c *amqpclient.Conn, f flow) {
	for {
		var body string
		l.change(func() { l.sent++; body = fmt.Sprint(l.sent) })
		if c.Publish(amqpclient.Message{Key: f.queue, Body: body}) != nil {
			return
		}
		l.change(func() {
			if !l.received[body] {
				l.missing[body] = true
			}
		})
	}
}

func (l *amqpLoad) consume(c *amqpclient.Conn, f flow) {
	_, err := c.Call(&amqp.BasicQos{Count: 5}, &amqp.BasicConsume{Queue: f.queue})
	for err == nil {
		var a amqpclient.Answer
		if a, err = c.Delivery(); err != nil {
			return
		}
		m := a.Method.(*amqp.BasicDeliver)
		l.change(func() {
			if l.received[a.Body] {
				l.repeated++
			}
			if l.received[a.Body] && !m.Redelivered {
				l.t.Errorf("message %s has come again without the flag redelivered", a.Body)
			}
			l.received[a.Body], l.flows[f] = true, true
			delete(l.missing, a.Body)
		})
		c.Send(1, &amqp.BasicAck{Tag: m.Tag})
	}
}
