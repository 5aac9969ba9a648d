package bubble

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server"
	"balsa/server/metadata"
	"balsa/test/sim/internal/scale"
	"balsa/test/sim/internal/work"
)

const (
	// calmTime lets the work that follows a change end, such as the return of leaderships.
	calmTime = 15 * time.Second
	// idleTime is a multiple of the periods at which brokers repeat their messages.
	idleTime = 20 * time.Second
	// recoveryStep is the precision of the times of a recovery.
	recoveryStep = 10 * time.Millisecond
)

// Measure starts the cluster of a plan from scale.Plan, measures its costs, and stops it.
func (w *World) Measure(ctx context.Context) (scale.Figures, error) {
	f := scale.Figures{Nodes: w.plan.Nodes, Partitions: w.plan.Work[0].Partitions}
	w.Env.Begin(ctx)
	defer w.stopAll()
	for _, n := range w.memberNodes() {
		n.start()
	}
	for _, step := range []func(*scale.Figures) error{w.measureEmpty, w.measureIdle, w.measureFailover, w.measureRestart} {
		if _, err := w.await("the cluster is healthy", w.healthy); err != nil {
			return f, err
		}
		time.Sleep(calmTime)
		if err := step(&f); err != nil {
			return f, err
		}
	}
	if broken := w.Result().Violations; len(broken) > 0 {
		return f, errors.New(broken[0].Text)
	}
	return f, nil
}

// stopAll kills all nodes, and waits for their goroutines.
func (w *World) stopAll() {
	w.Env.Stop()
	for _, n := range w.memberNodes() {
		n.hold()
		n.end(n.process(), false)
	}
	eventually(func() bool { return w.running.Load() == 0 && leftGoroutines() == "" })
}

// measureEmpty measures a cluster without topics, and then creates the topic of the plan. The cost
// of a new topic is measured here, because the traffic of many idle partitions would hide it.
func (w *World) measureEmpty(f *scale.Figures) (err error) {
	f.Empty = w.idleRates()
	w.Env.Administer("admin", func(c *work.Client) {
		const topics = 20
		var names []string
		began, before := time.Now(), w.sentBytes()
		for i := 0; i < topics && err == nil; i++ {
			names = append(names, fmt.Sprint("new-", i))
			_, err = c.Admin().CreateTopic(c.Ctx, 1, int16(w.plan.Replicas), nil, names[i])
		}
		time.Sleep(100 * time.Millisecond) // the answer waits for the announcement at one broker only
		f.NewTopic = (w.sentBytes() - before - f.Empty.Bytes*float64(f.Nodes)*time.Since(began).Seconds()) / topics
		if err == nil {
			_, err = c.Admin().DeleteTopics(c.Ctx, names...)
		}
		if err == nil {
			_, err = c.Admin().CreateTopic(c.Ctx, int32(f.Partitions), int16(w.plan.Replicas), nil, w.plan.Work[0].Topic)
		}
	})
	return err
}

func (w *World) measureIdle(f *scale.Figures) (err error) {
	f.Idle = w.idleRates()
	w.measureNodes(f)
	f.Snapshot = len(w.newest().Image().Snapshot())
	w.Env.Administer("admin", func(c *work.Client) {
		var answer *kmsg.MetadataResponse
		if answer, err = kmsg.NewPtrMetadataRequest().RequestWith(c.Ctx, c.Kafka()); err == nil {
			f.Metadata = len(answer.AppendTo(nil))
		}
	})
	return err
}

// measureFailover kills a node that is not the controller, and starts it again later.
func (w *World) measureFailover(f *scale.Figures) (err error) {
	controller := w.newest().Controller()
	victim := w.node(int32(controller)%int32(f.Nodes) + 1)
	down := w.killNodes(victim)
	if f.Failover, err = down.await("all partitions have leaders", w.allLed); err != nil {
		return err
	}
	time.Sleep(calmTime)
	down.restart()
	f.Return, err = w.await("the node is back in sync", w.healthy)
	return err
}

