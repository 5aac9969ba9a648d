package amqpserver

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/rules/routing"
	"balsa/protocol/queue"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/config"
)

func TestOnlyAcknowledgementsLinger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ch, sent := &channel{conn: &conn{}, server: &Server{}}, make(chan int, 8)
		ch.server.settlements.flush = func(_ *channel, batch []settlement) { sent <- len(batch) }
		settle := func(kind queue.Kind, lingers bool) {
			ch.conn.mu.Lock()
			defer ch.conn.mu.Unlock()
			ch.queueSettlements(settlement{&delivery{lingers: lingers}, kind})
		}
		begun := time.Now()
		want := func(n int, at time.Duration) {
			t.Helper()
			if got := <-sent; got != n || time.Since(begun) != at {
				t.Fatalf("sent %d after %v, want %d after %v", got, time.Since(begun), n, at)
			}
		}
		settle(queue.Accept, true)
		settle(queue.Release, true)
		want(1, 0)
		settle(queue.Accept, false)
		want(1, 0)
		settle(queue.Accept, true)
		want(2, ackLinger)
		settle(queue.Accept, true)
		ch.awaitSettlements(t.Context())
		want(1, ackLinger)
	})
}

func TestNothingLingersIfDeliveriesWouldWait(t *testing.T) {
	image, q := cluster.NewImage(), &routing.Queue{Name: routing.Name{VHost: "/", Name: "q"}}
	image.Routing = image.Routing.Apply(routing.Change{Entry: q})
	resolver := cluster.NewResolver(new(config.Default()))
	_, configs := q.Configs()
	if image.GroupConfigs = map[string]map[string]string{"q": configs}; !mayLinger(resolver, image, "q") {
		t.Error("nothing lingers in a plain queue")
	}
	image.BrokerConfigs[raft.NoNode] = map[string]string{"group.share.partition.max.record.locks": "100"}
	if mayLinger(resolver, image, "q") {
		t.Error("acknowledgements linger although the broker allows few locks")
	}
	clear(image.BrokerConfigs)
	if configs["share.ordering"] = "key"; mayLinger(resolver, image, "q") {
		t.Error("acknowledgements linger in an ordered queue")
	}
}

func TestFinalAcknowledgementsLingerLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ch, sent := &channel{conn: &conn{}, server: &Server{}}, make(chan int, 8)
		ch.server.settlements.flush = func(_ *channel, batch []settlement) { sent <- len(batch) }
		for _, c := range []struct {
			final, others int
			want          time.Duration
		}{{2, 0, finalLinger}, {2, 1, ackLinger}, {maxLingering + 1, 0, ackLinger}} {
			time.Sleep(finalLinger) // for the timers of the case before
			begun := time.Now()
			ch.conn.mu.Lock()
			for i := range c.final + c.others {
				ch.queueSettlements(settlement{&delivery{lingers: true, final: i < c.final}, queue.Accept})
			}
			ch.conn.mu.Unlock()
			if n := <-sent; n != c.final+c.others || time.Since(begun) != c.want {
				t.Errorf("%+v: sent %d after %v", c, n, time.Since(begun))
			}
		}
	})
}
