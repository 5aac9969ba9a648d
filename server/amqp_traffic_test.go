package server

import (
	"testing"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

func TestAMQPTrafficIsThatOfTheNodesThatAreUp(t *testing.T) {
	nodes, stopLast := launchNodes(t, configWithAMQP)
	first, last := connectAMQP(t, nodes[0]), connectAMQP(t, nodes[2])
	first.Do(&amqp.ExchangeDeclare{Exchange: "shop", Type: "direct"},
		&amqp.QueueDeclare{Queue: "a"}, amqpclient.Bind("shop", "a", "paid"),
		&amqp.QueueDeclare{Queue: "b"}, amqpclient.Bind("shop", "b", "paid"))
	for _, n := range []amqpNode{first, last} {
		wantReplyCode(t, n.Publish(amqpclient.Message{Exchange: "shop", Key: "paid"}), 0)
		wantReplyCode(t, n.Publish(amqpclient.Message{Exchange: "shop", Key: "lost"}), amqp.NoRoute)
	}

	send := nodes[1].Client(nodes[1].self()).Request
	traffic, err := routing.DescribeTraffic(t.Context(), send)
	e := traffic.Exchanges[routing.Name{VHost: "/", Name: "shop"}]
	if err != nil || e.In.Total != 4 || e.Out.Total != 4 || e.Unroutable().Total != 2 {
		t.Errorf("got %+v, %v; want 4 in, 4 out and 2 unroutable", traffic, err)
	}

	stopLast()
	for nodes[1].leaders.Alive(3) && timers.Sleep(t.Context(), timers.RetryPause) {
	}
	traffic, err = routing.DescribeTraffic(t.Context(), send)
	e = traffic.Of(routing.Name{VHost: "/", Name: "shop"})
	if err != nil || len(traffic.Silent) > 0 || e.In.Total != 2 {
		t.Errorf("without node 3: got %+v, %v; want the 2 messages of node 1", traffic, err)
	}
}
