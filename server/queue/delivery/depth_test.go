package delivery

import (
	"testing"

	"balsa/server/queue/share"
)

func TestFollowedBacklogChangesWhileItIsWorkedOff(t *testing.T) {
	f := newFixture(t)
	asFollower := func() int64 {
		follow := func(following bool) {
			f.log.mu.Lock()
			defer f.log.mu.Unlock()
			f.log.following = following
		}
		follow(true)
		defer follow(false)
		return f.engine.FollowedBacklog(group)
	}
	f.produce("a", "b")
	written := asFollower()
	if leader := f.engine.FollowedBacklog(group); leader != 0 || written == 0 || asFollower() != written {
		t.Errorf("the leader says %d, and a follower %d, then %d", leader, written, asFollower())
	}
	f.want("the first", f.acquire("m", 1), "0/1")
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
	if version := asFollower(); version == 0 || version == written {
		t.Errorf("version %d after a delivery, and %d before", version, written)
	}
	f.want("the second", f.acquire("m", 1), "1/1")
	if version := asFollower(); version != 0 {
		t.Errorf("version %d, although nothing waits", version)
	}
}
