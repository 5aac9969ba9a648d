package main

import (
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/test/harness"
)

// loseCoordinators makes the brokers know no coordinator for as many lookups as the result counts.
func loseCoordinators(k *clitest.Kafka) (lookups *atomic.Int32) {
	lookups = new(atomic.Int32)
	k.Cluster.ControlKey(int16(kmsg.FindCoordinator), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		if lookups.Load() == 0 {
			return nil, nil, false
		}
		lookups.Add(-1)
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		for _, key := range req.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			none := kmsg.FindCoordinatorResponseCoordinator{Key: key, ErrorCode: kerr.CoordinatorNotAvailable.Code}
			resp.Coordinators = append(resp.Coordinators, none)
		}
		return resp, nil, true
	})
	return lookups
}

func TestGroupCommandsWaitForACoordinator(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.SeedTopics(1, "orders"))
	lookups := loseCoordinators(k)
	for _, command := range []string{
		"group reset-offsets billing --topic orders --to-earliest --execute",
		"group describe billing",
		"group delete billing --yes",
	} {
		lookups.Store(2)
		if k.Must("", strings.Fields(command)...); lookups.Load() > 0 {
			t.Errorf("%s has met no election", command)
		}
	}
	lookups.Store(1000)
	k.Try("", "group", "describe", "billing", "--timeout", "2s").Exits(cli.ExitFailed, "COORDINATOR_NOT_AVAILABLE")
}

func TestGroupListOutlivesABroker(t *testing.T) {
	t.Parallel()
	k := clitest.NewKafka(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	k.Must("", "group", "reset-offsets", "billing", "--topic", "orders", "--to-earliest", "--execute")
	var asked atomic.Bool
	k.Cluster.ControlKey(int16(kmsg.ListGroups), func(kmsg.Request) (kmsg.Response, error, bool) {
		asked.Store(true)
		return nil, nil, false
	})
	// The metadata has a dead broker until the first attempt.
	k.Cluster.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		for id, address := range []string{k.Brokers, harness.FreeAddress(t)} {
			at := netip.MustParseAddrPort(address)
			b := kmsg.MetadataResponseBroker{NodeID: int32(id), Host: at.Addr().String(), Port: int32(at.Port())}
			resp.Brokers = append(resp.Brokers, b)
		}
		return resp, nil, !asked.Load()
	})
	if out := k.Must("", "group", "list"); !strings.Contains(out, "billing") {
		t.Errorf("the list lacks the group:\n%s", out)
	}
}
