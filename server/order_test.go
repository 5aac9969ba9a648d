package server

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/test/harness/amqpclient"
)

// sameJob returns a message with the id that all others have too.
func sameJob(key, body string) amqpclient.Message {
	return amqpclient.Message{Key: key, Body: body, Headers: amqp.Table{}.With("balsa.deduplication.id", "sync")}
}

func (d *distantCluster) create(spec queue.Spec) {
	d.Helper()
	spec.NoDeadLetters, spec.Partitions = true, max(spec.Partitions, 1)
	_, err := queue.New(d.nodes[0].Client(d.nodes[0].self())).Create(d.Context(), spec)
	d.must(err)
}

// follower returns a node that does not lead a queue.
func (d *distantCluster) follower(queue string) *Server { return d.nodes[d.leaderOf(queue).node%3] }

func (d *distantCluster) inFlight(name string) (n int64) {
	d.Helper()
	s := d.leaderOf(name)
	groups, err := queue.New(s.Client(s.self())).Describe(d.Context(), name)
	d.must(err)
	for _, p := range groups[name][name] {
		n += p.InFlight
	}
	return n
}

func TestJobAfterItsPredecessorIsNoDuplicate(t *testing.T) {
	ack := func(c *amqpclient.Conn, tag uint64) { c.Send(1, &amqp.BasicAck{Tag: tag}) }
	reject := func(c *amqpclient.Conn, tag uint64) { c.Send(1, &amqp.BasicReject{Tag: tag}) }
	for name, test := range map[string]struct {
		noAck, tx, otherChannel, otherConnection bool
		finish                                   func(*amqpclient.Conn, uint64)
	}{
		"ack":                     {finish: ack},
		"reject":                  {finish: reject},
		"automatic ack":           {noAck: true, finish: func(*amqpclient.Conn, uint64) {}},
		"transaction":             {tx: true, finish: ack},
		"another channel":         {otherChannel: true, finish: ack},
		"reject, another channel": {otherChannel: true, finish: reject},
		"another connection":      {otherConnection: true, finish: ack},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDistantCluster(t)
			d.create(queue.Spec{Name: "jobs", Unique: true})
			c := d.connect(d.follower("jobs"))
			publisher, job := c, sameJob("", "job")
			if job.Exchange = "amq.fanout"; test.otherConnection {
				publisher = d.connect(d.follower("jobs"))
				publisher.Do()
			}
			call := func(c *amqpclient.Conn, methods ...amqp.Method) {
				_, err := c.CallOn(1, methods...)
				d.must(err)
			}
			call(c, &amqp.ChannelOpen{}, &amqp.QueueDeclare{Queue: "results"},
				amqpclient.Bind(job.Exchange, "jobs", ""), &amqp.BasicConsume{Queue: "jobs", NoAck: test.noAck})
			if test.tx {
				call(c, &amqp.TxSelect{})
			}
			channel := uint16(1)
			if test.otherChannel {
				channel = 2
				_, err := c.CallOn(channel, &amqp.ChannelOpen{})
				d.must(err)
			}
			for tag := range uint64(5) {
				if publisher.Write(job.Frames(channel)); test.tx {
					call(c, &amqp.TxCommit{})
				}
				if _, err := c.Delivery(); err != nil {
					t.Fatalf("%s: run %d: %v", name, tag, err)
				}
				if test.otherChannel { // the settlement waits for this publish
					c.Write(amqpclient.Message{Key: "results"}.Frames(1))
				}
				if test.finish(c, tag+1); test.otherConnection {
					time.Sleep(roundTrip / 10)
				}
			}
		})
	}
}

func TestOrderedQueueTakesOneCommitForEachJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages = 10
		d := newDistantCluster(t)
		d.connect(d.nodes[0]).Do(&amqp.QueueDeclare{Queue: "jobs.fifo"})
		s := d.leaderOf("jobs.fifo")
		c := d.connect(s)
		for i := range messages + 1 {
			headers := amqp.Table{}.With("balsa.key", "ann").With("balsa.deduplication.id", string(rune('a'+i)))
			d.must(c.Publish(amqpclient.Message{Key: "jobs.fifo", Body: "job", Headers: headers}))
		}
		c.Do(&amqp.BasicConsume{Queue: "jobs.fifo"})
		d.wantDelivery(c, "job")
		d.wantTrips(s, "working off the queue", messages+1, func() {
			for tag := range uint64(messages) {
				c.Send(1, &amqp.BasicAck{Tag: tag + 1})
				d.wantDelivery(c, "job")
			}
		})
	})
}

