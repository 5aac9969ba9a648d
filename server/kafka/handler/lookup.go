package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol"
	"balsa/raft"
	"balsa/server/metadata"
)

// topicNamed returns a topic by name, or UnknownTopicOrPartition.
func topicNamed(img *metadata.Image, name string) (*metadata.Topic, error) {
	if t := img.Topic(name); t != nil {
		return t, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}

// topicWithID returns a topic by the id that clients use for it, or UnknownTopicID.
func topicWithID(img *metadata.Image, id metadata.TopicID) (*metadata.Topic, error) {
	if t := img.TopicByClientID(id); t != nil {
		return t, nil
	}
	return nil, kerr.UnknownTopicID
}

// replica returns this broker's replica of a partition.
func (b *Broker) replica(t *metadata.Topic, partition int32) (Replica, error) {
	if partition < 0 || int(partition) >= len(t.Partitions) {
		return nil, kerr.UnknownTopicOrPartition
	}
	if t.Internal() {
		return internalReplica{b, t, partition}, nil
	}
	return b.Partitions.Get(t.ID, partition)
}

// electionWait lets one request wait for leaders that were elected a moment ago. After the first
// leader that takes too long, the request waits for no other.
type electionWait struct {
	work *stopwatch // of the request; stopped while it waits
	over bool       // a leader took too long
}

// awaitReplica returns the local replica of a partition. If the replica has just been elected
// leader, it waits until the replica can answer requests.
func (w *electionWait) awaitReplica(
	ctx context.Context, b *Broker, t *metadata.Topic, partition int32,
) (Replica, error) {
	r, err := b.replica(t, partition)
	if err != nil || w.over || !r.Elected() {
		return r, err
	}
	defer w.work.idle()()
	r.AwaitReady(ctx)
	w.over = r.Elected()
	return r, nil
}

// awaitNamedReplica is like awaitReplica, but takes the topic's name.
func (w *electionWait) awaitNamedReplica(
	ctx context.Context, b *Broker, img *metadata.Image, topic string, partition int32,
) (Replica, error) {
	t, err := topicNamed(img, topic)
	if err != nil {
		return nil, err
	}
	return w.awaitReplica(ctx, b, t, partition)
}

// namedReplica returns this broker's replica of a partition by the topic's name.
func (b *Broker) namedReplica(img *metadata.Image, topic string, partition int32) (Replica, error) {
	t, err := topicNamed(img, topic)
	if err != nil {
		return nil, err
	}
	return b.replica(t, partition)
}

// isNotLeader says whether an answer with this error code should name the current leader (KIP-951).
func isNotLeader(code int16) bool {
	return code == kerr.NotLeaderForPartition.Code || code == kerr.FencedLeaderEpoch.Code
}

// leaders collects the endpoints of the leaders that an answer names.
type leaders struct {
	broker *Broker
	origin origin
	img    *metadata.Image // with the addresses for that origin; nil until find needs it
	seen   []protocol.NodeEndpoint
}

// find returns the current leader of a partition, and adds its endpoint to the answer; ok is false
// if the leader is unknown.
func (l *leaders) find(topic metadata.TopicID, partition int32) (id raft.NodeID, epoch int32, ok bool) {
	current := l.broker.Metadata.Leader(topic, partition)
	if l.img == nil {
		l.img = l.broker.imageFrom(l.origin)
	}
	broker, known := l.img.Brokers[current.Leader]
	if current.Leader == raft.NoNode || !known {
		return raft.NoNode, -1, false
	}
	for _, n := range l.seen {
		if n.NodeID == int32(broker.ID) {
			return current.Leader, int32(current.Epoch), true
		}
	}
	l.seen = append(l.seen, protocol.NodeEndpoint{
		NodeID: int32(broker.ID), Host: broker.Host, Port: broker.Port, Rack: rack(broker),
	})
	return current.Leader, int32(current.Epoch), true
}

// otherLeader returns the leader and leader epoch of a partition that another broker leads. It
// returns -1 if this broker believes itself to be the leader: without a hint, clients refresh their
// metadata.
func (l *leaders) otherLeader(topic metadata.TopicID, partition int32) (id, epoch int32) {
	if l.broker.Metadata.Leader(topic, partition).Leader == l.broker.Node {
		return -1, -1
	}
	if leader, at, ok := l.find(topic, partition); ok {
		return int32(leader), at
	}
	return -1, -1
}

// rack returns a broker's rack, or nil if it has none.
func rack(b metadata.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}
