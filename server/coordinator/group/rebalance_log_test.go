package group

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyARebalanceAmongSeveralMembersIsLogged(t *testing.T) {
	var logged strings.Builder
	h := newHarness(t)
	h.leader.env.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	for i, member := range []string{"a", "b"} {
		req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, "g", member, 10_000
		req.SubscribedTopicNames, req.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if h.send("c", req); (logged.Len() > 0) != (i > 0) {
			t.Errorf("after member %s the log has %q", member, logged.String())
		}
	}
}
