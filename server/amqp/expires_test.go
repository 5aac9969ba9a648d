package amqp

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/queue/flow"
	"balsa/server/stats/queuestate"
)

// expiryWorld has a controller, and a queue with an x-expires of 9 s.
type expiryWorld struct {
	expiry

	image    *metadata.Image
	entry    *routing.Queue
	state    queuestate.Queue
	used     time.Time // as its leader knows
	follower bool
}

func newExpiryWorld(arguments amqp.Table) *expiryWorld {
	w := &expiryWorld{image: metadata.NewImage(), state: queuestate.Queue{Known: true, Group: "q"}}
	w.image.SetTopic(&metadata.Topic{Name: "q"})
	w.entry = &routing.Queue{Name: routing.Name{VHost: "/", Name: "q"}}
	w.entry.Arguments = arguments.With(routing.ArgExpires, int32(9000))
	w.put(w.entry)
	return w
}

func (w *expiryWorld) put(e routing.Entry) {
	next := *w.image
	next.Routing = next.Routing.Apply(routing.Change{Entry: e})
	w.image = &next
}

// round returns the queues that were due, and whether one is being deleted.
func (w *expiryWorld) round() ([]*metadata.Topic, bool) {
	now := time.Now()
	due := w.due(w.image, !w.follower, now)
	w.state.Idle = flow.Idle{All: now.Sub(w.used)}
	return due, len(w.decide(due, []queuestate.Queue{w.state}, now, now)) > 0
}

func TestExpiry(t *testing.T) {
	const never = 100
	routed := amqp.Table{}.With(routing.ArgDeadLetterExchange, "x")
	spare := func(w *expiryWorld) { w.put(&routing.Queue{Name: w.entry.Name, Spared: true}) }
	for name, c := range map[string]struct {
		arguments amqp.Table
		at6       func(*expiryWorld)
		want      int // the second of the deletion
	}{
		"unused":           {want: 10},
		"a worker":         {at6: func(w *expiryWorld) { w.used = time.Now() }, want: 16},
		"a declaration":    {at6: func(w *expiryWorld) { _ = w.renew(t.Context(), "q") }, want: 16},
		"a consumer":       {at6: func(w *expiryWorld) { w.put(&routing.Consumer{Queue: w.entry.Name}) }, want: never},
		"a silent leader":  {at6: func(w *expiryWorld) { w.state.Known = false }, want: never},
		"no controller":    {at6: func(w *expiryWorld) { w.follower = true }, want: never},
		"no group yet":     {at6: func(w *expiryWorld) { w.state.Group = "" }, want: 40},
		"a paused process": {at6: func(*expiryWorld) { time.Sleep(20 * time.Second) }, want: 36},
		"a new controller": {at6: func(w *expiryWorld) { w.due(w.image, false, time.Now()) }, want: 16},
		"another value of Used": {at6: func(w *expiryWorld) {
			w.put(&routing.Queue{Name: w.entry.Name, Arguments: w.entry.Arguments, Used: 7})
		}, want: 16},
		"a spared queue": {at6: spare, want: 12},
		"a spared queue with a silent leader": {at6: func(w *expiryWorld) {
			spare(w)
			w.state.Known = false
		}, want: never},
		"a dead letter": {routed, func(w *expiryWorld) { w.state.DeadLettering = 1 }, never},
		"a message that expires in time": {
			routed.With(routing.ArgMessageTTL, int32(9000)), func(w *expiryWorld) { w.state.Ready = 1 }, never,
		},
		"a message that expires later": {
			routed.With(routing.ArgMessageTTL, int32(9001)), func(w *expiryWorld) { w.state.Ready = 1 }, 10,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, begun := newExpiryWorld(c.arguments), time.Now()
			second := func() int { return int(time.Since(begun).Seconds()) }
			for ; second() < never; time.Sleep(time.Second) {
				if second() == 6 && c.at6 != nil {
					c.at6(w)
				}
				if _, deletes := w.round(); deletes {
					break
				}
			}
			if second() != c.want {
				t.Errorf("%s: deleted after %d s, want %d", name, second(), c.want)
			}
		})
	}
}

func TestLateRenewalWaitsForTheDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newExpiryWorld(nil)
		due, deletes := w.round()
		for ; !deletes; due, deletes = w.round() {
			time.Sleep(time.Second)
		}
		answered := make(chan error, 1)
		go func() { answered <- w.renew(t.Context(), "q") }()
		if synctest.Wait(); len(answered) > 0 {
			t.Fatal("the renewal was answered during the deletion")
		}
		if w.endDeletions(due); <-answered != nil {
			t.Error("the renewal has failed")
		}
	})
}

func TestAutoDeleteNeedsProof(t *testing.T) {
	idle := queuestate.Queue{Known: true, Idle: flow.Idle{Pollers: pollPause}}
	for name, c := range map[string]struct {
		verb     routing.Verb
		replicas int
		state    queuestate.Queue
		spared   bool
	}{
		"no worker":             {routing.Delete, 3, idle, false},
		"a worker":              {routing.Delete, 3, queuestate.Queue{Known: true}, true},
		"a silent leader":       {routing.Delete, 1, queuestate.Queue{}, true},
		"a failover":            {routing.Lose, 3, queuestate.Queue{}, true},
		"its only node is gone": {routing.Lose, 1, queuestate.Queue{}, false},
	} {
		topic := &metadata.Topic{Partitions: []metadata.Partition{{Replicas: make([]raft.NodeID, c.replicas)}}}
		if got := spares(c.verb, topic, c.state); got != c.spared {
			t.Errorf("%s: spared is %v", name, got)
		}
	}
}
