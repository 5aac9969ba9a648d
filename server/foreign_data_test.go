package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"balsa/server/config"
	"balsa/test/harness"
)

// The directory of a single node is a majority by itself. In a cluster whose other nodes are down,
// its node must not serve.
func TestDataOfASingleNodeWaitsForItsPeers(t *testing.T) {
	c := config.Default()
	c.DataDir, c.Listen = t.TempDir(), "127.0.0.1:0"
	if err := runOnce(t, c.DataDir, 1); err != nil {
		t.Fatal(err)
	}
	ports, err := harness.FreePorts(3)
	if err != nil {
		t.Fatal(err)
	}
	for id := range int32(3) {
		l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", fmt.Sprint("127.0.0.1:", ports[id]))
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
	if err := s.Run(ctx); err != nil || s.stage.isReady() {
		t.Errorf("served: %v, %v", s.stage.isReady(), err)
	}
}

type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}
