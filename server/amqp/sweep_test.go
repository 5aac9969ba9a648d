package amqp

import (
	"fmt"
	"testing"
	"time"

	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
)

func TestSweep(t *testing.T) {
	holderAt := func(node int32, number uint64) routing.Holder {
		return routing.Holder{Process: routing.Process{Node: node, Incarnation: [16]byte{1}}, Number: number}
	}
	own, closed := holderAt(1, 1), holderAt(1, 2)
	renews, answers, silent := holderAt(0, 1), holderAt(2, 1), holderAt(3, 1)
	for name, c := range map[string]struct {
		holder          routing.Holder
		follower, swept bool
	}{
		"an open connection":             {holder: own},
		"a closed connection":            {holder: closed, follower: true, swept: true},
		"a silent node with a lease":     {holder: renews},
		"an ended lease":                 {holder: answers, swept: true},
		"an ended lease, for a follower": {holder: silent, follower: true},
	} {
		image := metadata.NewImage()
		for node := range raft.NodeID(4) {
			image.Brokers[node] = metadata.Broker{Incarnation: [16]byte{1}}
		}
		q := routing.Name{VHost: "/", Name: "q"}
		image.SetTopic(&metadata.Topic{Name: "q"})
		image.Routing = image.Routing.Apply(routing.Change{Entry: &routing.Queue{Name: q, Exclusive: c.holder}})
		image.Routing = image.Routing.Apply(routing.Change{Entry: &routing.Consumer{Queue: q, ID: c.holder}})
		w := sweeper{
			own:   own.Process,
			holds: func(h routing.Holder) bool { return h == own },
			left:  func() []string { return nil },
			alive: func(node raft.NodeID) bool { return node == 2 },
			ended: func(watched map[routing.Process]bool) map[routing.Process]bool {
				delete(watched, renews.Process)
				return watched
			},
		}
		if ops := w.due(image, !c.follower); c.swept && (len(ops) != 2 || ops[1].Verb != routing.Lose) ||
			!c.swept && len(ops) > 0 {
			t.Errorf("%s: got %v", name, ops)
		}
	}
}

// A sweep looks at a consumer when its queue has changed or a consumer of it has ended, and then until the
// removal has worked.
func TestSweepFollowsTheChanges(t *testing.T) {
	for _, queues := range []int{10, 1000} {
		own, image := routing.Process{Node: 1}, metadata.NewImage()
		for i := range queues {
			q := routing.Name{VHost: "/", Name: fmt.Sprint("q", i)}
			image.SetTopic(&metadata.Topic{Name: q.Name})
			consumer := &routing.Consumer{Queue: q, ID: routing.Holder{Process: own, Number: uint64(i + 1)}}
			image.Routing = image.Routing.Apply(routing.Change{Entry: consumer})
		}
		var left []string
		looked, ended := 0, uint64(0)
		w := sweeper{
			own:   own,
			holds: func(h routing.Holder) bool { looked++; return h.Number != ended },
			left:  func() []string { return left },
			ended: func(map[routing.Process]bool) map[routing.Process]bool { return nil },
		}
		sweep := func(when string, wantLooked, wantRemovals int) {
			t.Helper()
			looked = 0
			if ops := w.due(image, true); looked != wantLooked || len(ops) != wantRemovals {
				t.Errorf("%d queues, %s: looked at %d consumers, and removes %v", queues, when, looked, ops)
			}
		}
		sweep("at first", queues, 0)
		sweep("idle", 0, 0)
		image = image.Apply(1, []metadata.Record{
			metadata.ConfigChanged{Scope: metadata.ScopeGroup, Group: "q1", Key: "k", Value: new("v")},
		})
		sweep("after a change", 1, 0)
		ended, left = 4, []string{"q3"}
		sweep("after a consumer has ended", 1, 1)
		left = nil
		sweep("after its removal has failed", 1, 1)
	}
}

func TestExclusiveQueueWithoutLeaderIsStranded(t *testing.T) {
	image, leads := metadata.NewImage(), false
	w := sweeper{own: routing.Process{Node: 1}, hasLeader: func(raft.GroupID) bool { return leads }}
	q := &routing.Queue{Name: routing.Name{VHost: "/", Name: "q"}, Exclusive: routing.Holder{Process: w.own}}
	image.Routing = image.Routing.Apply(routing.Change{Entry: q})
	image.SetTopic(&metadata.Topic{Name: "q"})
	w.lists.follow(image, w.own)
	for i, step := range []struct {
		leads bool
		want  int
	}{{false, 0}, {true, 0}, {false, 0}, {false, 1}} {
		leads = step.leads
		if got := w.stranded(time.Unix(0, int64(i)*int64(strandedAfter))); len(got) != step.want {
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
