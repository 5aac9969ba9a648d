package server

import (
	"slices"
	"testing"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

// Each way into a queue must find its topic, although the client's names lack the hash.
func TestAMQPVHostWithAHash(t *testing.T) {
	t.Parallel()
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	<-s.Ready()
	c := amqpclient.Connect(t, amqpclient.Options{Address: s.AMQPAddr(), VHost: "shop--eu"})
	c.Do(&amqp.QueueDeclare{Queue: "jobs", Durable: true}, amqpclient.Bind("amq.fanout", "jobs", ""))
	name := routing.Name{VHost: "shop--eu", Name: "jobs", Hashed: true}
	if s.Image().Topic(name.Topic()) == nil {
		t.Fatalf("there is no topic %s", name.Topic())
	}
	wantReplyCode(t, c.Publish(amqpclient.Message{Key: "jobs", Body: "direct"}), 0)
	wantReplyCode(t, c.Publish(amqpclient.Message{Exchange: "amq.fanout", Body: "bound"}), 0)
	if got := c.Drain("jobs"); !slices.Equal(got, []string{"direct", "bound"}) {
		t.Errorf("the queue has %q", got)
	}
}
