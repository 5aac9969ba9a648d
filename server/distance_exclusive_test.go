package server

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

func TestExclusiveQueueTakesThreeRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		for i, s := range d.nodes {
			c, other, name := d.connect(s), d.connect(d.nodes[(i+1)%3]), ""
			limited := amqp.Table{}.With("x-max-length", int32(1))
			d.wantTrips(s, "queue.declare", 3, func() {
				name = d.declareUnnamed(c, &amqp.QueueDeclare{Exclusive: true, Arguments: limited})
			})
			d.must(c.Publish(amqpclient.Message{Key: name, Body: "dropped"}))
			d.must(other.Publish(amqpclient.Message{Key: name, Body: "first"}))
			c.Do(&amqp.BasicConsume{Queue: name})
			d.wantDelivery(c, "first")
			d.wantListed(routing.Name{VHost: "/", Name: name}.Topic())
		}
	})
}

// declareUnnamed returns the name that the server gives a queue.
func (d *distantCluster) declareUnnamed(c *amqpclient.Conn, m *amqp.QueueDeclare) string {
	d.Helper()
	a, err := c.Call(m)
	d.must(err)
	return a.Method.(*amqp.QueueDeclareOK).Queue
}

func TestExclusiveQueueCannotTakeTheNameOfAConsumerGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		s := d.nodes[0]
		c := d.connectPublisher(s)
		commit := kmsg.NewPtrOffsetCommitRequest()
		commit.Group, commit.Generation = "taken", -1
		commit.Topics = []kmsg.OffsetCommitRequestTopic{{
			Topic: "first", TopicID: s.Image().Topic("first").ID,
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{LeaderEpoch: -1}},
		}}
		_, err := commit.RequestWith(t.Context(), s.Client(s.self()))
		d.must(err)
		_, err = c.Call(&amqp.QueueDeclare{Queue: "taken", Exclusive: true})
		wantReplyCode(t, err, amqp.PreconditionFailed)
	})
}

// connectPublisher returns a connection that has its producer id, for which a first message waits.
func (d *distantCluster) connectPublisher(s *Server) *amqpclient.Conn {
	d.Helper()
	c := d.connect(s)
	c.Do(&amqp.QueueDeclare{Queue: "first"})
	d.must(c.Publish(amqpclient.Message{Key: "first"}))
	return c
}

func (d *distantCluster) wantDelivery(c *amqpclient.Conn, body string) {
	d.Helper()
	if a, err := c.Delivery(); err != nil || a.Body != body {
		d.Errorf("got %q, want %q: %v", a.Body, body, err)
	}
}

// The coordinator initialises the partition while the consumer is attached to it.
func TestListingDoesNotInterruptAConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		s := d.nodes[0]
		c := d.connectPublisher(s)
		name := d.declareUnnamed(c, &amqp.QueueDeclare{Exclusive: true})
		c.Do(&amqp.BasicConsume{Queue: name})
		d.wantTrips(s, "a delivery", 0, func() {
			d.must(c.Publish(amqpclient.Message{Key: name, Body: "reply"}))
			d.wantDelivery(c, "reply")
		})
	})
}

func TestShortLivedExclusiveQueueLeavesNothing(t *testing.T) {
	for name, end := range map[string][]amqp.Method{
		"deleted":     {&amqp.QueueDelete{}},
		"auto-delete": {&amqp.BasicConsume{Consumer: "c"}, &amqp.BasicCancel{Consumer: "c"}},
		"purged":      {&amqp.QueuePurge{}},
		"consumed":    {&amqp.BasicConsume{}},
		"unused":      nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantCluster(t)
			for _, s := range d.nodes {
				c := d.connect(s)
				queue := d.declareUnnamed(c, &amqp.QueueDeclare{Exclusive: true, AutoDelete: true})
				replies := routing.Name{VHost: "/", Name: queue}.Topic()
				c.Do(end...)
				if name == "auto-delete" && s.Image().Topic(replies) != nil {
					t.Errorf("node %d has the queue after cancel-ok", s.node)
				}
				c.Drop()
				time.Sleep(time.Second)
				groups, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), s.Client(s.self()))
				d.must(err)
				if topic := s.Image().Topic(replies); len(groups.Groups) > 0 || topic != nil {
					t.Errorf("%s at node %d: groups %v, topic %v", name, s.node, groups.Groups, topic)
				}
			}
		})
	}
}

