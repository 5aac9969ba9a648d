package connect

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An isolated node names brokers that are down, and the client may pick those many times in a row.
func TestRequestGetsPastBrokersThatAreDown(t *testing.T) {
	const down = 7 // a client that doubles its pause gives up after six
	cluster, err := kfake.NewCluster(kfake.NumBrokers(down + 1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var refusals atomic.Int32
	c := Connection{Brokers: cluster.ListenAddrs()[:1], Timeout: 10 * time.Second, OnlyRecords: true}
	c.Profile = "none"
	c.Network = func(ctx context.Context, network, address string) (net.Conn, error) {
		if refusals.Add(-1) >= 0 {
			return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	client, err := c.Dial(t.Context(), kgo.MetadataMaxAge(time.Hour)) // no other request takes a refusal
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	refusals.Store(down)
	if _, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	if left := refusals.Load(); left >= 0 {
		t.Errorf("the request met only %d of %d brokers that are down", down-left, down)
	}
}
