package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"balsa/test/internal/distance"
)

// amqpCluster is balsa or RabbitMQ with clients of AMQP. As a system it has quorum queues, publisher
// confirms and an acknowledgement for each message. A shard is a queue.
type amqpCluster struct {
	servers

	urls      []string
	dir       string
	network   *distance.Network // between the nodes; nil: they connect directly
	producers int               // opened so far, by one goroutine; spreads them over the nodes
	names     int               // handed out so far, by one goroutine
}

// startAMQP starts RabbitMQ, or else balsa. An empty binary means the one of this checkout.
func startAMQP(ctx context.Context, dir, kind, binary string, network *distance.Network) (*amqpCluster, error) {
	a := &amqpCluster{dir: dir, network: network}
	var addresses []string
	if kind == "rabbitmq" {
		r, err := startRabbitMQ(ctx, dir, network)
		if err != nil {
			return nil, err
		}
		a.servers, addresses = r, r.addresses
	} else {
		b := &balsa{amqp: true, network: network}
		if _, err := startBalsa(ctx, dir, binary, b); err != nil {
			return nil, err
		}
		a.servers = b
		for _, n := range b.Nodes {
			addresses = append(addresses, n.AMQP)
		}
	}
	for _, address := range addresses {
		a.urls = append(a.urls, "amqp://guest:guest@"+address)
	}
	return a, nil
}

// dial opens a connection with one channel to node n, counted from 0 and round-robin.
func (a *amqpCluster) dial(n int) (*amqp.Connection, *amqp.Channel, error) {
	conn, err := amqp.Dial(a.urls[n%len(a.urls)])
	if err != nil {
		return nil, nil, err
	}
	ch, err := conn.Channel()
	if err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return conn, ch, nil
}

// dialAll opens a channel to each node.
func (a *amqpCluster) dialAll() (channels []*amqp.Channel, err error) {
	channels = make([]*amqp.Channel, len(a.urls))
	for i := 0; i < len(channels) && err == nil; i++ {
		_, channels[i], err = a.dial(i)
	}
	return channels, err
}

// onChannel calls f with a channel to node n, and closes its connection. The client's calls have no
// timeout, so it also closes the connection when ctx ends.
func (a *amqpCluster) onChannel(ctx context.Context, n int, f func(*amqp.Channel) error) error {
	conn, ch, err := a.dial(n)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.CloseDeadline(time.Now()) })()
	return errors.Join(f(ch), conn.Close())
}

// newName returns a name that the cluster has not seen.
func (a *amqpCluster) newName(purpose string) string {
	a.names++
	return fmt.Sprint(purpose, a.names)
}

func (a *amqpCluster) deleteQueues(ctx context.Context, names []string) error {
	return a.onChannel(ctx, 0, func(ch *amqp.Channel) error { return deleteQueues(ch, names) })
}

func deleteQueues(ch *amqp.Channel, names []string) error {
	for _, name := range names {
		if _, err := ch.QueueDelete(name, false, false, false); err != nil {
			return fmt.Errorf("delete queue %s: %w", name, err)
		}
	}
	return nil
}

func (a *amqpCluster) create(_ context.Context, queue string, shards int) error {
	for i := range shards {
		// In RabbitMQ a queue's leader is on the node on which the queue is declared.
		conn, ch, err := a.dial(i)
		if err != nil {
			return err
		}
		if err := errors.Join(declareQuorum(ch, shardName(queue, i)), conn.Close()); err != nil {
			return fmt.Errorf("declare a quorum queue: %w", err)
		}
	}
	return nil
}

func declareQuorum(ch *amqp.Channel, queue string) error {
	_, err := ch.QueueDeclare(queue, true, false, false, false, amqp.Table{
		"x-queue-type": "quorum", "x-quorum-initial-group-size": 3,
	})
	return err
}

type amqpProducer struct {
	conn     *amqp.Connection
	channel  *amqp.Channel
	queue    string
	shards   int
	sent     int
	slots    chan struct{} // holds one for each unconfirmed message
	confirms chan *amqpConfirm
	done     sync.WaitGroup
}

type amqpConfirm struct {
	*amqp.DeferredConfirmation
	confirmed func(error)
}

func (a *amqpCluster) producer(_ context.Context, queue string, shards, inFlight int) (producer, error) {
	a.producers++
	conn, ch, err := a.dial(a.producers)
	if err != nil {
		return nil, err
	}
	if err := ch.Confirm(false); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	p := &amqpProducer{
		conn: conn, channel: ch, queue: queue, shards: shards,
		slots: make(chan struct{}, inFlight), confirms: make(chan *amqpConfirm, inFlight),
	}
	p.done.Go(func() {
		for c := range p.confirms {
			var err error
			if !c.Wait() {
				err = errors.New("not confirmed")
			}
			<-p.slots
			c.confirmed(err)
		}
	})
	return p, nil
}

func (p *amqpProducer) send(ctx context.Context, body []byte, confirmed func(error)) error {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	p.sent++
	confirmation, err := p.channel.PublishWithDeferredConfirmWithContext(ctx, "", shardName(p.queue, p.sent%p.shards), false, false,
		amqp.Publishing{DeliveryMode: amqp.Persistent, Body: body})
	if err != nil {
		return err
	}
	p.confirms <- &amqpConfirm{confirmation, confirmed}
	return nil
}

func (p *amqpProducer) flush(ctx context.Context) error {
	for range cap(p.slots) {
		select {
		case p.slots <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for range cap(p.slots) {
		<-p.slots
	}
	return nil
}

func (p *amqpProducer) close() error {
	close(p.confirms)
	p.done.Wait()
	return p.conn.Close()
}

type amqpConsumer struct {
	conn    *amqp.Connection
	channel *amqp.Channel
	done    sync.WaitGroup
	err     error
}

func (a *amqpCluster) consumer(_ context.Context, queue string, w work, handle func([]byte)) (consumer, error) {
	conn, ch, err := a.dial(w.number)
	if err != nil {
		return nil, err
	}
	if err := ch.Qos(w.inFlight, 0, false); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	deliveries, err := ch.Consume(shardName(queue, w.number%w.shards), fmt.Sprintf("consumer-%d", w.number), false, false, false, false, nil)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	c := &amqpConsumer{conn: conn, channel: ch}
	c.done.Go(func() {
		for d := range deliveries {
			handle(d.Body)
			if err := d.Ack(false); err != nil && c.err == nil {
				c.err = err
			}
		}
	})
	return c, nil
}

// finish: AMQP has no answer to an acknowledgement; a channel that is closed in order has had all
// of them handled.
func (c *amqpConsumer) finish(context.Context) error {
	err := c.channel.Close()
	c.done.Wait()
	return errors.Join(err, c.err)
}

func (c *amqpConsumer) close() error { return c.conn.Close() }