func TestFirstConsumerOfAnExclusiveQueueTakesNoRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		for i, s := range d.nodes {
			c, name := d.connectPublisher(s), fmt.Sprint("replies", i)
			c.Do(&amqp.QueueDeclare{Queue: name, Exclusive: true})
			d.wantTrips(s, "basic.consume and a delivery", 0, func() {
				c.Do(&amqp.BasicConsume{Queue: name})
				d.must(c.Publish(amqpclient.Message{Key: name, Body: "reply"}))
				d.wantDelivery(c, "reply")
			})
		}
	})
}

func TestMethodsSeeAConsumerThatIsBeingStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		c := d.connect(d.nodes[0])
		after := func(queue string, m amqp.Method) (amqpclient.Answer, error) {
			c.Do(&amqp.QueueDeclare{Queue: queue, Exclusive: true}, &amqp.BasicConsume{Queue: queue, Exclusive: true})
			return c.Call(m)
		}
		a, err := after("a", &amqp.QueueDeclare{Queue: "a", Passive: true})
		if d.must(err); a.Method.(*amqp.QueueDeclareOK).Consumers != 1 {
			t.Errorf("got %+v, want one consumer", a.Method)
		}
		_, err = after("b", &amqp.BasicConsume{Queue: "b"})
		wantReplyCode(t, err, amqp.AccessRefused)
		_, err = after("c", &amqp.QueueDelete{Queue: "c", IfUnused: true})
		wantReplyCode(t, err, amqp.PreconditionFailed)
	})
}

func TestConsumersThatTheControllerDecidesWaitForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		s := d.nodes[0]
		c := d.connect(s)
		for _, q := range []*amqp.QueueDeclare{
			{Queue: "shared"},
			{Queue: "expires", Exclusive: true, Arguments: amqp.Table{}.With("x-expires", int32(60_000))},
			{Queue: "single", Exclusive: true, Arguments: amqp.Table{}.With("x-single-active-consumer", true)},
		} {
			c.Do(q, &amqp.BasicConsume{Queue: q.Queue})
			if !s.Image().Routing.InUse(routing.Name{VHost: "/", Name: q.Queue}.Topic()) {
				t.Errorf("queue %s: consume-ok comes before the consumer is stored", q.Queue)
			}
		}
	})
}

// Nothing waits for the messages that a plain exclusive queue delivers with no-ack, so they are accepted together.
func TestExclusiveQueueGathersAcks(t *testing.T) {
	const messages = 5
	limited := amqp.Table{}.With("x-max-length", int32(9))
	for _, c := range []struct {
		arguments amqp.Table
		gathers   bool
	}{{nil, true}, {limited, false}} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantCluster(t)
			s := d.nodes[0]
			conn := d.connectPublisher(s)
			name := d.declareUnnamed(conn, &amqp.QueueDeclare{Exclusive: true, Arguments: c.arguments})
			conn.Do(&amqp.BasicConsume{Queue: name, NoAck: true})
			time.Sleep(time.Second)
			inFlight := func() int64 {
				synctest.Wait()
				id := s.Image().Topic(routing.Name{VHost: "/", Name: name}.Topic()).ID
				for _, p := range s.manager.Partitions() {
					if p.ID.Topic == id {
						return p.Delivery().Depths()[0].InFlight
					}
				}
				return -1
			}
			most := int64(0)
			for range messages {
				d.must(conn.Publish(amqpclient.Message{Key: name, Body: "m"}))
				d.wantDelivery(conn, "m")
				most = max(most, inFlight())
			}
			if most > 1 != c.gathers {
				t.Errorf("with %v, up to %d messages are in flight", c.arguments, most)
			}
			if time.Sleep(time.Second); inFlight() != 0 {
				t.Errorf("with %v, %d messages stay in flight", c.arguments, inFlight())
			}
		})
	}
}
