package partition

import (
	"testing"

	"balsa/server/delivery"
)

func TestResumeWakesAWaitingFetch(t *testing.T) {
	f := newQueue(t, nil, map[string]string{"share.paused.t": "true"})
	f.enqueue(value("a"))
	f.acquireNone()
	w := f.offer(group, "m")
	awake([]*delivery.WaitingFetch{w})
	resumed := *f.image
	resumed.Version++
	resumed.GroupConfigs = map[string]map[string]string{}
	f.manager.Sync(&resumed)
	if len(w.C()) == 0 {
		t.Error("the fetch still waits")
	}
	f.want("after the pause", f.receive("m", 9), "a/1")
}
