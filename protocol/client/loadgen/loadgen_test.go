package loadgen

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An open loop keeps its schedule through a stall: the records that were due meanwhile go out at
// once, and each carries the time at which it was due.
func TestPaceKeepsItsSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		pace := newPace(begin, 100)
		for n := range int64(5) {
			due := pace.wait(t.Context(), n)
			if want := begin.Add(time.Duration(n) * 10 * time.Millisecond); !due.Equal(want) || !time.Now().Equal(want) {
				t.Fatalf("record %d was due at %v and sent at %v, want %v", n, due.Sub(begin), time.Since(begin), want.Sub(begin))
			}
		}
		time.Sleep(time.Second) // the stall
		stalled := time.Now()
		for n := int64(5); n < 50; n++ {
			due := pace.wait(t.Context(), n)
			if want := begin.Add(time.Duration(n) * 10 * time.Millisecond); !due.Equal(want) || !time.Now().Equal(stalled) {
				t.Fatalf("record %d was due at %v and sent at %v", n, due.Sub(begin), time.Since(begin))
			}
		}
	})
}

func TestMeterMeasuresFromTheIntendedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMeter()
		for i := range 100 {
			m.Done(10, time.Now().Add(-time.Duration(i+1)*time.Millisecond), nil)
		}
		m.Done(10, time.Time{}, nil)
		l := m.Latency()
		if l.P50 < 49 || l.P50 > 51 || l.P99 < 98 || l.P99 > 100 || l.Max < 99 || l.Max > 101 {
			t.Errorf("latency %+v of 1 to 100 ms", l)
		}
		if c := m.Counts(); c.Records != 101 || c.Bytes != 1010 {
			t.Errorf("%d records, %d bytes", c.Records, c.Bytes)
		}
	})
}

func TestPayloadsDiffer(t *testing.T) {
	values := newPayloads([]int{1000}, 1)
	seen := map[string]bool{}
	for range 20_000 {
		value := values.next()
		if len(value) != 1000 {
			t.Fatalf("a value of %d bytes", len(value))
		}
		seen[string(value[:16])] = true
	}
	if len(seen) < 8_000 {
		t.Errorf("only %d different values", len(seen))
	}
	if other := newPayloads([]int{1000}, 2); bytes.Equal(other.next(), newPayloads([]int{1000}, 1).next()) {
		t.Error("two producers send the same values")
	}
}

// newClient returns a client of a broker in memory, and that broker. Both run in the test's bubble.
func newClient(t *testing.T, options ...kgo.Opt) (*kgo.Client, *kfake.Cluster) {
	t.Helper()
	var network kfake.VirtualNetwork
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "load"), kfake.ListenFn(network.Listen))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(network.DialContext), kgo.DefaultProduceTopic("load"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client, cluster
}

func TestInterruptEndsALoadWhoseBrokerHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, cluster := newClient(t)
		cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			return nil, nil, true
		})
		ctx, interrupt := context.WithTimeout(t.Context(), time.Second+time.Millisecond)
		defer interrupt()
		m := NewMeter()
		if err := Produce(ctx, []*kgo.Client{client}, Load{Rate: 10, Sizes: []int{10}}, m); err != nil {
			t.Fatal(err)
		}
		if c := m.Counts(); c.Open != 11 || c.Records != 0 {
			t.Errorf("%+v, want 11 open records", c)
		}
	})
}

func TestInterruptedExchangeReadsWhatWasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := newClient(t, kgo.ConsumeTopics("load"), kgo.ProducerLinger(300*time.Millisecond))
		ctx, interrupt := context.WithTimeout(t.Context(), time.Second+time.Millisecond)
		defer interrupt()
		e := Exchange{
			Producers: []*kgo.Client{client}, Consumers: []*kgo.Client{client}, Wait: time.Minute,
			Load: Load{Rate: 10, Sizes: []int{StampSize}},
			Sent: NewMeter(), Received: NewMeter(),
		}
		if err := e.Run(ctx); err != nil {
			t.Fatal(err)
		}
		if sent, received := e.Sent.Counts().Records, e.Received.Counts().Records; sent != 11 || received != 11 {
			t.Errorf("sent %d and received %d records, want 11", sent, received)
		}
	})
}
