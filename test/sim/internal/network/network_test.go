package network

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var clientIP, serverIP = netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")

const address = "10.0.0.2:9092"

type pair struct {
	*Network
	client, server *Host
	near, far      net.Conn
}

func withPair(t *testing.T, name string, test func(*testing.T, pair)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := pair{Network: New(time.Millisecond)}
			p.client, p.server = p.Boot(clientIP), p.Boot(serverIP)
			socket, _ := p.server.Listen(address)
			var err error
			if p.near, err = p.client.DialContext(t.Context(), "tcp", address); err != nil {
				t.Fatal(err)
			}
			p.far, _ = socket.Accept()
			test(t, p)
		})
	})
}

func (p pair) wantRead(t *testing.T, within time.Duration, want error) {
	t.Helper()
	p.near.SetReadDeadline(time.Now().Add(within))
	if _, err := p.near.Read(make([]byte, 1)); !errors.Is(err, want) {
		t.Errorf("read: got %v, want %v", err, want)
	}
}

func (p pair) wantDial(t *testing.T, want error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if _, err := p.client.DialContext(ctx, "tcp", address); !errors.Is(err, want) {
		t.Errorf("dial: got %v, want %v", err, want)
	}
}

func TestNetwork(t *testing.T) {
	withPair(t, "traffic counts at its sender", func(t *testing.T, p pair) {
		p.near.Write(make([]byte, 2*packetSize))
		p.near.Write(make([]byte, 1))
		there, back := p.Sent(clientIP, serverIP), p.Sent(serverIP, clientIP)
		if there != (Traffic{Writes: 2, Bytes: 2*packetSize + 1}) || back != (Traffic{}) {
			t.Errorf("got %+v there and %+v back", there, back)
		}
	})
	withPair(t, "more than a window arrives whole", func(t *testing.T, p pair) {
		sent := bytes.Repeat([]byte("0123456"), window)
		go func() {
			p.near.Write(sent)
			p.near.Close()
		}()
		if got, err := io.ReadAll(p.far); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("got %d of %d bytes: %v", len(got), len(sent), err)
		}
	})
	withPair(t, "a cut holds bytes back, even those of a closed connection", func(t *testing.T, p pair) {
		heal := p.Cut(serverIP, clientIP)
		p.far.Write([]byte{1})
		p.far.Close()
		p.wantRead(t, time.Minute, os.ErrDeadlineExceeded)
		p.wantDial(t, context.DeadlineExceeded)
		time.AfterFunc(time.Second, heal)
		p.wantRead(t, time.Minute, nil)
		p.wantRead(t, time.Minute, io.EOF)
	})
	withPair(t, "a delay", func(t *testing.T, p pair) {
		p.Delay(serverIP, clientIP, 2*time.Second)
		p.far.Write([]byte{1})
		p.wantRead(t, time.Second, os.ErrDeadlineExceeded)
		p.wantRead(t, 2*time.Second, nil)
	})
	withPair(t, "a kill is noticed at once", func(t *testing.T, p pair) {
		p.server.Kill()
		p.wantRead(t, time.Second, io.EOF)
		p.wantDial(t, syscall.ECONNREFUSED)
	})
	withPair(t, "a power cut is noticed after the next start", func(t *testing.T, p pair) {
		p.server.PowerOff()
		p.wantRead(t, time.Minute, os.ErrDeadlineExceeded)
		p.wantDial(t, context.DeadlineExceeded)
		p.Boot(serverIP)
		p.wantRead(t, time.Minute, syscall.ECONNRESET)
	})
	withPair(t, "a reset loses bytes", func(t *testing.T, p pair) {
		p.far.Write([]byte{1})
		p.Reset(serverIP, 1)
		p.wantRead(t, time.Second, syscall.ECONNRESET)
	})
	withPair(t, "a half-open connection ends with its keep-alive", func(t *testing.T, p pair) {
		p.Silence(serverIP, 1)
		p.far.Write([]byte{1})
		p.wantRead(t, time.Minute, os.ErrDeadlineExceeded)
		p.wantDial(t, nil)
		p.wantRead(t, keepAlive, syscall.ETIMEDOUT)
	})
}
