package link

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"balsa/internal/netio"
	"balsa/log"
)

// BenchmarkShip sends records from a file to a peer that reads and drops them, with and without TLS.
func BenchmarkShip(b *testing.B) {
	const most = 1 << 20
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		b.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		b.Fatal(err)
	}
	config := &tls.Config{
		Certificates:       []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		InsecureSkipVerify: true, DynamicRecordSizingDisabled: true,
	}
	file, err := os.Create(filepath.Join(b.TempDir(), "records"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	if _, err := io.CopyN(file, rand.Reader, most); err != nil {
		b.Fatal(err)
	}
	for _, secure := range []bool{false, true} {
		for _, size := range []int64{1 << 10, 16 << 10, 128 << 10, most} {
			b.Run(fmt.Sprintf("tls=%t/%dKiB", secure, size>>10), func(b *testing.B) {
				near, far := loopback(b)
				if secure {
					near, far = netio.TLSClient(near, config), netio.TLSServer(far, config)
				}
				done := make(chan struct{})
				go func() {
					defer close(done)
					_, _ = io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{far}, make([]byte, 1<<20))
				}()
				c := plainConn(near)
				header := make([]byte, 65) // of an append
				b.SetBytes(size)
				b.ReportAllocs()
				for b.Loop() {
					records := &log.Slice{Bytes: size, Ranges: []log.Range{{File: file, Len: size}}}
					if err := c.write(FrameAppend, 1, header, records); err != nil {
						b.Fatal(err)
					}
				}
				_ = near.Close()
				<-done
			})
		}
	}
}

func loopback(b *testing.B) (near, far net.Conn) {
	b.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		b.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}
