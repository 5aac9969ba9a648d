package server

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/share"
	"balsa/test/harness/amqpclient"
)

// wantListed checks that commands see the group of a queue, when the background work has ended.
func (d *distantCluster) wantListed(name string) {
	d.Helper()
	time.Sleep(time.Second)
	groups, err := queue.New(d.nodes[0].Client(d.nodes[0].self())).Describe(d.Context(), name)
	if d.must(err); len(groups[name][name]) != 1 {
		d.Errorf("the coordinator lists %v for queue %s", groups, name)
	}
}

func TestDeclaringAgainTakesOneRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		for i, s := range d.nodes {
			c := d.connect(s)
			c.Do(&amqp.QueueDeclare{Queue: "jobs"})
			d.must(c.Publish(amqpclient.Message{Key: "jobs"}))
			for _, passive := range []bool{false, true} {
				d.wantTrips(s, "queue.declare", 1, func() {
					ok := c.Do(&amqp.QueueDeclare{Queue: "jobs", Passive: passive}).Method.(*amqp.QueueDeclareOK)
					if int(ok.Messages) != i+1 {
						t.Errorf("node %d counts %d messages, want %d", s.node, ok.Messages, i+1)
					}
				})
			}
		}
	})
}

func TestLeaderThatIsCutOffCountsNoMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		d.connect(d.nodes[0]).Do(&amqp.QueueDeclare{Queue: "jobs"})
		s := d.leaderOf("jobs")
		c := d.connect(s)
		c.Do(&amqp.QueueDeclare{Queue: "jobs"})
		d.must(s.contact.Confirm(t.Context()))
		d.silent.Store(int32(s.node))
		if a, err := c.Call(&amqp.QueueDeclare{Queue: "jobs"}); err == nil {
			t.Errorf("got %+v", a.Method)
		}
		d.silent.Store(0)
	})
}

// The first declaration ended after the partition had got its state.
func TestDeclarationCompletesAnInterruptedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		s := d.nodes[0]
		_, err := routing.Do(t.Context(), s.Client(s.self()).Request, routing.Operation{
			Entry: &routing.Queue{Name: routing.Name{VHost: "/", Name: "jobs"}},
		})
		d.must(err)
		partitions := []metadata.TopicPartition{d.partitionOf("jobs")}
		d.must(s.remote.ShareStates.Initialize(t.Context(), "jobs", share.Epoch{}, partitions)[0])
		d.connect(s).Do(&amqp.QueueDeclare{Queue: "jobs"})
		d.wantListed("jobs")
	})
}

// Each declaration asks the coordinator in the background, and a monitor declares all the time.
func TestGetDoesNotWaitForOtherDeclarations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistantCluster(t)
		for _, s := range d.nodes {
			c, monitor := d.connect(s), d.connect(s)
			c.Do(&amqp.QueueDeclare{Queue: "jobs"})
			get := func() time.Duration {
				begun := time.Now()
				c.Do(&amqp.BasicGet{Queue: "jobs"})
				return time.Since(begun)
			}
			for range 3 {
				d.must(c.Publish(amqpclient.Message{Key: "jobs"}))
			}
			get() // opens the session
			time.Sleep(10 * roundTrip)
			alone := get()
			var polling sync.WaitGroup
			polling.Go(func() {
				for range 30 {
					monitor.Do(&amqp.QueueDeclare{Queue: "jobs", Passive: true})
				}
			})
			time.Sleep(10 * roundTrip)
			beside := get()
			if polling.Wait(); beside > alone+roundTrip {
				t.Errorf("basic.get at node %d takes %v beside a monitor, and %v alone", s.node, beside, alone)
			}
		}
	})
}
