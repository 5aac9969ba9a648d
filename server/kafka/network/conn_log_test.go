package network

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Clients repeat their mistakes. The log names each kind once.
func TestStrangersAreLoggedOnce(t *testing.T) {
	old := func(req kmsg.Request) string {
		req.SetVersion(2)
		return string(kmsg.NewRequestFormatter(kmsg.FormatterClientID("billing")).AppendRequest(nil, req, 1))
	}
	for sent, want := range map[string]string{
		"GET / HTTP/1.1\r\n\r\n":         "speaks HTTP",
		"SSH-2.0-OpenSSH\r\n":            "frame length",
		old(kmsg.NewPtrFetchRequest()):   `Fetch v2 of client id \"billing\", want v4`,
		old(kmsg.NewPtrProduceRequest()): `Produce v2 of client id \"billing\", want v3`,
	} {
		l, address, out := serve(t, newFakeBroker(), nil)
		for range 5 {
			c, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = io.WriteString(c, sent)
			_ = c.(*net.TCPConn).CloseWrite()
			_, _ = io.Copy(io.Discard, c) // until the broker has closed
			_ = c.Close()
		}
		if err := l.Shutdown(context.Background()); err != nil {
			t.Fatal(err)
		}
		text := out.String()
		if !strings.Contains(text, want) || strings.Count(text, "level=INFO")+strings.Count(text, "level=WARN") != 1 {
			t.Errorf("want one line with %s:\n%s", want, text)
		}
	}
}
