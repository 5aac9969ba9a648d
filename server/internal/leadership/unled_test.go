package leadership

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft"
	"balsa/server/peer/peertest"
)

func TestLeaderThatServesNothingIsDisowned(t *testing.T) {
	id, ready := raft.GroupID{Partition: 1}, raft.Leadership{Leader: 1, Epoch: 3, Ready: true}
	for name, c := range map[string]struct {
		is    raft.Leadership // on node 1
		aside []raft.GroupID
		want  bool
	}{
		"it serves":        {is: ready},
		"it stepped down":  {is: raft.Leadership{Leader: raft.NoNode, Epoch: 3}, want: true},
		"it cannot commit": {is: raft.Leadership{Leader: 1, Epoch: 4}, want: true},
		"it is set aside":  {is: ready, aside: []raft.GroupID{id}, want: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			table, o := NewTable(1), newOutages(1, func() []raft.GroupID { return c.aside })
			o.notLed = table.notLed
			table.Changed(id, ready)
			if table.Changed(id, c.is); len(table.notLed()) > 0 {
				t.Errorf("%s: reported before an election could end", name)
			}
			time.Sleep(unledGrace)
			o.update(t.Context(), func() []raft.NodeID { return nil }, new(peertest.Network).Node(1))
			if o.disowns(id, ready) != c.want || o.Has(1, id) != (c.aside != nil) {
				t.Errorf("%s: disowned %t, out of service %t", name, o.disowns(id, ready), o.Has(1, id))
			}
			if c.aside == nil && o.disowns(id, raft.Leadership{Leader: 1, Epoch: 5, Ready: true}) {
				t.Errorf("%s: a later leadership is disowned", name)
			}
		})
	}
}
