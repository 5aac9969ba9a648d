package server

import (
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

func TestFrontEndsAgreeOnAQueueWithAnotherGroup(t *testing.T) {
	nodes, stopLast := launchNodes(t, configWithManagement)
	n := connectAMQP(t, nodes[0])
	api := managementClient{t, http.DefaultClient, "http://" + nodes[0].frontEnds.management.Addr()}
	_, err := n.queues.Create(t.Context(), queue.Spec{Name: "mail", Groups: []string{"workers"}, Partitions: 6})
	n.must(err)
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		n.must(n.queues.Send(t.Context(), "mail", &kgo.Record{Key: []byte(key)}).FirstErr())
	}
	for taken := 0; taken < 3; {
		messages, err := n.queues.Receive(t.Context(), "mail", queue.ReceiveOptions{Group: "workers", Max: 1})
		n.must(err)
		if taken += len(messages); len(messages) > 0 && taken < 3 {
			n.must(n.queues.Settle(t.Context(), queue.Accept, 0, messages[0].Receipt)[messages[0].Receipt])
		}
	}
	check := func() {
		t.Helper()
		ok := n.Do(&amqp.QueueDeclare{Queue: "mail", Passive: true}).Method.(*amqp.QueueDeclareOK)
		if ok.Messages != 2 {
			t.Errorf("a declaration counts %d messages, want 2", ok.Messages)
		}
		ready, inFlight, _, err := nodes[1].newSQSBridge().Length(t.Context(), nodes[1].self(), "mail")
		if ready != 2 || inFlight != 1 || err != nil {
			t.Errorf("SQS counts %d and %d in flight, %v; want 2 and 1", ready, inFlight, err)
		}
		api.want("GET queues/%2F/mail?columns=messages,message_stats.publish,message_stats.deliver_get,"+
			"message_stats.ack", 200, `{"message_stats":{"ack":2,"deliver_get":3,"publish":5},"messages":3}`)
	}
	check()
	stopLast()
	check()
}

func TestManagementAPITellsTheKindsOfDeliveries(t *testing.T) {
	s, _ := launch(t, platform.OS(), configWithManagement(t))
	n := connectAMQP(t, s)
	api := managementClient{t, http.DefaultClient, "http://" + s.frontEnds.management.Addr()}
	n.Do(&amqp.QueueDeclare{Queue: "a"})
	for range 3 {
		wantReplyCode(t, n.Publish(amqpclient.Message{Key: "a", Body: "m"}), 0)
	}
	n.Do(&amqp.BasicGet{Queue: "a"}, &amqp.BasicRecover{Requeue: true}, &amqp.BasicGet{Queue: "a"})
	n.Send(1, &amqp.BasicAck{Tag: 2})
	n.Do(&amqp.BasicGet{Queue: "a", NoAck: true}, &amqp.BasicConsume{Queue: "a", NoAck: true})
	n.wantDelivery("m")
	api.want("GET queues/%2F/a?columns=message_stats.get,message_stats.get_no_ack,message_stats.deliver,"+
		"message_stats.deliver_no_ack,message_stats.redeliver,message_stats.ack", 200,
		`{"message_stats":{"ack":1,"deliver":0,"deliver_no_ack":1,"get":2,"get_no_ack":1,"redeliver":1}}`)
}

func TestSingleActiveConsumerIsNamedAndAlone(t *testing.T) {
	nodes, _ := launchNodes(t, configWithManagement)
	first, second := connectAMQP(t, nodes[1]), connectAMQP(t, nodes[2])
	api := managementClient{t, http.DefaultClient, "http://" + nodes[0].frontEnds.management.Addr()}
	first.Do(&amqp.QueueDeclare{Queue: "a", Arguments: amqp.Table{}.With("x-single-active-consumer", true)},
		&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "a", Consumer: "first"})
	second.Do(&amqp.BasicConsume{Queue: "a", Consumer: "second"})
	api.want("GET queues/%2F/a?columns=single_active_consumer_tag", 200, `{"single_active_consumer_tag":"first"}`)
	api.want("GET consumers?columns=active,activity_status", 200,
		`[{"active":true,"activity_status":"single_active"},{"active":false,"activity_status":"waiting"}]`)
	for _, body := range []string{"1", "2"} {
		wantReplyCode(t, second.Publish(amqpclient.Message{Key: "a", Body: body}), 0)
	}
	tag := first.wantDelivery("1").Tag
	if got, err := first.queues.Receive(t.Context(), "a", queue.ReceiveOptions{Max: 1}); len(got) > 0 || err != nil {
		t.Errorf("a receive beside the active consumer gets %d messages, %v", len(got), err)
	}
	if stats, err := first.queues.Stats(t.Context(), "a"); err != nil || !stats[0].Reserved {
		t.Errorf("the statistics do not tell the reason: %+v, %v", stats, err)
	}
	first.Send(1, &amqp.BasicAck{Tag: tag})
	first.wantDelivery("2")
}

func TestAutoDeleteQueueStaysUnderAWorkerOfAnotherProtocol(t *testing.T) {
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	n := connectAMQP(t, s)
	n.Do(&amqp.QueueDeclare{Queue: "a", AutoDelete: true})
	wantReplyCode(t, n.Publish(amqpclient.Message{Key: "a"}), 0)
	held, err := n.queues.Receive(t.Context(), "a", queue.ReceiveOptions{Max: 1})
	n.must(err)
	n.Do(&amqp.BasicConsume{Queue: "a", Consumer: "c"}, &amqp.BasicCancel{Consumer: "c"})
	if ok := n.Do(&amqp.QueueDeclare{Queue: "a", Passive: true}).Method.(*amqp.QueueDeclareOK); ok.Consumers != 0 {
		t.Errorf("%d consumers remain", ok.Consumers)
	}
	n.must(n.queues.Settle(t.Context(), queue.Accept, 0, held[0].Receipt)[held[0].Receipt])
}
