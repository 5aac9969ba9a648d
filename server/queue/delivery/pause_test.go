package delivery

import (
	"testing"

	"balsa/server/queue/share"
)

func TestPause(t *testing.T) {
	f := newFixture(t)
	f.produce("a")
	f.want("before the pause", f.acquire("m", 9), "0/1")
	w := f.wait("m")
	f.reconfigure(func(c *GroupConfig) { c.Paused = true })
	f.produce("b")
	f.want("handed over during the pause", f.handed(w))
	f.want("during the pause", f.acquire("m", 9))
	f.must(f.acknowledge("m", share.Accept, 0, 0, false).Wait(t.Context()))
	if r, err := f.engine.Report(group, 0); err != nil || !r.Paused {
		t.Errorf("the report is %+v, %v", r, err)
	}
	f.reconfigure(func(c *GroupConfig) { c.Paused = false })
	f.want("after the pause", f.acquire("m", 9), "1/1")
}
