package amqp

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/netio"
	"balsa/protocol/rules/bounds"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer/peertest"
	"balsa/server/queue/push"
)

// A delivery waits behind other output. The node renews no lease meanwhile, as if it stood still.
func TestOutputEndsWithTheLease(t *testing.T) {
	for _, test := range []struct {
		brokers raft.NodeID
		pause   time.Duration
		want    string
	}{
		{3, push.LeaseTime / 2, "earlier delivery"},
		{3, push.LeaseTime, "earlier "},
		{1, push.LeaseTime, "earlier delivery"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var guard *bounds.Guard
			image := metadata.NewImage()
			for id := range test.brokers {
				image.Brokers[id] = metadata.Broker{}
			}
			leases := push.New(push.Config{
				Peers: new(peertest.Network).Node(raft.NoNode), Image: func() *metadata.Image { return image },
			})
			s := &Server{Config: Config{Push: leases}, life: t.Context(), outbound: guard.Ledger(bounds.AMQPMessages)}
			near, client := net.Pipe()
			c := newConn(s, &netio.Accepted{Conn: near, Cut: func() { _ = near.Close() }})

			c.mu.Lock()
			c.write(func(b []byte) []byte { return append(b, "earlier "...) })
			c.mu.Unlock()
			synctest.Wait()
			c.mu.Lock()
			c.output.delivered = time.Now()
			c.write(func(b []byte) []byte { return append(b, "delivery"...) })
			c.mu.Unlock()
			time.Sleep(test.pause)
			time.AfterFunc(time.Second, c.cut)
			if got, _ := io.ReadAll(client); string(got) != test.want {
				t.Errorf("%d brokers, a pause of %v: the client gets %q", test.brokers, test.pause, got)
			}
		})
	}
}
