package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/node/peer"
	"balsa/server/node/peer/peertest"
)

// In the middle of a rolling upgrade some brokers cannot read the records of a new feature. It is
// switched on only when all of them can.
func TestFeatureWaitsForAllBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 3)
		set := func(through raft.NodeID, feature string, level int16) string {
			t.Helper()
			req := kmsg.NewPtrUpdateFeaturesRequest()
			req.Version = 2
			u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			u.Feature, u.MaxVersionLevel, u.UpgradeType = feature, level, 1
			if level == 0 {
				u.UpgradeType = 2
			}
			req.FeatureUpdates = append(req.FeatureUpdates, u)
			resp, err := f.node(through).Do(t.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			if r := resp.(*kmsg.UpdateFeaturesResponse); r.ErrorCode != 0 {
				return *r.ErrorMessage
			}
			return ""
		}
		level := func() int16 { return f.node(1).Machine.Image().Feature(metadata.FeatureStreams) }
		f.old[3] = true
		if message := set(1, metadata.FeatureStreams, 0); message != "" || level() != 0 {
			t.Fatalf("switched off: %q, level %d", message, level())
		}
		want := "Invalid update version 1 for feature streams.version. Broker 3 does not support this feature."
		for _, through := range []raft.NodeID{1, 2} {
			if message := set(through, metadata.FeatureStreams, 1); !strings.HasSuffix(message, want) || level() != 0 {
				t.Errorf("through node %d: %q, level %d", through, message, level())
			}
		}
		if message := set(1, metadata.FeatureShare, 0) + set(1, metadata.FeatureShare, 1); message != "" {
			t.Errorf("a feature that broker 3 supports: %s", message)
		}
		f.old[3], f.hung[2] = false, true
		if message := set(1, metadata.FeatureStreams, 1); message != "" || level() != 1 {
			t.Errorf("with a broker that hangs: %q, level %d", message, level())
		}
	})
}

func createACL(principal string) *kmsg.CreateACLsRequest {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Version = 3
	c := kmsg.NewCreateACLsRequestCreation()
	c.ResourceType, c.ResourcePatternType, c.ResourceName = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral, "t"
	c.Principal, c.Host, c.Operation, c.PermissionType = principal, "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
	req.Creations = append(req.Creations, c)
	return req
}

// TestSecurityComesByItself: a cluster of the first release gets security.version with the first
// request that needs it, but only when all brokers can read the new records.
func TestSecurityComesByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 3)
		image := func() *metadata.Image { return f.node(2).Machine.Image() }
		create := func(through raft.NodeID, principal string) string {
			t.Helper()
			resp, err := f.node(through).Do(t.Context(), createACL(principal))
			if err != nil {
				t.Fatal(err)
			}
			return *resp.(*kmsg.CreateACLsResponse).Results[0].ErrorMessage
		}
		for _, n := range f.nodes { // as if the first release had made the cluster
			img := *n.Machine.Image()
			img.Features = maps.Clone(img.Features)
			delete(img.Features, metadata.FeatureSecurity)
			if err := n.Machine.Restore(img.Snapshot()); err != nil {
				t.Fatal(err)
			}
		}
		const want = "This needs the feature security.version on all brokers. Broker %d does not support this feature."
		before := f.proposals
		f.old[3] = true
		for through := range raft.NodeID(2) {
			if message := create(through+1, "User:a"); message != fmt.Sprintf(want, 3) {
				t.Errorf("through node %d: %q", through+1, message)
			}
		}
		if f.proposals != before || image().Feature(metadata.FeatureSecurity) != 0 {
			t.Fatal("something was written although broker 3 could not read it")
		}
		f.old[3] = false
		if message := create(
			1,
			"User:a",
		); message != "" || image().ACLs.Len() != 1 ||
			image().Feature(metadata.FeatureSecurity) != 1 {
			t.Errorf(
				"when all brokers support it: %q, %d ACLs, level %d", message, image().ACLs.Len(),
				image().Feature(metadata.FeatureSecurity),
			)
		}
		f.hung[2] = true
		if message := create(1, "User:b"); message != "" {
			t.Errorf("the feature is on, so nobody is asked any more: %q", message)
		}
	})
}

