package amqp

import (
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

// Only its own connection can use an exclusive queue. So this node knows the controller's decision about
// the queue's first consumer, and lets the consumer begin while its entry is being stored. The
// connection's later methods for the queue wait for that entry.

// decidesAlone says whether no other node can change the outcome of a consumer's registration. The
// controller could expire a queue with x-expires, and it ranks single active consumers.
func (c *conn) decidesAlone(topology routing.Topology, topic string) bool {
	q := topology.Queue(topic)
	return q != nil && q.Exclusive == c.id && !topology.InUse(topic) && q.Expires() == 0 && !q.SingleActive()
}

// storeAhead begins to store the first consumer of an exclusive queue. It returns false for any other
// consumer, and for one that is refused.
func (c *conn) storeAhead(sub *consumer) bool {
	s, topic := c.server, sub.queue.Topic()
	if !c.decidesAlone(s.Machine.Image().Routing, topic) {
		return false
	}
	op, needed, _ := c.decide(routing.Declare, &sub.entry) // conn.declare reports an error
	c.mu.Lock()
	defer c.mu.Unlock()
	if !needed || c.storing[topic] != nil || !c.decidesAlone(s.Machine.Image().Routing, topic) {
		return false
	}
	if c.storing == nil {
		c.storing = map[string]*consumer{}
	}
	c.storing[topic] = sub
	go func() { sub.stored(s.do(nil, op)) }() // channel.unregister waits for it
	return true
}

// stored handles the controller's answer. If the queue was deleted, consumer.follow tells the client.
func (c *consumer) stored(err *amqp.Error) {
	conn := c.channel.conn
	conn.mu.Lock()
	defer conn.mu.Unlock()
	delete(conn.storing, c.queue.Topic())
	conn.progress.Broadcast()
	if err != nil && err.Code != amqp.NotFound && !c.stopped {
		c.unanswered = false
		c.stop()
		c.channel.failLater(err, consumeID)
	}
}

// isAhead says whether a consumer may receive although an image lacks its entry. The caller holds conn.mu.
func (c *consumer) isAhead(image *metadata.Image) bool {
	conn := c.channel.conn
	if len(conn.storing) == 0 {
		return false
	}
	topic := c.queue.Topic()
	q := image.Routing.Queue(topic)
	return conn.storing[topic] == c && q != nil && q.Exclusive == conn.id
}

// awaitConsumer returns when the controller has answered for the consumer that storeAhead has begun on a
// queue.
func (c *conn) awaitConsumer(queue routing.Name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.storing) > 0 && c.storing[queue.Topic()] != nil {
		c.progress.Wait()
	}
}