// A worker publishes a result and acknowledges its job, without waiting for confirms.
func TestAlternatingPublishesAndAcksShareCommits(t *testing.T) {
	for _, results := range []string{"results", "jobs"} {
		synctest.Test(t, func(t *testing.T) {
			const messages = 100
			d := newDistantCluster(t)
			c := d.connect(d.nodes[0])
			c.Do(&amqp.QueueDeclare{Queue: "jobs"}, &amqp.QueueDeclare{Queue: "results"})
			c.Write(slices.Repeat(amqpclient.Message{Key: "jobs", Body: "job"}.Frames(1), messages))
			time.Sleep(time.Second)
			c = d.connect(d.nodes[0])
			c.Do(&amqp.BasicConsume{Queue: "jobs"})
			for range messages {
				d.wantDelivery(c, "job")
			}
			d.wantTrips(d.nodes[0], "passing jobs on to "+results, 20, func() {
				for tag := range uint64(messages) {
					c.Write(amqpclient.Message{Key: results}.Frames(1))
					c.Send(1, &amqp.BasicAck{Tag: tag + 1})
				}
				c.Send(1, &amqp.QueueDeclare{Queue: results, Passive: true})
				for declared := false; !declared; {
					a, err := c.Reply()
					d.must(err)
					_, declared = a.Method.(*amqp.QueueDeclareOK)
				}
			})
		})
	}
}

// The ack would otherwise be stored while the result can still be lost. The ack's own queue fails over then,
// which must delay the next publish, and not stop it.
func TestSettlementsAndPublishesWaitForEachOtherThroughFailovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		names := map[*Server]string{}
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			d.create(queue.Spec{Name: name})
			names[d.leaderOf(name)] = name
		}
		jobs, results := names[d.nodes[1]], names[d.nodes[2]]
		c := d.connect(d.nodes[0])
		for range 2 {
			d.must(c.Publish(amqpclient.Message{Key: jobs, Body: "job"}))
		}
		c.Do(&amqp.BasicConsume{Queue: jobs})
		d.wantDelivery(c, "job")
		d.wantDelivery(c, "job")

		d.must(d.nodes[0].contact.Confirm(t.Context()))
		d.silent.Store(3)
		c.Write(amqpclient.Message{Key: results}.Frames(1))
		c.Send(1, &amqp.BasicAck{Tag: 1})
		time.Sleep(15 * roundTrip)
		p, err := d.nodes[1].manager.Get(d.partitionOf(jobs).Topic, 0)
		if d.must(err); p.Delivery().Done(0) {
			t.Error("the ack has overtaken the publish")
		}
		_, err = c.Reply()
		d.must(err)
		d.silent.Store(0)
		time.Sleep(time.Minute)

		d.silent.Store(int32(d.leaderOf(jobs).node))
		c.Send(1, &amqp.BasicAck{Tag: 2})
		d.must(c.Publish(amqpclient.Message{Key: results}))
		if n := d.inFlight(jobs); n != 0 {
			t.Errorf("the publish has overtaken %d acks", n)
		}
		d.silent.Store(0)
	})
}

func TestCloseWaitsForTheCommitOfAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		d.create(queue.Spec{Name: "jobs"})
		p, err := d.leaderOf("jobs").manager.Get(d.partitionOf("jobs").Topic, 0)
		d.must(err)
		for i, closes := range []amqp.Method{&amqp.ChannelClose{}, &amqp.ConnectionClose{}} {
			c := d.connect(d.follower("jobs"))
			d.must(c.Publish(amqpclient.Message{Key: "jobs", Body: "job"}))
			c.Do(&amqp.BasicGet{Queue: "jobs"})
			c.Send(1, &amqp.BasicAck{Tag: 1})
			_, err := c.CallOn(uint16(1-i), closes)
			if d.must(err); !p.Delivery().Done(log.Offset(i)) {
				t.Errorf("%s does not wait", amqp.IDOf(closes))
			}
		}
	})
}

func TestSingleActiveConsumerWithAHigherPriorityTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		low, high, publisher := d.connect(d.nodes[0]), d.connect(d.nodes[1]), d.connect(d.nodes[2])
		arguments := amqp.Table{}.With("x-queue-type", "quorum").With("x-single-active-consumer", true)
		low.Do(&amqp.QueueDeclare{Queue: "jobs", Durable: true, Arguments: arguments})
		low.Do(&amqp.BasicConsume{Queue: "jobs"})
		send := func(body string) {
			d.must(publisher.Publish(amqpclient.Message{Key: "jobs", Body: body}))
			time.Sleep(time.Second)
		}
		send("first")
		d.wantDelivery(low, "first")
		high.Do(&amqp.BasicConsume{Queue: "jobs", Consumer: "c", Arguments: amqp.Table{}.With("x-priority", int32(5))})
		send("second")
		if n := d.inFlight("jobs"); n != 1 {
			t.Errorf("%d messages are in flight before the first consumer has finished", n)
		}
		low.Send(1, &amqp.BasicAck{Tag: 1})
		d.wantDelivery(high, "second")
		high.Send(1, &amqp.BasicAck{Tag: 1})
		high.Do(&amqp.BasicCancel{Consumer: "c"})
		send("third")
		d.wantDelivery(low, "third")
	})
}