// TestOldBrokerRegistersMeanwhile: a broker without a feature registers after the others were
// asked. The new records must not reach it.
func TestOldBrokerRegistersMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 2)
		leader := f.node(1)
		img := *leader.Machine.Image()
		img.Features = map[string]int16{}
		if err := leader.Machine.Restore(img.Snapshot()); err != nil {
			t.Fatal(err)
		}
		joined := false
		call := func(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
			if to == 3 {
				return peer.Encode(&fewFeatures), nil
			}
			if !joined {
				joined = true
				req, err := metadata.RegistrationRequest(metadata.Broker{ID: 3, Host: "h", Port: 1}, "")
				if err != nil {
					t.Fatal(err)
				}
				if resp, err := leader.Do(ctx, req); err != nil || resp.(*kmsg.BrokerRegistrationResponse).ErrorCode != 0 {
					t.Fatal(resp, err)
				}
			}
			return f.call(ctx, to, service, payload)
		}
		leader.peers = peer.New(peer.CallFunc(call), leader.Logger)
		resp, err := leader.Do(t.Context(), createACL("User:a"))
		if err != nil {
			t.Fatal(err)
		}
		if r := resp.(*kmsg.CreateACLsResponse).Results[0]; r.ErrorCode != kerr.UnsupportedVersion.Code || leader.Machine.Image().ACLs.Len() != 0 {
			t.Errorf("code %d, %d ACLs", r.ErrorCode, leader.Machine.Image().ACLs.Len())
		}
	})
}

// TestListenersAfterAnUpgrade: several listeners cannot be registered while a broker lacks
// security.version. They are once it has been upgraded.
func TestListenersAfterAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 2)
		want := []metadata.Endpoint{
			{Name: "PLAINTEXT", Host: "host", Port: 9092},
			{Name: "SSL", Host: "host", Port: 9093, Protocol: metadata.SSL},
		}
		f.node(1).Broker.Endpoints = want
		stop := f.run(t.Context())
		defer stop()
		f.elect(1)
		for _, n := range f.nodes {
			if err := n.WaitRegistered(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		registered := func() []metadata.Endpoint {
			synctest.Wait()
			return f.node(2).Machine.Image().Brokers[1].Endpoints
		}
		if !slices.Equal(registered(), want) {
			t.Errorf("a new cluster has %v", registered())
		}
		setOld := func(old bool) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.old[2] = old
		}
		setOld(true)
		for _, n := range f.nodes { // as if the first release had made the cluster
			img := *n.Machine.Image()
			img.Features, img.Brokers = map[string]int16{}, maps.Clone(img.Brokers)
			b := img.Brokers[1]
			b.Endpoints = nil
			img.Brokers[1] = b
			if err := n.Machine.Restore(img.Snapshot()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * endpointsInterval)
		if len(registered()) != 0 {
			t.Fatalf("broker 2 cannot read %v", registered())
		}
		setOld(false)
		time.Sleep(endpointsInterval)
		if !slices.Equal(registered(), want) {
			t.Errorf("after the upgrade: %v", registered())
		}
	})
}

// A starting broker offers no services. That says nothing about its features.
func TestStartingBrokerIsNotTakenForAnOldOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := serving(t, 1).node(1)
		var network peertest.Network
		network.Node(2)
		leader.peers = network.Node(1)
		for _, feature := range []string{metadata.FeatureShare, metadata.FeatureQueue} {
			old := leader.askFeatures(t.Context(), 2, []metadata.FeatureSet{{Name: feature, Level: 1}})
			if old != nil {
				t.Errorf("%s: %+v", feature, old)
			}
		}
	})
}

// A cluster of an earlier release gets the floor although a node hangs, and the level of this release when
// the last node agrees.
func TestLevelsRiseByThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 3)
		for _, n := range f.nodes {
			img := *n.Machine.Image()
			img.Features = map[string]int16{metadata.FeatureQueue: 2}
			if err := n.Machine.Restore(img.Snapshot()); err != nil {
				t.Fatal(err)
			}
		}
		want := func(when string, floor bool, level int16) {
			t.Helper()
			stop := f.run(t.Context())
			time.Sleep(2 * upgradeInterval)
			stop()
			img := f.node(1).Machine.Image()
			if hasFloor := img.MissingFloor() == nil; hasFloor != floor ||
				img.Feature(metadata.FeatureRelease) != level {
				t.Errorf("%s: the features are %v", when, img.Features)
			}
		}
		f.old[3] = true
		want("beside a node that is too old", false, 0)
		f.old[3], f.hung[2] = false, true
		want("while a node hangs", true, 0)
		f.hung[2], f.node(3).Decider.Config.HoldUpgrade = false, true
		want("while a node holds the upgrade back", true, 0)
		f.node(3).Decider.Config.HoldUpgrade = false
		want("in the end", true, metadata.ReleaseLevel)
	})
}
