package network

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"
)

// BenchmarkFetch reads records of so many bytes with each request. The processor time is that of
// client and server.
func BenchmarkFetch(b *testing.B) {
	server, client := tlsConfigs(b)
	for _, test := range []struct {
		name     string
		security Security
		bytes    int
	}{{"plaintext/1MiB", Security{}, 1 << 20}, {"plaintext/400B", Security{}, 400}, {"TLS/1MiB", Security{TLS: server}, 1 << 20}} {
		b.Run(test.name, func(b *testing.B) {
			broker, security := newFakeBroker(), test.security
			withFile(b, broker, test.bytes)
			_, address, _ := serveSecure(b, broker, security, nil)
			c, err := net.Dial("tcp", address)
			if err != nil {
				b.Fatal(err)
			}
			if security.TLS != nil {
				c = tls.Client(c, client)
			}
			defer func() { _ = c.Close() }()
			request := encode(fetchRequest(0), 1)
			b.SetBytes(int64(test.bytes))
			before := processorTime(b)
			for b.Loop() {
				if _, err := c.Write(request); err != nil {
					b.Fatal(err)
				}
				if _, _, err := receive(c); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(processorTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

func processorTime(b *testing.B) int64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return u.Utime.Nano() + u.Stime.Nano()
}
