package amqpserver

import (
	"testing"
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/raft"
	"balsa/server/cluster"
)

func TestSweep(t *testing.T) {
	const never = time.Minute
	holderAt := func(node int32, incarnation byte, number uint64) routing.Holder {
		return routing.Holder{Process: routing.Process{Node: node, Incarnation: [16]byte{incarnation}}, Number: number}
	}
	own, closed := holderAt(1, 1, 1), holderAt(1, 1, 2)
	remote, restarted, silent := holderAt(2, 1, 1), holderAt(2, 9, 1), holderAt(3, 1, 1)
	killed := holderAt(0, 1, 1)
	single := amqp.Table{}.With(routing.ArgSingleActive, true)
	for name, c := range map[string]struct {
		exclusive, consumer routing.Holder
		arguments           amqp.Table
		follower, upgrading bool
		want                time.Duration
	}{
		"an open connection":            {exclusive: own, want: never},
		"a closed connection":           {exclusive: closed, follower: true},
		"a live node":                   {exclusive: remote, consumer: remote, want: never},
		"a restarted node":              {exclusive: restarted},
		"a silent node":                 {consumer: silent, want: deadAfter},
		"a silent node, for a follower": {consumer: silent, follower: true, want: never},
		"a single active consumer":      {consumer: silent, arguments: single, want: deadAfter},
		"one on a killed node":          {consumer: killed, arguments: single},
		"another on a killed node":      {consumer: killed, want: deadAfter},
		"one during an upgrade":         {consumer: killed, arguments: single, upgrading: true, want: 15 * time.Second},
	} {
		image := cluster.NewImage()
		if !c.upgrading {
			image.Features = map[string]int16{cluster.FeatureQueue: queueing.MarksLevel}
		}
		for node := range raft.NodeID(4) {
			image.Brokers[node] = cluster.Broker{Incarnation: [16]byte{1}}
		}
		q := &routing.Queue{Exclusive: c.exclusive, Arguments: c.arguments}
		if image.Routing = image.Routing.Apply(routing.Change{Entry: q}); c.consumer != (routing.Holder{}) {
			image.Routing = image.Routing.Apply(routing.Change{Entry: &routing.Consumer{ID: c.consumer}})
		}
		w := sweeper{
			own:     own.Process,
			holds:   func(h routing.Holder) bool { return h == own },
			alive:   func(node raft.NodeID) bool { return node != 3 && node != 0 },
			refuses: func(node raft.NodeID) bool { return node == 0 },
		}
		var got time.Duration
		for got < never && len(w.due(image, !c.follower, time.Unix(0, int64(got)))) == 0 {
			got += sweepInterval
		}
		if got != c.want {
			t.Errorf("%s: swept after %v, want %v", name, got, c.want)
		}
	}
}

func TestExclusiveQueueWithoutLeaderIsStranded(t *testing.T) {
	image, leads := cluster.NewImage(), false
	w := sweeper{own: routing.Process{Node: 1}, hasLeader: func(raft.GroupID) bool { return leads }}
	q := &routing.Queue{Name: routing.Name{VHost: "/", Name: "q"}, Exclusive: routing.Holder{Process: w.own}}
	image.Routing, image.TopicsByName["q"] = image.Routing.Apply(routing.Change{Entry: q}), &cluster.Topic{}
	for i, step := range []struct {
		leads bool
		want  int
	}{{false, 0}, {true, 0}, {false, 0}, {false, 1}} {
		leads = step.leads
		if got := w.stranded(image, time.Unix(0, int64(i)*int64(strandedAfter))); len(got) != step.want {
			t.Errorf("sweep %d finds %d queues, want %d", i, len(got), step.want)
		}
	}
}

func TestStopwatchRestarts(t *testing.T) {
	var w stopwatch[string]
	for second, want := range []time.Duration{0, time.Second, -1, 0} { // -1: the node answers
		if w.beginSweep(); want >= 0 && w.elapsed("node", time.Unix(int64(second), 0)) != want {
			t.Errorf("second %d: want %v", second, want)
		}
	}
}
