package server

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

// launchWithDisk runs a node whose disk the test fills and frees.
func launchWithDisk(t *testing.T) (_ *Server, setFull func(bool)) {
	const total, low = 100 << 30, 200 << 20
	var free atomic.Int64
	free.Store(total)
	p := platform.OS()
	p.DiskUsage = func(string) (int64, int64, error) { return total, free.Load(), nil }
	s, _ := launch(t, p, configWithAMQP(t))
	return s, func(full bool) {
		if free.Store(total); full {
			free.Store(low)
			until(t, "the disk is full", s.storage.disk.WasFull)
		}
	}
}

// A worker often publishes and consumes on one connection. Its acknowledgements free the disk, so
// they must pass its blocked publishes.
func TestAMQPFullDisk(t *testing.T) {
	for name, c := range map[string]struct{ queues, bytes int }{"one queue": {1, 10}, "fan-out": {10, 512 << 10}} {
		t.Run(name, func(t *testing.T) {
			s, setFull := launchWithDisk(t)
			n, body := connectAMQP(t, s), strings.Repeat("x", c.bytes)
			n.create(queue.Spec{Name: "jobs", Partitions: 1}, "1", "2", "3")
			for i := range c.queues {
				n.Do(&amqp.QueueDeclare{Queue: fmt.Sprint("results-", i)}, amqpclient.Bind("amq.fanout", "", ""))
			}

			setFull(true)
			n.Write(amqpclient.Message{Exchange: "amq.fanout", Body: body}.Frames(1))
			n.wantReplies("connection.blocked")
			_, err := n.CallOn(2, &amqp.ChannelOpen{}, &amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "jobs"})
			n.must(err)
			for _, job := range []string{"1", "2", "3"} {
				n.Send(2, &amqp.BasicAck{Tag: n.wantDelivery(job).Tag})
			}

			gone := connectAMQP(t, s)
			gone.Do()
			gone.Write(amqpclient.Message{Key: "results-0", Body: "given up"}.Frames(1))
			gone.wantReplies("connection.blocked")
			gone.Drop()
			until(t, "its connection has ended", func() bool { return len(s.frontEnds.amqp.Connections()) == 1 })

			setFull(false)
			n.wantReplies("connection.unblocked", "basic.ack")
			for i := range c.queues {
				n.wantBodies(fmt.Sprint("results-", i), body)
			}
		})
	}
}

// An ack may be about to free the disk, so it passes its channel's publish.
func TestAckPassesAPublishThatWaitsForTheDisk(t *testing.T) {
	s, setFull := launchWithDisk(t)
	n := connectAMQP(t, s)
	n.create(queue.Spec{Name: "jobs", Partitions: 1, MaxInFlight: 1}, "1", "2", "3")
	n.Do(&amqp.QueueDeclare{Queue: "results"}, &amqp.BasicConsume{Queue: "jobs"})
	first := n.wantDelivery("1")
	setFull(true)
	n.Write(amqp.AppendMethod(amqpclient.Message{Key: "results"}.Frames(1), 1, &amqp.BasicAck{Tag: first.Tag}))
	n.wantReplies("connection.blocked")
	n.Send(1, &amqp.BasicAck{Tag: n.wantDelivery("2").Tag})
	n.wantDelivery("3")
	setFull(false)
	n.wantReplies("connection.unblocked", "basic.ack")
}

func TestRefusalAfterFullDiskSparesOtherMessages(t *testing.T) {
	t.Parallel()
	s, setFull := launchWithDisk(t)
	n := connectAMQP(t, s)
	n.create(queue.Spec{Name: "short", Partitions: 1, Configs: map[string]string{
		queueing.ConfigMaxMessages: "2", queueing.ConfigOverflow: queueing.RejectPublish,
	}}, "first")
	setFull(true)
	blocked := func() bool {
		setFull(false)
		return true
	}
	results := n.queues.SendBlocking(t.Context(), "short", blocked, kgo.StringRecord("fits"), kgo.StringRecord("more"))
	if results[0].Err != nil || !errors.Is(results[1].Err, kafkaerr.QueueFull) {
		t.Errorf("got %v and %v, want only the second message refused", results[0].Err, results[1].Err)
	}
	n.wantBodies("short", "first", "fits")
}
