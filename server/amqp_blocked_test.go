package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"balsa/internal/amqp"
	"balsa/internal/platform"
	"balsa/protocol/queue"
	"balsa/test/harness/amqpclient"
)

func TestAMQPFullDisk(t *testing.T) {
	for name, c := range map[string]struct{ queues, bytes int }{"one queue": {1, 10}, "fan-out": {10, 512 << 10}} {
		t.Run(name, func(t *testing.T) {
			const total, low = 100 << 30, 200 << 20
			var free atomic.Int64
			free.Store(total)
			p := platform.OS()
			p.DiskUsage = func(string) (int64, int64, error) { return total, free.Load(), nil }
			s, _ := launch(t, p, configWithAMQP(t))
			n, body := connectAMQP(t, s), strings.Repeat("x", c.bytes)
			n.create(queue.Spec{Name: "jobs", Partitions: 1}, "1", "2", "3")
			for i := range c.queues {
				n.Do(&amqp.QueueDeclare{Queue: fmt.Sprint("results-", i)}, amqpclient.Bind("amq.fanout", "", ""))
			}

			free.Store(low)
			until(t, "the disk is full", s.storage.disk.WasFull)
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

			free.Store(total)
			n.wantReplies("connection.unblocked", "basic.ack")
			for i := range c.queues {
				n.wantBodies(fmt.Sprint("results-", i), body)
			}
		})
	}
}
