package gateway

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOldBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		b.network.Node(2) // without the service
		for _, err := range []error{
			func() error { _, err := b.client.Request(t.Context(), produceTo(1)); return err }(),
			func() error {
				_, err := b.client.Broker(2).Request(t.Context(), kmsg.NewPtrDescribeLogDirsRequest())
				return err
			}(),
		} {
			if !errors.Is(err, ErrOldBroker) || !strings.Contains(err.Error(), "broker 2") {
				t.Errorf("%v", err)
			}
		}
	})
}

// A broker accepts links before it has its services.
func TestStartingBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBrokers(t)
		peers := b.network.Node(2)
		time.AfterFunc(time.Second, func() { New(Config{Node: 2, Trusted: true, Local: &local{b, 2}, Peers: peers}) })
		resp, err := b.client.Request(t.Context(), produceTo(0, 1))
		if err != nil {
			t.Fatal(err)
		}
		if got, asked := codes(t, resp), b.answered(); got[0] != 0 || got[1] != 0 || strings.Count(asked, "Produce") != 2 {
			t.Errorf("errors %v, answered %s", got, asked)
		}
	})
}
