package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"balsa/server/config"
	"balsa/server/control/membership"
	"balsa/test/harness"
)

// runPair runs a cluster of two nodes with admin ports, ACLs and the user eve.
func runPair(t *testing.T) (nodes [2]*Server) {
	t.Helper()
	ports, err := harness.FreePorts(len(nodes))
	if err != nil {
		t.Fatal(err)
	}
	for i := range nodes {
		c := config.Default()
		c.NodeID, c.DataDir, c.Listen, c.AdminListen, c.Authorize = int32(i+1), t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", true
		c.SuperUsers, c.PeerTLS = []string{"User:root"}, config.PeerTLSOff
		for j, port := range ports {
			c.Peers = append(c.Peers, config.Peer{ID: int32(j + 1), Address: fmt.Sprint("127.0.0.1:", port)})
		}
		if nodes[i], err = New(c, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancelCause(context.WithoutCancel(t.Context()))
		context.AfterFunc(t.Context(), func() { stop(ErrClusterStops) })
		ended := make(chan error, 1)
		go func() { ended <- nodes[i].Run(ctx) }()
		t.Cleanup(func() { <-ended })
	}
	<-nodes[0].Ready()
	<-nodes[1].Ready()
	if err := membership.SetPassword(t.Context(), nodes[0].Client(nodes[0].self()), "eve", "secret"); err != nil {
		t.Fatal(err)
	}
	return nodes
}

// until calls done until it returns true.
func until(t *testing.T, what string, done func() bool) {
	t.Helper()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(time.Minute); !done(); <-ticker.C {
		if time.Now().After(end) {
			t.Fatal("waited in vain until " + what)
		}
	}
}

func TestAdminPortsOfACluster(t *testing.T) {
	nodes := runPair(t)
	t.Run("one session for all nodes", func(t *testing.T) { sessionAtAllNodes(t, nodes) })
	t.Run("ready when caught up", func(t *testing.T) {
		s := nodes[0]
		until(t, "the replicas have caught up", func() bool {
			status, _ := page(t, s, "/readyz?require=replicas")
			return status == http.StatusOK
		})
		until(t, "the probe fails", func() bool { // the next answer of a leader clears the marks
			s.leaders.Suspect(s.node)
			status, body := page(t, s, "/readyz?require=replicas")
			return status == http.StatusServiceUnavailable && strings.Contains(body, "have not caught up")
		})
		if status, body := page(t, s, "/readyz"); status != http.StatusOK {
			t.Errorf("a node that is behind serves no clients: %s", body)
		}
	})
}

func sessionAtAllNodes(t *testing.T, nodes [2]*Server) {
	send := func(s *Server, method, path string, cookies []*http.Cookie) (status int, set []*http.Cookie) {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.AdminAddr()+path, strings.NewReader("user=eve&password=secret"))
		if err != nil {
			t.Fatal(err)
		}
		r.Host = "balancer"
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		for _, cookie := range cookies {
			r.AddCookie(cookie)
		}
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode, resp.Cookies()
	}
	admits := func(s *Server, cookies []*http.Cookie) bool {
		status, _ := send(s, http.MethodGet, "/topics", cookies)
		return status == http.StatusOK
	}
	until(t, "both nodes know the user", func() bool { return nodes[0].sessionKey("eve") != nil && nodes[1].sessionKey("eve") != nil })
	_, first := send(nodes[0], http.MethodPost, "/login", nil)
	_, second := send(nodes[0], http.MethodPost, "/login", nil)
	if !admits(nodes[1], first) {
		t.Fatal("the other node does not know the session")
	}
	if send(nodes[1], http.MethodPost, "/logout", first); admits(nodes[0], first) || !admits(nodes[0], second) {
		t.Error("the logout at one node does not end just that session at the other")
	}
	if err := membership.SetPassword(t.Context(), nodes[1].Client(nodes[1].self()), "eve", "another"); err != nil {
		t.Fatal(err)
	}
	until(t, "a new password ends the session", func() bool { return !admits(nodes[0], second) && !admits(nodes[1], second) })
}
