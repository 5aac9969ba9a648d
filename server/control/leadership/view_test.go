package leadership

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/timers"
	"balsa/log"
	"balsa/raft"
	"balsa/server/node/nodes"
	"balsa/server/node/nodes/nodestest"
	"balsa/server/node/peer"
)

// startView starts a broker that answers and asks for leaderships, but announces none.
func startView(ctx context.Context, c *nodestest.Cluster, id raft.NodeID) *View {
	links := c.Start(id)
	table := nodes.NewTable(links, links, c.Image)
	transport := nodes.NewTransport(links, table)
	v := &View{Table: newTable(id), nodes: table, peers: links.PeersOver(transport, table.Process)}
	peer.Handle(v.peers, leadersService, v.serve)
	reporter := nodes.NewReporter(nodes.Config{
		Table: table, Peers: v.peers, Replicas: func() (none nodes.Replicas) { return none },
		LeadsAny: func() bool { return false }, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	transport.Offer()
	go reporter.Run(ctx)
	go timers.Every(ctx, tendInterval, func() { v.askUnheard(ctx) })
	return v
}

func TestLeadersBehindABrokenLinkAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, group := nodestest.New(3, 3), raft.GroupID{Topic: [16]byte{1}}
		first := startView(t.Context(), c, 1)
		startView(t.Context(), c, 2)
		for epoch := range log.Epoch(3) { // node 3 restarts, and the link stays broken
			ctx, stop := context.WithCancel(t.Context())
			third := startView(ctx, c, 3)
			time.Sleep(time.Second)
			c.Cut(1, 3)
			leads := raft.Leadership{Leader: 3, Epoch: epoch + 1, Ready: true}
			third.Changed(group, leads)
			if time.Sleep(5 * time.Second); first.get(group) != leads {
				t.Errorf("node 1 knows %+v, not %+v", first.get(group), leads)
			}
			stop()
		}
	})
}
