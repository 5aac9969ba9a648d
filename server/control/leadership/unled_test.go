package leadership

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/raft"
)

func TestLeaderThatServesNothingSaysSo(t *testing.T) {
	id, ready := raft.GroupID{Partition: 1}, raft.Leadership{Leader: 1, Epoch: 3, Ready: true}
	for name, c := range map[string]struct {
		is   raft.Leadership // on node 1
		want log.Epoch       // 0: it reports nothing
	}{
		"it serves":        {ready, 0},
		"it stepped down":  {raft.Leadership{Leader: raft.NoNode, Epoch: 3}, 3},
		"it cannot commit": {raft.Leadership{Leader: 1, Epoch: 4}, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			table := newTable(1)
			table.Changed(id, ready)
			if table.Changed(id, c.is); len(table.notLed()) > 0 {
				t.Errorf("%s: reported before an election could end", name)
			}
			time.Sleep(unledGrace)
			if got := table.notLed()[id]; got != c.want {
				t.Errorf("%s: reported epoch %d, want %d", name, got, c.want)
			}
		})
	}
}
