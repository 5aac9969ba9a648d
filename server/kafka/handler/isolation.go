package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/raft"
	"balsa/server/kafka/facts"
	"balsa/server/metadata"
)

// This file has the rules for a broker that cannot confirm its metadata. A client takes most errors
// for the cluster's answer, but every client tries another broker when its connection breaks. So a
// request that this broker cannot answer ends the connection, with kafkaerr.ErrIsolated.

func (b *Broker) isolated() bool { return b.Isolation != nil && b.Isolation.Isolated() }

func (b *Broker) starting() bool { return b.Starting != nil && b.Starting() }

func (b *Broker) unavailable() string {
	if b.Unavailable == nil {
		return ""
	}
	return b.Unavailable()
}

// checkStarted returns kafkaerr.ErrIsolated while the broker starts, unless an observer asks for the
// reason. Such a broker knows neither its users nor their rights.
func (b *Broker) checkStarted(frame *protocol.Frame) error {
	if !b.starting() {
		return nil
	}
	const withTags = 3
	h, _, err := protocol.ParseRequestHeader(frame.Bytes())
	if err != nil || h.Key != int16(kmsg.ApiVersions) || h.Version < withTags || h.ClientID != kafkaerr.ObserverID {
		return kafkaerr.ErrIsolated
	}
	return nil
}

// confirm returns nil when this broker has every change of the metadata that was acknowledged before.
func (b *Broker) confirm(ctx context.Context) error {
	if b.Isolation == nil {
		return nil
	}
	defer workOf(ctx).idle()()
	return b.Isolation.Confirm(ctx)
}

// observes says whether the client wants this broker's own view, even if the broker is isolated.
// Front ends in the process have no other broker to go to.
func (r *Request) observes() bool {
	return r.session.direct || r.Header.ClientID == kafkaerr.ObserverID
}

// checkContact returns kafkaerr.ErrIsolated if another broker must answer the request.
func (c *call) checkContact(ctx context.Context, b *Broker) error {
	switch {
	case b.Isolation == nil, c.api.key == kmsg.DescribeCluster && c.observes():
		return nil
	case !c.observes() && b.Isolation.Useless():
		return kafkaerr.ErrIsolated
	case c.api.is.Has(facts.Confirmed), c.api.is.Has(facts.Awaited) && b.isolated(): // it would wait in vain
		return b.Isolation.Confirm(ctx)
	}
	return nil
}

// untilAbandoned returns the context for a change of the metadata. It ends when the client has
// disconnected and this broker is isolated. The client may go on with another broker then. If this one
// made the change after its return, it would undo the client's later changes.
func (b *Broker) untilAbandoned(ctx, waiting context.Context) (_ context.Context, stop func()) {
	const interval = 100 * time.Millisecond
	ctx, cancel := context.WithCancel(ctx)
	unwatch := context.AfterFunc(waiting, func() {
		defer cancel()
		for !b.isolated() {
			if !timers.Sleep(ctx, interval) {
				return
			}
		}
	})
	return ctx, func() {
		unwatch()
		cancel()
	}
}

// redirect completes the Metadata response of a broker that cannot confirm its metadata, so that
// the client asks another broker next. It names the brokers that this one does not hear, because the
// client may reach them. It names this broker only if the client may have a use for it.
func (b *Broker) redirect(r *Request, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	// Only its own leaderships are sure. Another broker on its side may have been deposed.
	leadsAll, leadsOne := len(req.Topics) > 0, false
	for i := range resp.Topics {
		t := &resp.Topics[i]
		if t.ErrorCode == kerr.UnknownTopicOrPartition.Code || t.ErrorCode == kerr.UnknownTopicID.Code {
			t.ErrorCode = kerr.LeaderNotAvailable.Code
		}
		leadsAll = leadsAll && t.ErrorCode == 0
		for j := range t.Partitions {
			leads := raft.NodeID(t.Partitions[j].Leader) == b.Node
			leadsAll, leadsOne = leadsAll && leads, leadsOne || leads
		}
	}
	resp.ControllerID = int32(raft.NoNode)
	if !leadsAll {
		kafkaerr.MarkUnconfirmed(&resp.UnknownTags)
	}
	if r.observes() {
		return
	}
	img := b.imageFor(r)
	useful := leadsOne || len(req.Topics) == 0 || len(img.Brokers) == 1
	resp.Brokers = metadataBrokers(img, func(node raft.NodeID) bool { return node != b.Node || useful })
	if req.Version == kafkaJSMetadata {
		omitLeaderErrors(resp)
	}
	if drain := r.session.connection.Drain; !leadsAll && drain != nil {
		drain() // or a client that has only this connection would ask here again
	}
}

// kafkaJSMetadata is the version of Metadata that kafkajs uses.
const kafkaJSMetadata = 6

// omitLeaderErrors removes LEADER_NOT_AVAILABLE. Such partitions still have no leader, and such topics
// no partitions. kafkajs drops a response with this error, brokers included, and asks the same
// broker again.
func omitLeaderErrors(resp *kmsg.MetadataResponse) {
	omit := func(code *int16) {
		if *code == kerr.LeaderNotAvailable.Code {
			*code = 0
		}
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		omit(&t.ErrorCode)
		for j := range t.Partitions {
			omit(&t.Partitions[j].ErrorCode)
		}
	}
}

// whole adapts a handler whose answers clients join from all brokers. While a coordinator shard has
// no leader, its groups and transactions are in no answer. Then the answer has an error as well.
func whole(answer answerer) answerer {
	return func(b *Broker, ctx context.Context, r *Request) Reply {
		r.work.pause()
		led := false
		timers.FollowLeader(r.Waiting, shardTimeout, func() bool {
			led = b.shardsLed()
			return !led && !b.isolated()
		})
		reply := answer(b, ctx, r)
		if !led || !b.shardsLed() {
			switch resp := reply.Message.(type) {
			case *kmsg.ListGroupsResponse:
				resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
			case *kmsg.ListTransactionsResponse:
				resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
			}
		}
		return reply
	}
}

// shardTimeout is how long a list waits for the election of a coordinator.
const shardTimeout = 2 * time.Second

// shardsLed says whether every coordinator shard has a leader.
func (b *Broker) shardsLed() bool {
	img := b.Metadata.Image()
	shards := img.TopicByID(metadata.CoordinatorTopic)
	if shards == nil {
		return true // the cluster is being created, and has no groups yet
	}
	for i := range shards.Partitions {
		if !b.connectable(img, b.Metadata.Leader(shards.ID, int32(i)).Leader) {
			return false
		}
	}
	return true
}
