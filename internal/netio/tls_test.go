package netio

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// counted counts the writes to a connection.
type counted struct {
	net.Conn
	writes atomic.Int64
}

func (c *counted) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

func tlsPair(t *testing.T) (client, server *TLSConn, below *counted) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, InsecureSkipVerify: true,
	}
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close(); far.Close() })
	below = &counted{Conn: near}
	return TLSClient(below, config), TLSServer(far, config), below
}

// A large write needs few system calls, and arrives whole although it also begins the handshake.
func TestLargeWritesAreCollected(t *testing.T) {
	client, server, below := tlsPair(t)
	sent, received := make([]byte, 1<<20+7), make([]byte, 1<<20+7)
	if _, err := rand.Read(sent); err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = client.Write(sent) }()
	if _, err := io.ReadFull(server, received); err != nil || !bytes.Equal(sent, received) {
		t.Fatalf("other bytes arrived, %v", err)
	}
	if n := below.writes.Load(); n > 10 {
		t.Errorf("%d writes for a megabyte", n)
	}
}

// Small writes do not wait for a large one of another goroutine to be complete, and none is lost.
func TestWritersShareAConnection(t *testing.T) {
	client, server, _ := tlsPair(t)
	const writers, each = 4, 50
	total := 0
	for i := range each {
		total += writers * (1 + i*1000)
	}
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for i := range each {
				if _, err := client.Write(bytes.Repeat([]byte{byte(w)}, 1+i*1000)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	received := make([]byte, total)
	if _, err := io.ReadFull(server, received); err != nil {
		t.Error(err)
	}
	wg.Wait()
	for w := range writers {
		if n := bytes.Count(received, []byte{byte(w)}); n != total/writers {
			t.Errorf("%d bytes of writer %d, want %d", n, w, total/writers)
		}
	}
}

func TestWriteFailsWithTheConnection(t *testing.T) {
	client, server, below := tlsPair(t)
	go func() { _, _ = io.ReadFull(server, make([]byte, 1)); _ = below.Close() }()
	if _, err := client.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if _, err := client.Write(make([]byte, 1<<20)); err != nil {
			return
		}
	}
	t.Error("writes to a closed connection succeed")
}
