package connect

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// A broker that answers late can still be used: the next call takes over the attempt of the first.
func TestDialerContinuesAttempts(t *testing.T) {
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	address := listener.Addr().String()
	d := newBrokerDialer(Connector{}, time.Minute)
	defer d.Close()
	d.timeout = 0
	_, err = d.DialContext(t.Context(), "tcp", address)
	if network, ok := errors.AsType[net.Error](err); !ok || !network.Timeout() {
		t.Fatalf("connecting to a hung broker: %v, want a timeout", err)
	}
	attempt := d.attempts[address][0]
	late, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(func(string, string) (net.Listener, error) { return listener, nil }))
	if err != nil {
		t.Fatal(err)
	}
	defer late.Close()
	<-attempt.done
	conn, err := d.DialContext(t.Context(), "tcp", address)
	if err != nil || conn != attempt.conn {
		t.Fatalf("the second call returned %v, %v; want the connection that the first began", conn, err)
	}
	_ = conn.Close()
}