func (w *World) measureRestart(f *scale.Figures) (err error) {
	down := w.killNodes(w.memberNodes()...)
	time.Sleep(restartDelay)
	down.restart()
	f.Restart, err = down.await("the cluster is healthy after its restart", w.healthy)
	return err
}

// outage is a set of nodes that were killed.
type outage struct {
	world    *World
	terms    int // the sum over the topic's partitions before the kill
	led      int // partitions that have lost their leader
	releases []func()
}

// killNodes ends the brokers of nodes as kill -9 does. They stay down until outage.restart.
func (w *World) killNodes(nodes ...*node) *outage {
	o := &outage{world: w}
	for _, l := range w.leaderships() {
		if o.terms += int(l.Epoch); slices.Contains(nodes, w.node(int32(l.Leader))) {
			o.led++
		}
	}
	for _, n := range nodes {
		w.Note("%s is killed", n.name)
		o.releases = append(o.releases, n.hold())
		n.end(n.process(), false)
	}
	return o
}

func (o *outage) restart() {
	for _, release := range o.releases {
		release()
	}
}

// await is World.await, and also counts the terms since the kill.
func (o *outage) await(what string, done func() bool) (scale.Recovery, error) {
	r, err := o.world.await(what, done)
	if err != nil {
		return r, err
	}
	terms := -o.terms
	for _, l := range o.world.leaderships() {
		terms += int(l.Epoch)
	}
	r.Terms = float64(terms) / float64(max(o.led, 1))
	return r, nil
}

// await returns the time and the traffic until done holds. It gives up after work.Timeout.
func (w *World) await(what string, done func() bool) (scale.Recovery, error) {
	began, before := time.Now(), w.sentBytes()
	for ; !done(); time.Sleep(recoveryStep) {
		if time.Since(began) > work.Timeout {
			return scale.Recovery{}, fmt.Errorf("waited %v in vain until %s", work.Timeout, what)
		}
	}
	w.Note("%s", what)
	return scale.Recovery{Took: time.Since(began), Bytes: (w.sentBytes() - before) / float64(w.plan.Nodes)}, nil
}

// leaderships returns the leaders of the partitions of the plan's topic, as one broker knows them.
func (w *World) leaderships() (all []raft.Leadership) {
	s, topic := w.newest(), w.topic(w.plan.Work[0].Topic)
	for number := range topic.Partitions {
		all = append(all, s.Leader(topic.ID, int32(number)))
	}
	return all
}

// allLed reports whether each running broker knows a working leader of each partition and shard.
func (w *World) allLed() bool {
	return w.everywhere(func(s *server.Server, t *metadata.Topic, number int32) bool {
		known := s.Leader(t.ID, number)
		if known.Leader == raft.NoNode {
			return false
		}
		own := w.leadership(int32(known.Leader), raft.GroupID{Topic: t.ID, Partition: number})
		return own.Leader == known.Leader && own.Epoch == known.Epoch && own.Ready
	})
}

// healthy reports whether all brokers serve clients, know all leaders, and count all replicas as in
// sync. It looks into the brokers, because a client's rounds of requests would blur the time.
func (w *World) healthy() bool {
	for _, n := range w.memberNodes() {
		if b := n.serving.Load(); b == nil || !b.ready() {
			return false
		}
	}
	return w.everywhere(func(s *server.Server, t *metadata.Topic, number int32) bool {
		return !slices.ContainsFunc(t.Partitions[number].Replicas, func(n raft.NodeID) bool { return !s.InSync(n, t.ID, number) })
	}) && w.allLed()
}

// everywhere reports whether a condition holds at each running broker for each partition and shard.
func (w *World) everywhere(holds func(s *server.Server, t *metadata.Topic, number int32) bool) bool {
	topics := maps.Collect(w.newest().Image().Topics())
	for _, n := range w.memberNodes() {
		s := n.server()
		for _, t := range topics {
			for number := 0; s != nil && number < len(t.Partitions); number++ {
				if !holds(s, t, int32(number)) {
					return false
				}
			}
		}
	}
	return true
}
