package server

import (
	"log/slog"
	"net"
	"testing"

	"balsa/server/platform"
)

// Some clients resolve localhost to ::1 and others to 127.0.0.1, and a machine may have only one of
// them.
func TestListenOnLocalhost(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	sockets, err := listen(platform.OS(), "localhost:0", logger)
	if err != nil {
		t.Fatal(err)
	}
	want := 1
	if probe, err := net.Listen("tcp", "[::1]:0"); err == nil {
		_ = probe.Close()
		want = 2
	}
	if len(sockets) != want {
		t.Errorf("%d sockets for localhost, want %d", len(sockets), want)
	}
	taken := sockets[0].Addr().(*net.TCPAddr)
	for _, socket := range sockets {
		if at := socket.Addr().(*net.TCPAddr); at.Port != taken.Port || !at.IP.IsLoopback() {
			t.Errorf("a socket on %v beside %v", at, taken)
		}
	}
	if _, err := listen(platform.OS(), taken.String(), logger); err == nil {
		t.Error("an address that is taken was listened on")
	}
	// If another process uses the second address of localhost, the broker still starts.
	if want == 2 {
		_ = sockets[0].Close()
		again, err := listen(platform.OS(), "localhost:"+portOf(taken), logger)
		if err != nil || len(again) != 1 {
			t.Fatalf("%d sockets, %v; want the one that is free", len(again), err)
		}
		_ = again[0].Close()
		_ = sockets[1].Close()
		return
	}
	_ = sockets[0].Close()
}

func portOf(address *net.TCPAddr) string {
	_, port, _ := net.SplitHostPort(address.String())
	return port
}
