package queue

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestDescribeFindsTheNextCoordinator(t *testing.T) {
	q := newQueue(t, nil)
	var conns sync.Map
	queues := New(q.connect(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil {
			conns.Store(c, nil)
		}
		return c, err
	})))
	if _, err := queues.Describe(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	if err := q.cluster.RemoveNode(q.cluster.CoordinatorFor("g")); err != nil {
		t.Fatal(err)
	}
	for c := range conns.Range { // a removed node of kfake still answers on its old connections
		_ = c.(net.Conn).Close()
	}
	if _, err := queues.Describe(t.Context(), "g"); err != nil {
		t.Errorf("after the coordinator has died: %v", err)
	}
}
