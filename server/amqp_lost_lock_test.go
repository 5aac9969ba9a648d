package server

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

// holdMessage returns a client with an unacknowledged message of a new queue.
func holdMessage(t *testing.T, s *Server, name string) amqpNode {
	t.Helper()
	n := connectAMQP(t, s)
	n.Do(&amqp.QueueDeclare{Queue: name, Durable: true})
	n.must(n.Publish(amqpclient.Message{Key: name, Body: "job"}))
	if got := n.Do(&amqp.BasicGet{Queue: name}); got.Body != "job" {
		t.Fatalf("got %q", got.Body)
	}
	return n
}

// endLocks resets the group of a queue to its first message.
func endLocks(t *testing.T, s *Server, name string) {
	t.Helper()
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = name
	req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: name, Partitions: make([]kmsg.AlterShareGroupOffsetsRequestTopicPartition, 1)},
	}
	resp, err := req.RequestWith(t.Context(), s.Client(s.self()))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAMQPLostLock(t *testing.T) {
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	t.Run("a reject closes the connection", func(t *testing.T) {
		n := holdMessage(t, s, "rejected")
		endLocks(t, s, "rejected")
		n.Send(1, &amqp.BasicReject{Tag: 1})
		n.Send(1, &amqp.ChannelClose{})
		_, err := n.Reply()
		wantReplyCode(t, err, amqp.ConnectionForced)
	})
	t.Run("the reset closes the connection", func(t *testing.T) {
		n := holdMessage(t, s, "held")
		endLocks(t, s, "held")
		_, err := n.Reply()
		wantReplyCode(t, err, amqp.ConnectionForced)
	})
	t.Run("a purged message is no reason", func(t *testing.T) {
		n := holdMessage(t, s, "purged")
		_, err := n.queues.Purge(t.Context(), "purged")
		n.must(err)
		n.Send(1, &amqp.BasicReject{Tag: 1})
		n.Do(&amqp.ChannelClose{})
	})
}
