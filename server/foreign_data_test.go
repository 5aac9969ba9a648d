package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"balsa/raft"
	"balsa/server/config"
)

func TestJudgeTheClusterOfTheData(t *testing.T) {
	own, other := joinAnswer{ClusterID: "own"}, joinAnswer{ClusterID: "other"}
	expects := joinAnswer{ClusterID: "other", Led: true, Peers: map[raft.NodeID]string{2: "here"}}
	leaderless := joinAnswer{ClusterID: "other", Peers: expects.Peers}
	elsewhere := joinAnswer{ClusterID: "other", Led: true, Peers: map[raft.NodeID]string{2: "there"}}
	for name, c := range map[string]struct {
		peers            int
		answers          []joinAnswer
		confirmed, ended bool
	}{
		"nobody answers":                 {peers: 3},
		"new nodes":                      {peers: 3, answers: []joinAnswer{{}, {}}},
		"its own cluster":                {peers: 3, answers: []joinAnswer{own}, confirmed: true},
		"most peers are of another":      {peers: 3, answers: []joinAnswer{other, other}, ended: true},
		"another expects it":             {answers: []joinAnswer{expects}, ended: true},
		"the peer has the wrong disk":    {peers: 3, answers: []joinAnswer{leaderless}},
		"two of five have the wrong one": {peers: 5, answers: []joinAnswer{expects, expects, own, own}},
		"an old address was reused":      {answers: []joinAnswer{elsewhere}},
	} {
		answers := map[string]joinAnswer{}
		for i, a := range c.answers {
			answers[fmt.Sprint(i)] = a
		}
		confirmed, err := placement{node: 2, address: "here", peers: c.peers}.judge("own", answers)
		if confirmed != c.confirmed || (err != nil) != c.ended {
			t.Errorf("%s: confirmed %v, %v", name, confirmed, err)
		}
	}
}

// The directory of a single node is a majority by itself. In a cluster whose other nodes are down,
// its node must not serve.
func TestDataOfASingleNodeWaitsForItsPeers(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen = t.TempDir(), "127.0.0.1:0"
	if err := runOnce(t, c.DataDir, 1); err != nil {
		t.Fatal(err)
	}
	for id := range int32(3) {
		l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if id == 0 {
			_ = l.Close() // the node takes this port
		}
		go func() {
			for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
				_ = nc.Close()
			}
		}()
		c.Peers = append(c.Peers, config.Peer{ID: id + 1, Address: l.Addr().String()})
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	s, err := New(c, slog.New(slog.NewTextHandler(writerFunc(func(line string) {
		if strings.Contains(line, "knows none of the other nodes") || strings.Contains(line, "msg=serving") {
			stop()
		}
	}), nil)))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Run(ctx); err != nil || s.isReady() {
		t.Errorf("served: %v, %v", s.isReady(), err)
	}
}

type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}
