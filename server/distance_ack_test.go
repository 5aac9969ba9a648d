package server

import (
	"testing"
	"testing/synctest"

	"balsa/protocol/amqp"
	"balsa/test/harness/amqpclient"
)

// The acquisition must not wait for the commit of earlier acknowledgements.
func TestNextDeliveryTakesOneCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 30
		d := newDistantCluster(t)
		d.connect(d.nodes[0]).Do(&amqp.QueueDeclare{Queue: "jobs"})
		s := d.leaderOf("jobs")
		c := d.connect(s)
		for range messages + 1 {
			d.must(c.Publish(amqpclient.Message{Key: "jobs", Body: "job"}))
		}
		c.Do(&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "jobs"})
		d.wantDelivery(c, "job")
		d.wantTrips(s, "working off the queue", messages+1, func() {
			for tag := range uint64(messages) {
				c.Send(1, &amqp.BasicAck{Tag: tag + 1})
				d.wantDelivery(c, "job")
			}
		})
	})
}
