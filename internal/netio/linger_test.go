package netio

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestDiscardOnCloseResets(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, secure := range []bool{false, true} {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		accepted, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if secure {
			c = TLSClient(c, nil)
		}
		DiscardOnClose(c)
		_ = c.Close()
		if _, err := accepted.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("TLS %t: the peer reads %v", secure, err)
		}
		_ = accepted.Close()
	}
}
