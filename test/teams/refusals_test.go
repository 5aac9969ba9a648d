//go:build e2e

package teams

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A refused request gets its answer, and keeps its connection, while the ACLs of another team change.
func TestRefusalsWhileOtherACLsChange(t *testing.T) {
	n, random := startNode(t), rand.New(rand.NewPCG(*seed, 0))
	p, other := newPair(t, n, 0, nil, random), newPair(t, n, 1, nil, random)
	var asking sync.WaitGroup
	defer asking.Wait()
	changing, stop := context.WithCancel(p.ctx)
	defer stop()
	for range 4 {
		broker := dial(t, n.kafka, login(p.a)).SeedBrokers()[0] // it repeats no request
		asking.Go(func() {
			req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(p.b + stream)}}}
			for changing.Err() == nil {
				resp, err := req.RequestWith(p.ctx, broker)
				if err != nil || resp.Topics[0].ErrorCode != kerr.TopicAuthorizationFailed.Code {
					t.Errorf("got %+v and %v, want a refusal", resp, err)
					return
				}
			}
		})
	}
	for range 100 {
		other.allow(other.foreignRights().Operations(read))
		other.revoke()
	}
}
