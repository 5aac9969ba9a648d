package server

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/client/operator"
	"balsa/protocol/rules/registering"
	"balsa/server/access"
)

// outageAge is how long all pages share one look at the partitions.
const outageAge = time.Second

// outageView tells the console's users of an outage. It reads only this node's memory, so a node
// that hangs delays no page. Safe for concurrent use.
type outageView struct {
	// look returns the state of the nodes, and the partitions without a leader by topic.
	look       func() (operator.Outage, map[string]int)
	authorizer func() *acl.Authorizer // nil: ACLs are not enforced
	now        func() time.Time

	mu         sync.Mutex // guards the fields below
	looked     time.Time
	nodes      operator.Outage
	leaderless map[string]int // replaced, never changed
}

func (v *outageView) recent() (operator.Outage, map[string]int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if now := v.now(); now.Sub(v.looked) >= outageAge {
		v.nodes, v.leaderless = v.look()
		v.looked = now
	}
	return v.nodes, v.leaderless
}

// of returns as much as Kafka's requests would tell the caller. Nodes need no right. A partition
// needs Describe on its topic or on the cluster, and the disk needs it on the cluster.
func (v *outageView) of(caller access.Caller) operator.Outage {
	o, leaderless := v.recent()
	var rights *access.Rights // nil allows everything
	if v.authorizer != nil {
		rights = access.NewRights(caller, v.authorizer())
	}
	seesAll := rights.MayCluster(kmsg.ACLOperationDescribe)
	o.DiskFull = o.DiskFull && seesAll
	for topic, n := range leaderless {
		switch {
		case !seesAll && !rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, topic):
		case topic == registering.Topic:
			o.SchemasLeaderless = n > 0
		case slices.Contains(operator.InternalTopics(), topic):
			o.InternalLeaderless += n
		default:
			o.Leaderless += n
		}
	}
	return o
}
