package gateway

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/node/peer"
)

func TestBrokerThatIsStillStarting(t *testing.T) {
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
			if !errors.Is(err, ErrStarting) || !strings.Contains(err.Error(), "broker 2") {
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

// A broker with older metadata would deny topics, groups and rights. It only keeps moving records,
// unless it is starting.
func TestBrokerWithOlderMetadata(t *testing.T) {
	for _, started := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			b := newBrokers(t)
			start := func(node raft.NodeID, version uint64) *Gateway {
				c := b.client.gateway.config
				c.Node, c.Local = node, &local{b, node}
				c.Peers = b.network.NodeWithState(node, peer.State{
					Version: func() uint64 { return version }, Started: func() bool { return started },
				})
				return New(c)
			}
			start(2, 9)
			client := start(1, 10).Client(caller)
			resp, err := client.Request(t.Context(), &kmsg.DescribeGroupsRequest{Groups: []string{"1"}})
			if err != nil {
				t.Fatal(err)
			}
			if g := resp.(*kmsg.DescribeGroupsResponse).Groups[0]; g.ErrorCode != kerr.CoordinatorNotAvailable.Code {
				t.Errorf("started %v: %+v", started, g)
			}
			want := map[bool]int16{false: kerr.LeaderNotAvailable.Code}[started]
			if resp, err = client.Request(t.Context(), produceTo(1)); err != nil || codes(t, resp)[1] != want {
				t.Errorf("started %v: %+v, %v", started, resp, err)
			}
		})
	}
}

// Brokers of the releases refuse later versions, so a rolling upgrade needs these.
func TestVersionsThatEarlierReleasesServe(t *testing.T) {
	for key, want := range map[kmsg.Key]int16{
		kmsg.ApiVersions: 4, kmsg.TxnOffsetCommit: 5, kmsg.DeleteGroups: 2,
		kmsg.StreamsGroupHeartbeat: 0, kmsg.StreamsGroupDescribe: 0,
	} {
		if got := lastVersion(key.Request()); got != want {
			t.Errorf("%s is sent in version %d, want %d", key.Name(), got, want)
		}
	}
}
