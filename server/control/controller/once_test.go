package controller

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/log"
	"balsa/protocol/acl"
	"balsa/raft"
	"balsa/server/node/peer"
)

func setRetention(value string) kmsg.Request {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.bytes", Value: &value}},
	}}
	return req
}

func removeTopicT() kmsg.Request {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames = []string{"t"}
	return req
}

func mustDo(t *testing.T, c *Controller, req kmsg.Request) {
	t.Helper()
	if _, err := c.Do(t.Context(), acl.Anonymous, req); err != nil {
		t.Fatal(err)
	}
}

// Node 2 gets no answer to its first attempt. Before the second, another client makes a change.
func TestRequestTakesEffectOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		first, between kmsg.Request
		restored       bool // the leader has its image from a snapshot
		want           error
	}{
		"a config":         {setRetention("1"), setRetention("2"), false, nil},
		"a deletion":       {removeTopicT(), createTopic("t"), false, kerr.RequestTimedOut},
		"after a snapshot": {setRetention("1"), setRetention("2"), true, kerr.RequestTimedOut},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := serving(t, 3)
				leader := f.node(1)
				mustDo(t, leader, createTopic("t"))
				var version uint64
				options := f.node(2).Options
				call := func(ctx context.Context, to raft.NodeID, service uint8, payload []byte) ([]byte, error) {
					answer, err := f.call(ctx, to, service, payload)
					if version != 0 {
						return answer, err
					}
					mustDo(t, leader, tt.between)
					version = leader.Machine.Image().Version
					if tt.restored {
						if err := leader.Machine.Restore(leader.Machine.Snapshot()); err != nil {
							t.Error(err)
						}
					}
					return nil, raft.ErrUnreachable
				}
				options.Peers = peer.New(fakeLinks{f, 2, call}, options.Logger)
				if _, err := New(options).Do(t.Context(), acl.Anonymous, tt.first); !errors.Is(err, tt.want) {
					t.Errorf("%v, want %v", err, tt.want)
				}
				if leader.Machine.Image().Version != version {
					t.Error("the second attempt has changed the image")
				}
			})
		})
	}
}

func TestDeposedLeaderAnswersNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := serving(t, 2)
		f.node(1).Confirm = func(context.Context, log.Epoch) error { return raft.ErrNotLeader }
		mustDo(t, f.node(1), createTopic("t")) // a write needs no confirmation
		for _, c := range f.nodes {
			if resp, err := c.Do(t.Context(), acl.Anonymous, createTopic("t")); !errors.Is(err, kerr.NotController) {
				t.Errorf("node %d: %+v, %v", c.Broker.ID, resp, err)
			}
		}
	})
}
