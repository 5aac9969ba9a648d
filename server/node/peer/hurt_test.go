package peer

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/raft"
)

// hurtLink is a proxy that damages and cuts connections until it is mended.
type hurtLink struct {
	to     string
	mended atomic.Bool
	harm   atomic.Int64 // how often it did so

	mu     sync.Mutex // guards random
	random *rand.Rand
}

func (l *hurtLink) roll(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.random.IntN(n)
}

func (l *hurtLink) serve(listener net.Listener) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", l.to)
		if err != nil {
			near.Close()
			continue
		}
		go l.copy(near, far)
		go l.copy(far, near)
	}
}

func (l *hurtLink) copy(to, from net.Conn) {
	defer to.Close()
	defer from.Close()
	b := make([]byte, 4096)
	for {
		n, err := from.Read(b)
		if err != nil {
			return
		}
		if !l.mended.Load() {
			switch l.roll(40) {
			case 0: // a bit flips
				b[l.roll(n)] ^= 1 << l.roll(8)
				l.harm.Add(1)
			case 1: // the connection breaks within a frame
				_, _ = to.Write(b[:l.roll(n)])
				l.harm.Add(1)
				return
			}
		}
		if _, err := to.Write(b[:n]); err != nil {
			return
		}
	}
}

// Over a network that damages bytes and cuts connections, a call with TLS gets the right answer or
// an error. When the network is mended, calls succeed again.
func TestCallsOverAHurtNetwork(t *testing.T) {
	ca := newCA(t, "ours")
	var logged logText
	server := newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/1"), ca.file(t), &logged)
	caller := newTLS(t, true, ca.issue(t, -day, day, "balsa://broker/2"), ca.file(t), &logged)
	link := &hurtLink{to: listen(t, server, &logged), random: rand.New(rand.NewPCG(1, 2))}
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	go link.serve(proxy)
	host, err := raft.NewHost(raft.HostConfig{
		Node: 2, Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		Dial: func(ctx context.Context, node raft.NodeID, _ int) (net.Conn, error) {
			return (Dialer{TLS: caller}).Dial(ctx, proxy.Addr().String(), node)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	host.Connect(1)
	peers := New(host, slog.New(slog.DiscardHandler))

	answered, failed := 0, 0
	call := func(i int) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		sent := make(Errors, 500+i%500)
		sent[i%len(sent)] = kerr.NotLeaderForPartition
		got, err := Call(ctx, peers, 1, echo, sent)
		if err != nil {
			return err
		}
		if fmt.Sprint(got) != fmt.Sprint(sent) {
			t.Fatalf("call %d got the answer to another question", i)
		}
		return nil
	}
	for i := 0; link.harm.Load() < 15 || answered < 50; i++ {
		if call(i) == nil {
			answered++
		} else {
			failed++
			time.Sleep(time.Millisecond) // the link is down, and dialled again
		}
	}
	link.mended.Store(true)
	for i := 0; call(i) != nil; i++ {
		time.Sleep(time.Millisecond)
	}
	t.Logf("%d calls were answered, %d failed, and the network did harm %d times", answered, failed, link.harm.Load())
}
