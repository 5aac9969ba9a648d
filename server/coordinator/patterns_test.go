package coordinator

import (
	"iter"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/group"
)

func regexHeartbeat(expression string) *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.RebalanceTimeoutMillis = 1, "g", "m", 1000
	req.SubscribedTopicRegex, req.Topics = &expression, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	return req
}

// unlisted are topics whose names must not be listed.
type unlisted struct {
	group.Topics
	t *testing.T
}

func (u unlisted) Names() iter.Seq[string] {
	u.t.Error("the names of all topics are read under the lock of the shard")
	return u.Topics.Names()
}

func TestRegexIsMatchedOutsideTheShard(t *testing.T) {
	in(t, 1, 1, func(t *testing.T, c *testCluster) {
		c.hosts[1].shard(0).env.group.Topics = func() group.Topics { return unlisted{topics{c.image}, t} }
		c.shards[0].elect(1, false)
		resp := c.ask(1, regexHeartbeat("[s-u]")).(*kmsg.ConsumerGroupHeartbeatResponse)
		if resp.ErrorCode != 0 || resp.Assignment == nil || len(resp.Assignment.Topics) != 1 {
			t.Errorf("the first heartbeat gets %+v", resp)
		}
		resp = c.ask(1, regexHeartbeat("(")).(*kmsg.ConsumerGroupHeartbeatResponse)
		wantCode(t, "an invalid expression", resp.ErrorCode, kerr.InvalidRegularExpression)
	})
}

func TestListTransactionsByPattern(t *testing.T) {
	in(t, 1, 2, func(t *testing.T, c *testCluster) {
		list := func(node *Host, expression string) *kmsg.ListTransactionsResponse {
			req := kmsg.NewPtrListTransactionsRequest()
			req.Version, req.TransactionalIDPattern = 2, &expression
			return node.Handle(t.Context(), group.Client{}, req).(*kmsg.ListTransactionsResponse)
		}
		for _, id := range []string{"pay", "payroll", "ship"} {
			req := kmsg.NewPtrInitProducerIDRequest()
			req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 4, &id, 1000
			wantCode(t, id, c.ask(1, req).(*kmsg.InitProducerIDResponse).ErrorCode, nil)
		}
		for expression, want := range map[string]string{"p..": "pay", ".*l": "payroll", "x": ""} {
			var ids []string
			for _, s := range list(c.hosts[1], expression).TransactionStates {
				ids = append(ids, s.TransactionalID)
			}
			if got := strings.Join(ids, " "); got != want {
				t.Errorf("%s lists %q, want %q", expression, got, want)
			}
		}
		c.hosts[1].Detach(0)
		c.hosts[1].Detach(1)
		wantCode(t, "no shard compiles the pattern", list(c.hosts[1], "(").ErrorCode, kerr.InvalidRegularExpression)
	})
}
