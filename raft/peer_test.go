package raft

import (
	"log/slog"
	"net"
	"strings"
	"testing"

	"balsa/internal/bytepool"
	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// A node with the addresses of another cluster must not exchange entries with it, in either
// direction.
func TestOtherClustersAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		caller, called string
		refused        bool
	}{
		"the same":              {caller: "a", called: "a"},
		"another":               {caller: "a", called: "b", refused: true},
		"the caller is new":     {called: "b"},
		"the one called is new": {caller: "a"},
		"both are":              {},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		host := func(node NodeID, cluster string, l net.Listener) *Host {
			h, err := NewHost(HostConfig{
				Node: node, Dir: t.TempDir(), Listener: l, Cluster: func() string { return cluster }, Logger: slog.New(slog.DiscardHandler), Timing: quick,
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = h.Close() })
			return h
		}
		host(2, c.called, l)
		caller := newPeer(host(1, c.caller, nil), 2)
		nc, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = caller.greet(nc, caller.host.directory.NewExchange(), link.ClassData)
		if refused := err != nil && strings.Contains(err.Error(), "has the data of cluster a"); refused != c.refused || err != nil && !refused {
			t.Errorf("%s: %v", name, err)
		}
		_ = nc.Close()
	}
}

// A node that is too old calls without a mark, and answers with that of its caller.
func TestOldNodesAreRefused(t *testing.T) {
	withRosterCluster(t, 1, func(t *testing.T, c *rosterCluster) {
		check := func(direction string, err error) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), "node 2 runs balsa 0.4 or earlier, and node 1") {
				t.Errorf("%s: %v", direction, err)
			}
		}
		_, err := testConn(c.dialSilently(t)).Greet(link.Hello{From: 2, To: 1, Incarnation: 77})
		check("the old node calls", err)

		near, far := net.Pipe()
		defer near.Close()
		go func() {
			defer far.Close()
			f, _ := link.ReadFrame(far, &bytepool.Pool{}, link.MaxFrame)
			h, _ := link.DecodeHello(f.Body)
			h.From, h.To = h.To, h.From
			f.Type, f.Body = f.Type|link.FrameResponse, wire.Append(nil, &h)
			_, _ = far.Write(frameBytes(f))
		}()
		h := c.nodes[0].host
		_, _, err = newPeer(h, 2).greet(near, h.directory.NewExchange(), link.ClassData)
		check("the old node answers", err)
	})
}
