package server

import (
	"slices"
	"testing"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/test/harness/amqpclient"
)

func TestAMQPTrafficIsThatOfAllNodesOrUnknown(t *testing.T) {
	nodes, stopLast := launchNodes(t, configWithAMQP)
	first, last := connectAMQP(t, nodes[0]), connectAMQP(t, nodes[2])
	first.Do(&amqp.ExchangeDeclare{Exchange: "shop", Type: "direct"},
		&amqp.QueueDeclare{Queue: "a"}, amqpclient.Bind("shop", "a", "paid"),
		&amqp.QueueDeclare{Queue: "b"}, amqpclient.Bind("shop", "b", "paid"))
	for _, n := range []amqpNode{first, last} {
		wantReplyCode(t, n.Publish(amqpclient.Message{Exchange: "shop", Key: "paid"}), 0)
		wantReplyCode(t, n.Publish(amqpclient.Message{Exchange: "shop", Key: "lost"}), amqp.NoRoute)
	}
	last.Do(&amqp.BasicGet{Queue: "a"}, &amqp.BasicRecover{Requeue: true}, &amqp.BasicGet{Queue: "a"})
	last.Send(1, &amqp.BasicAck{Tag: 2})
	last.Do(&amqp.BasicGet{Queue: "a", NoAck: true})

	send := nodes[1].Client(nodes[1].self()).Request
	traffic, err := routing.DescribeTraffic(t.Context(), send)
	e := traffic.Exchanges[routing.Name{VHost: "/", Name: "shop"}]
	if err != nil || e.In.Total != 4 || e.Out.Total != 4 || e.Unroutable().Total != 2 {
		t.Errorf("got %+v, %v; want 4 in, 4 out and 2 unroutable", traffic, err)
	}
	q := nodes[1].frontEnds.amqp.Traffic(t.Context()).Queues["a"]
	if q.Got.Total != 2 || q.GotNoAck.Total != 1 || q.Redelivered.Total != 1 || q.Acknowledged.Total != 1 {
		t.Errorf("got %+v; want 2 gets, 1 without ack, 1 redelivery and 1 ack", q)
	}

	stopLast()
	traffic, err = routing.DescribeTraffic(t.Context(), send)
	if err != nil || !slices.Equal(traffic.Silent, []int32{3}) || len(traffic.Exchanges) > 0 {
		t.Errorf("without node 3: got %+v, %v; want no counts", traffic, err)
	}
}
