package leadership

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/protocol/acl"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/control/controller"
	"balsa/server/kafka/facts"
	"balsa/server/kafka/handler"
	"balsa/server/node/nodes"
	"balsa/server/node/peer"
)

// AwaitingController is the controller for the requests of clients. After a change it holds the
// response back until all live brokers have the new metadata, and new partitions have leaders. So
// the client's next request succeeds on any broker.
type AwaitingController struct {
	controller *controller.Controller
	peers      *peer.Peers
	leaders    *Table
	nodes      *nodes.Table
	apis       map[kmsg.Key]facts.API
}

// NewAwaitingController returns an AwaitingController that answers the other brokers.
func NewAwaitingController(
	c *controller.Controller, peers *peer.Peers, leaders *Table, table *nodes.Table,
) *AwaitingController {
	peer.Handle(peers, metadataService, serveMetadata)
	return &AwaitingController{controller: c, peers: peers, leaders: leaders, nodes: table, apis: handler.Facts()}
}

// electionWait bounds how long a response is held back. Without a majority there is no election.
const electionWait = 2 * time.Second

// Do implements handler.Controller.
func (c *AwaitingController) Do(ctx context.Context, by acl.Principal, req kmsg.Request) (kmsg.Response, error) {
	resp, err := c.controller.Do(ctx, by, req)
	if err != nil || !c.apis[kmsg.Key(req.Key())].Is.Has(facts.Awaited) {
		return resp, err
	}
	var created []string
	changed := false
	switch resp := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		for i := range resp.Topics {
			if resp.Topics[i].ErrorCode == 0 {
				created = append(created, resp.Topics[i].Topic)
			}
		}
	case *kmsg.DeleteTopicsResponse:
		for i := range resp.Topics {
			changed = changed || resp.Topics[i].ErrorCode == 0
		}
	case *kmsg.CreatePartitionsResponse:
		for i := range resp.Topics {
			if resp.Topics[i].ErrorCode == 0 {
				created = append(created, resp.Topics[i].Topic)
			}
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		created, changed = declaredQueues(req.(*kmsg.IncrementalAlterConfigsRequest)), true
	default:
		changed = true // no need to look for errors: waiting after a failed request costs little
	}
	if len(created) > 0 || changed {
		ctx, cancel := context.WithTimeout(ctx, electionWait)
		defer cancel()
		expiry := time.Now().Add(recentTime)
		if !c.awaitEverywhere(ctx) && binds(req) {
			timers.Sleep(ctx, time.Until(expiry)) // until then, Contact.Recent lets a broker use its old bindings
		}
		c.leaders.await(ctx, c.groups(created))
	}
	return resp, nil
}

// declaredQueues returns the topics of the queues that a request declares.
func declaredQueues(req *kmsg.IncrementalAlterConfigsRequest) (topics []string) {
	for _, op := range routing.OperationsIn(req) {
		if q, ok := op.Entry.(*routing.Queue); ok && (op.Verb == routing.Declare || op.Verb == routing.SetPolicy) {
			topics = append(topics, q.Name.Topic())
		}
	}
	return topics
}

// binds reports whether a request declares a binding.
func binds(req kmsg.Request) bool {
	alter, ok := req.(*kmsg.IncrementalAlterConfigsRequest)
	return ok && slices.ContainsFunc(routing.OperationsIn(alter), func(op routing.Operation) bool {
		_, isBinding := op.Entry.(*routing.Binding)
		return isBinding && op.Verb == routing.Declare
	})
}

const metadataService peer.Service[metadataVersion, peer.Empty] = peer.Metadata

// metadataVersion asks a broker to answer when it has this version of the metadata.
type metadataVersion uint64

// Fields implements wire.Message.
func (v *metadataVersion) Fields(f *wire.Fields) { wire.Fixed64(f, v) }

var _ peer.Versioned = (*metadataVersion)(nil)

// RequiredMetadata names the version to package peer, also for a caller that sends no basis.
func (v *metadataVersion) RequiredMetadata(uint64) uint64 { return uint64(*v) }

// awaitEverywhere waits until all live brokers have this broker's version of the metadata, or ctx
// ends. It reports whether each broker has answered, or has long been absent.
func (c *AwaitingController) awaitEverywhere(ctx context.Context) bool {
	heard := slices.DeleteFunc(c.nodes.Brokers(), func(n raft.NodeID) bool { return !c.nodes.Hears(n) })
	current := map[raft.NodeID]bool{c.peers.Node(): true}
	peer.CallEach(ctx, c.peers, heard, metadataService, metadataVersion(c.controller.Machine.Image().Version),
		func(n raft.NodeID, _ peer.Empty, err error) { current[n] = err == nil })
	return !slices.ContainsFunc(c.nodes.Brokers(), func(n raft.NodeID) bool { return !current[n] && !c.nodes.Gone(n) })
}

// serveMetadata has nothing to do: package peer has waited for the version.
func serveMetadata(context.Context, raft.NodeID, metadataVersion) (peer.Empty, error) {
	return peer.Empty{}, nil
}

// groups returns the Raft groups of the topics. A topic that was only validated does not exist and
// has none.
func (c *AwaitingController) groups(topics []string) []raft.GroupID {
	image := c.controller.Machine.Image()
	var ids []raft.GroupID
	for _, name := range topics {
		t := image.Topic(name)
		if t == nil {
			continue
		}
		for n := range t.Partitions {
			ids = append(ids, groupOf(t.ID, int32(n)))
		}
	}
	return ids
}
