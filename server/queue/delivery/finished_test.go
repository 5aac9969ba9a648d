package delivery

import (
	"testing"

	"balsa/server/queue/share"
)

func TestFinishedCountsOnlyTheWorkOfMembers(t *testing.T) {
	f := newFixture(t)
	f.produce("accepted", "rejected", "released", "purged")
	f.acquire("m", 3)
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
	f.must(f.acknowledge("m", share.Reject, 1, 1, false).Wait(t.Context()))
	f.must(f.acknowledge("m", share.Release, 2, 2, false).Wait(t.Context()))
	f.engine.AdvanceStart(4)
	if d := f.engine.Depths()[0]; d.Finished != 2 || d.Waiting != 0 {
		t.Errorf("%+v, want 2 finished", d)
	}
}
