package server

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/queue/push"
	"balsa/test/harness/amqpclient"
)

func TestLeaseDecidesAboutASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		c, other := d.connect(d.nodes[2]), d.connect(d.nodes[0])
		for _, name := range []string{"durable", "transient"} {
			c.Do(&amqp.QueueDeclare{Queue: name, Durable: name == "durable", AutoDelete: true})
			d.must(c.Publish(amqpclient.Message{Key: name, Body: "job"}))
			c.Do(&amqp.BasicConsume{Queue: name})
		}
		d.connect(d.nodes[2]).Do(&amqp.QueueDeclare{Queue: "exclusive", Exclusive: true})
		want := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			got, topology := "", d.nodes[0].Image().Routing
			for _, name := range []string{"durable", "transient", "exclusive"} {
				if topology.Queue(name) != nil {
					got += fmt.Sprintf("%s:%v ", name, topology.InUse(name))
				}
			}
			if got != want {
				t.Errorf("queues and their use: %q, want %q", got, want)
			}
		}
		const all = "durable:true transient:true exclusive:false "
		want(time.Minute, all)
		d.silent.Store(3)
		want(push.LeaseTime-time.Second, all)
		want(push.LeaseTime, "durable:false ")
		d.silent.Store(0)
		want(push.LeaseTime, "durable:false ")
		_, err := c.Reply()
		wantReplyCode(t, err, amqp.ConnectionForced)
		other.Do(&amqp.BasicConsume{Queue: "durable", Consumer: "c"})
		d.wantDelivery(other, "job")
		other.Do(&amqp.BasicCancel{Consumer: "c"})
		want(time.Second, "")
	})
}

// The node closes its connections, and is back before its lease ends. So it removes its consumers itself.
func TestIsolationDeletesNoDurableQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		c := d.connect(d.nodes[2])
		c.Do(&amqp.QueueDeclare{Queue: "jobs", Durable: true, AutoDelete: true}, &amqp.BasicConsume{Queue: "jobs"})
		d.silent.Store(3)
		_, err := c.Reply()
		wantReplyCode(t, err, amqp.ConnectionForced)
		d.silent.Store(0)
		time.Sleep(time.Minute)
		topic := routing.Name{VHost: "/", Name: "jobs"}.Topic()
		if topology := d.nodes[0].Image().Routing; topology.Queue(topic) == nil || topology.InUse(topic) {
			t.Error("the queue is gone, or its consumer is not")
		}
	})
}

// The node closes the connection because another queue has no leader. So the client has not left its own.
func TestLeaderlessQueueDeletesNoOtherDurableQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		d.create(queue.Spec{Name: "results", Replicas: 1})
		s := d.follower("results")
		c := d.connect(s)
		c.Do(&amqp.QueueDeclare{Queue: "jobs", Durable: true, AutoDelete: true}, &amqp.BasicConsume{Queue: "jobs"})
		_, err := c.CallOn(2, &amqp.ChannelOpen{})
		d.must(err)
		d.silent.Store(int32(d.leaderOf("results").node))
		c.Write(amqpclient.Message{Key: "results"}.Frames(2))
		time.Sleep(time.Minute)
		_, err = c.Reply()
		wantReplyCode(t, err, amqp.InternalError)
		d.silent.Store(0)
		time.Sleep(time.Minute)
		if topology := s.Image().Routing; topology.Queue("jobs") == nil || topology.InUse("jobs") {
			t.Error("the queue is gone, or its consumer is not")
		}
	})
}

func TestDirectReplyWaitsForANodeWithALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const replyTo = "amq.rabbitmq.reply-to"
		d := newDistantCluster(t)
		s := d.nodes[d.nodes[0].leaders.Controller()%3]
		requester, responder := d.connect(s), d.connect(d.nodes[s.node%3])
		requester.Do(&amqp.QueueDeclare{Queue: "rpc"}, &amqp.BasicConsume{Queue: replyTo, NoAck: true})
		properties := map[amqp.Property]string{amqp.ReplyTo: replyTo}
		d.must(requester.Publish(amqpclient.Message{Key: "rpc", Properties: properties}))
		request := responder.Do(&amqp.BasicGet{Queue: "rpc"})
		address := request.Properties.Get(amqp.ReplyTo)
		time.Sleep(time.Second)
		d.silent.Store(int32(s.node))
		for d.nodes[s.node%3].leaders.Alive(s.node) {
			time.Sleep(roundTrip)
		}
		responder.Do(&amqp.QueueDeclare{Queue: address, Passive: true})
		time.AfterFunc(roundTrip, func() { d.silent.Store(0) })
		d.must(responder.Publish(amqpclient.Message{Key: address, Body: "reply"}))
		d.wantDelivery(requester, "reply")
	})
}
