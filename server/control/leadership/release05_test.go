package leadership

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/timers"
	"balsa/raft"
	"balsa/server/node/nodes"
	"balsa/server/node/nodes/nodestest"
	"balsa/server/node/peer"
)

// Only the link between nodes 1 and 3 is broken. Nodes 2 and 3 run release 0.5.
func TestWitnessOfRelease05(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, group := nodestest.New(3, 3), raft.GroupID{Topic: [16]byte{1}}
		c.Cut(1, 3)
		c.Start(3)
		witness := c.Start(2)
		second := &View{Table: newTable(2), nodes: nodes.NewTable(witness, witness, c.Image)}
		second.record(3, leaderships{group: 4})
		peer.Handle(witness.Peers, hearsayService, second.serveHearsay05)
		answerAs05(witness.Peers)
		table, links := startTable(t, c, 1)
		first := &View{Table: newTable(1), nodes: table, peers: links.Peers}
		go timers.Every(t.Context(), tendInterval, func() { first.askWitnesses05(t.Context()) })
		time.Sleep(3 * time.Second)
		if l := first.get(group); !first.Alive(3) || l.Leader != 3 || l.Epoch != 4 {
			t.Errorf("hears of node 3: %t, leadership %+v", first.Alive(3), l)
		}
		c.Kill(3)
		time.Sleep(tendInterval + time.Millisecond)
		if first.Alive(3) {
			t.Error("node 3 outlives its death")
		}
	})
}

// answerAs05 answers for a node of release 0.5 that has no outages and a healthy disk.
func answerAs05(p *peer.Peers) {
	for service, answer := range map[uint8]string{
		peer.Outages: strings.Repeat("\x07", 16) + "\x01", peer.Health: "{}",
	} {
		p.HandleEncoded(service, func(context.Context, raft.NodeID, []byte) ([]byte, error) {
			return []byte(answer), nil
		})
	}
}
