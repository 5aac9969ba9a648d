package partition

import (
	"testing"

	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/delivery"
)

func TestResumeWakesAWaitingFetch(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.paused.t": "true"})
	f.enqueue(value("a"))
	f.acquireNone()
	w := f.offer(group, "m")
	awake([]*delivery.WaitingFetch{w})
	resumed := *f.image
	resumed.Version++
	resumed.SetGroupConfigs(group, nil)
	f.manager.Sync(&resumed)
	if len(w.C()) == 0 {
		t.Error("the fetch still waits")
	}
	f.want("after the pause", f.receive("m", 9), "a/1")
}

// A change of one queue's consumers looks at that queue alone.
func TestNewConsumerLooksAtOneQueue(t *testing.T) {
	for _, queues := range []int{10, 300} {
		m, before := newFullManager(t, queues, 1)
		after := before.Apply(before.Version+1, []metadata.Record{
			metadata.ConfigChanged{Scope: metadata.ScopeGroup, Group: "t7", Key: "k", Value: new("v")},
		})
		consumer := &routing.Consumer{Queue: routing.Name{VHost: "/", Name: "t7"}}
		after.Routing = after.Routing.Apply(routing.Change{Entry: consumer})
		if looked := m.wakeResumed(before, after); looked != 1 {
			t.Errorf("among %d queues: looked at %d", queues, looked)
		}
	}
}
