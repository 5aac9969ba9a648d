package membership

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"testing"

	"balsa/raft"
	"balsa/server/config"
	"balsa/server/node/peer"
)

func TestJudgeTheClusterOfTheData(t *testing.T) {
	own, other := joinAnswer{ClusterID: "own"}, joinAnswer{ClusterID: "other"}
	expects := joinAnswer{ClusterID: "other", Led: true, Peers: map[raft.NodeID]string{2: "here"}}
	leaderless := joinAnswer{ClusterID: "other", Peers: expects.Peers}
	elsewhere := joinAnswer{ClusterID: "other", Led: true, Peers: map[raft.NodeID]string{2: "there"}}
	for name, c := range map[string]struct {
		answers          []joinAnswer
		confirmed, ended bool
	}{
		"nobody answers":                 {},
		"new nodes":                      {answers: []joinAnswer{{}, {}}},
		"its own cluster":                {answers: []joinAnswer{own}, confirmed: true},
		"two old addresses were reused":  {answers: []joinAnswer{other, other}},
		"another expects it":             {answers: []joinAnswer{expects}, ended: true},
		"the peer has the wrong disk":    {answers: []joinAnswer{leaderless}},
		"two of five have the wrong one": {answers: []joinAnswer{expects, expects, own, own}},
		"an old address was reused":      {answers: []joinAnswer{elsewhere}},
	} {
		answers := map[string]joinAnswer{}
		for i, a := range c.answers {
			answers[fmt.Sprint(i)] = a
		}
		confirmed, err := placement{node: 2, address: "here"}.judge("own", answers)
		if confirmed != c.confirmed || (err != nil) != c.ended {
			t.Errorf("%s: confirmed %v, %v", name, confirmed, err)
		}
	}
}

// Nodes of two secure clusters refuse each other before they can compare the ids of their clusters.
func TestNodeOfAnotherSecureClusterIsAStranger(t *testing.T) {
	open := func() *peer.TLS {
		c, logger := config.Default(), slog.New(slog.DiscardHandler)
		c.Secure, c.DataDir, c.PeerListen = true, t.TempDir(), "127.0.0.1:0"
		if _, err := OpenSecure(&c, logger); err != nil {
			t.Fatal(err)
		}
		peerTLS, err := PeerTLS(&c, logger)
		if err != nil {
			t.Fatal(err)
		}
		return peerTLS
	}
	own, other := open(), open()
	l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if nc, err := l.Accept(); err == nil {
			_, _ = other.Accept(t.Context(), nc)
			_ = nc.Close()
		}
	}()
	address := l.Addr().String()
	answers, failures := askAbout(t.Context(), peer.Dialer{TLS: own}, placement{node: 1}, []string{address})
	answers["own"], answers["new"], answers["other"] = joinAnswer{ClusterID: "own"}, joinAnswer{}, joinAnswer{ClusterID: "other"}
	failures["down"] = net.ErrClosed
	if got := strangers("own", answers, failures); !slices.Equal(got, []string{address, "other"}) {
		t.Errorf("strangers: %v; failures: %v", got, failures)
	}
}
