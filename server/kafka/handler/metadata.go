package handler

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/protocol"
	"balsa/protocol/tagged"
	"balsa/raft"
	"balsa/server/metadata"
)

// operationsOmitted is Kafka's value for authorized operations that the client did not request.
const operationsOmitted = math.MinInt32

// metadata answers Metadata: brokers, topics and leaders. Requests before version 4 cannot forbid
// the creation of missing topics.
func (b *Broker) metadata(ctx context.Context, r *Request, req *kmsg.MetadataRequest) kmsg.Response {
	unconfirmed := b.isolated() || mayDeny(b.Metadata.Image(), req) && b.confirm(ctx) != nil
	var failed map[string]error
	if !unconfirmed && (req.Version < 4 || req.AllowAutoTopicCreation) && b.AutoCreate != nil && b.AutoCreate() {
		failed = b.createMissing(ctx, r, req.Topics)
	}
	resp := b.describeTopics(b.imageFor(r), req, failed)
	if protocol.HasTag(&req.UnknownTags, tagged.Sources) {
		b.markDeadLetters(r.Rights, resp.Topics)
	}
	if unconfirmed || b.isolated() { // the list of brokers may have shrunk meanwhile
		b.redirect(r, req, resp)
	}
	return resp
}

// asksForAll says whether a request asks for all topics. In version 0 an empty list means that, in
// later versions null does.
func asksForAll(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}

// mayDeny says whether the answer would tell the client that some topic does not exist.
func mayDeny(img *metadata.Image, req *kmsg.MetadataRequest) bool {
	return asksForAll(req) || slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool {
		return img.TopicByClientID(t.TopicID) == nil && (t.Topic == nil || img.Topic(*t.Topic) == nil)
	})
}

// metadataBrokers describes the registered brokers that pass a test.
func metadataBrokers(img *metadata.Image, named func(raft.NodeID) bool) []kmsg.MetadataResponseBroker {
	brokers := make([]kmsg.MetadataResponseBroker, 0, len(img.Brokers))
	for _, broker := range img.SortedBrokers() {
		if named(broker.ID) {
			mb := kmsg.NewMetadataResponseBroker()
			mb.NodeID, mb.Host, mb.Port, mb.Rack = int32(broker.ID), broker.Host, broker.Port, rack(broker)
			brokers = append(brokers, mb)
		}
	}
	return brokers
}

// describeTopics makes the response from an image. failed holds the errors of topics that could not
// be created.
func (b *Broker) describeTopics(
	img *metadata.Image, req *kmsg.MetadataRequest, failed map[string]error,
) *kmsg.MetadataResponse {
	resp := newResponse[*kmsg.MetadataResponse](req)
	resp.Brokers = metadataBrokers(img, b.Metadata.Alive)
	resp.ClusterID = &img.ClusterID
	resp.ControllerID = int32(b.Metadata.Controller())
	resp.AuthorizedOperations = operationsOmitted
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = clusterOperations
	}
	if asksForAll(req) {
		resp.Topics = make([]kmsg.MetadataResponseTopic, 0, img.TopicCount())
		for _, t := range img.SortedTopics() {
			resp.Topics = append(resp.Topics, b.metadataTopic(img, t, req))
		}
		b.markQueues(img, req, resp.Topics)
		markMirrors(img, req, resp.Topics)
		return resp
	}
	asked := distinctTopics(req.Topics)
	resp.Topics = make([]kmsg.MetadataResponseTopic, 0, len(asked))
	for i := range asked {
		resp.Topics = append(resp.Topics, b.requestedTopic(img, &asked[i], req, failed))
	}
	b.markQueues(img, req, resp.Topics)
	markMirrors(img, req, resp.Topics)
	return resp
}

// markQueues tells a client that asks for it which of the topics are queues.
func (b *Broker) markQueues(img *metadata.Image, req *kmsg.MetadataRequest, topics []kmsg.MetadataResponseTopic) {
	if !protocol.HasTag(&req.UnknownTags, tagged.WantIsQueue) {
		return
	}
	for i := range topics {
		if mt := &topics[i]; mt.ErrorCode == 0 {
			isQueue := int64(0)
			if b.Configs.IsQueue(img, *mt.Topic) {
				isQueue = 1
				placement := img.Placement(*mt.Topic)
				if placement.Gathers() {
					mt.UnknownTags.Set(tagged.Gather, nil)
				}
				if placement.Keyless {
					mt.UnknownTags.Set(tagged.GatherAll, nil)
				}
			}
			protocol.SetCountTag(&mt.UnknownTags, tagged.IsQueue, isQueue)
		}
	}
}

// distinctTopics removes duplicates. A topic's name takes a few bytes, but the answer has all of
// its partitions.
func distinctTopics(topics []kmsg.MetadataRequestTopic) []kmsg.MetadataRequestTopic {
	type key struct {
		name string
		id   metadata.TopicID
	}
	seen := make(distinct.Set[key], len(topics))
	once := make([]kmsg.MetadataRequestTopic, 0, len(topics))
	for _, t := range topics {
		k := key{id: t.TopicID}
		if t.Topic != nil {
			k.name = *t.Topic
		}
		if seen.Add(k) {
			once = append(once, t)
		}
	}
	return once
}

// requestedTopic describes one topic of the request. failed holds the errors of topics that could
// not be created.
func (b *Broker) requestedTopic(
	img *metadata.Image, asked *kmsg.MetadataRequestTopic, req *kmsg.MetadataRequest, failed map[string]error,
) kmsg.MetadataResponseTopic {
	var t *metadata.Topic
	var err error
	switch {
	case asked.TopicID != [16]byte{} && asked.Topic != nil && req.Version < 12:
		err = kerr.InvalidRequest // name and id exclude each other
	case asked.TopicID != [16]byte{}:
		t, err = topicWithID(img, asked.TopicID)
	case asked.Topic == nil:
		err = kerr.InvalidRequest
	default:
		if t, err = topicNamed(img, *asked.Topic); err != nil {
			if bad := metadata.ValidateTopicName(*asked.Topic); bad != nil {
				err = bad
			} else if why := failed[*asked.Topic]; why != nil {
				err = why
			}
		}
	}
	if err == nil {
		mt := b.metadataTopic(img, t, req)
		for i := range mt.Partitions {
			if b.Hurry != nil && mt.Partitions[i].ErrorCode == kerr.LeaderNotAvailable.Code {
				b.Hurry(t.ID, int32(i))
			}
		}
		return mt
	}
	mt := kmsg.NewMetadataResponseTopic()
	mt.Topic, mt.TopicID, mt.ErrorCode = asked.Topic, asked.TopicID, errorCode(err)
	if mt.Topic == nil && req.Version < 12 {
		mt.Topic = kmsg.StringPtr("") // not nullable before version 12
	}
	mt.Partitions = []kmsg.MetadataResponseTopicPartition{}
	mt.AuthorizedOperations = operationsOmitted
	return mt
}

func (b *Broker) metadataTopic(
	img *metadata.Image, t *metadata.Topic, req *kmsg.MetadataRequest,
) kmsg.MetadataResponseTopic {
	mt := kmsg.NewMetadataResponseTopic()
	mt.Topic, mt.TopicID, mt.IsInternal = &t.Name, t.ClientID(), t.Protected()
	mt.AuthorizedOperations = operationsOmitted
	if req.IncludeTopicAuthorizedOperations {
		mt.AuthorizedOperations = topicOperations
	}
	if t.DefaultReplicas && protocol.HasTag(&req.UnknownTags, tagged.DefaultReplicas) {
		factor := b.Configs.DefaultReplicas(img, len(img.Brokers))
		protocol.SetCountTag(&mt.UnknownTags, tagged.DefaultReplicas, int64(factor))
	}
	mt.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, len(t.Partitions))
	for i := range t.Partitions {
		mt.Partitions = append(mt.Partitions, b.metadataPartition(img, t, int32(i)))
	}
	return mt
}

// replicaStates returns the replicas of a partition, and which of them are in sync and which are
// offline. Raft has no in-sync set, so this is what the leaders tell about their followers. A replica
// that a reassignment is adding is not in sync.
func (b *Broker) replicaStates(
	t *metadata.Topic, partition int32, leader raft.NodeID,
) (replicas, inSync, offline []int32) {
	p := t.Partitions[partition]
	inSync, offline = make([]int32, 0, len(p.Replicas)), []int32{}
	for _, node := range p.Replicas {
		switch {
		case node == leader && b.Metadata.Alive(node):
			inSync = append(inSync, int32(node)) // a leader works, even if an outage was reported before
		case !b.Metadata.InService(node, t.ID, partition):
			offline = append(offline, int32(node))
		case !slices.Contains(p.Adding, node) && b.Metadata.InSync(node, t.ID, partition):
			inSync = append(inSync, int32(node))
		}
	}
	return brokerIDs(p.Replicas), inSync, offline
}

// metadataPartition describes one partition. If its leader is unknown or not registered, the error
// is LEADER_NOT_AVAILABLE, and the client retries.
func (b *Broker) metadataPartition(
	img *metadata.Image, t *metadata.Topic, partition int32,
) kmsg.MetadataResponseTopicPartition {
	mp := kmsg.NewMetadataResponseTopicPartition()
	mp.Partition = partition
	current := b.Metadata.Leader(t.ID, partition)
	mp.Replicas, mp.ISR, mp.OfflineReplicas = b.replicaStates(t, partition, current.Leader)
	mp.Leader, mp.LeaderEpoch = int32(current.Leader), int32(current.Epoch)
	if !b.connectable(img, current.Leader) {
		mp.ErrorCode = b.unconnectable(current.Leader).Code
		mp.Leader = int32(raft.NoNode)
	}
	return mp
}

// unconnectable returns the reason why a client cannot connect to the leader of a partition.
func (b *Broker) unconnectable(leader raft.NodeID) *kerr.Error {
	if b.connectable(b.Metadata.Image(), leader) {
		return kerr.ListenerNotFound
	}
	return kerr.LeaderNotAvailable
}

// connectable says whether clients can connect to a broker: it is registered and alive.
func (b *Broker) connectable(img *metadata.Image, node raft.NodeID) bool {
	_, registered := img.Brokers[node]
	return registered && b.Metadata.Alive(node)
}

// createMissing creates the named topics that do not exist, with default settings. It returns when
// this node's image has them, so that the answer already describes them. Their partitions have no
// leader until the first election. The returned errors are for topics that are missing from the
// image.
func (b *Broker) createMissing(ctx context.Context, r *Request, topics []kmsg.MetadataRequestTopic) map[string]error {
	img := b.Metadata.Image()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.TimeoutMillis = autoCreateTimeoutMillis
	asked := make(map[string]bool)
	failed := make(map[string]error)
	for _, t := range topics {
		if t.Topic == nil || asked[*t.Topic] || img.Topic(*t.Topic) != nil ||
			metadata.ValidateTopicName(*t.Topic) != nil ||
			metadata.ReservedTopic(*t.Topic) { // tools ask for these, and they would always be empty
			continue
		}
		if !mayCreate(r.Rights, *t.Topic) {
			failed[*t.Topic] = kerr.TopicAuthorizationFailed
			continue
		}
		asked[*t.Topic] = true
		rt := kmsg.NewCreateTopicsRequestTopic()
		rt.Topic, rt.NumPartitions, rt.ReplicationFactor = *t.Topic, -1, -1
		req.Topics = append(req.Topics, rt)
	}
	if len(req.Topics) == 0 {
		return failed
	}
	busy := workOf(ctx).idle()
	resp, err := b.Controller.Do(ctx, r.Caller.Principal, req)
	busy()
	created, ok := resp.(*kmsg.CreateTopicsResponse)
	if err != nil || !ok {
		// The controller is unreachable, or the outcome is unknown. LEADER_NOT_AVAILABLE makes the
		// client retry.
		for name := range asked {
			failed[name] = kerr.LeaderNotAvailable
		}
		return failed
	}
	for _, t := range created.Topics {
		// TOPIC_ALREADY_EXISTS means that another request created it first.
		if t.ErrorCode != 0 && t.ErrorCode != kerr.TopicAlreadyExists.Code {
			failed[t.Topic] = autoCreateError(t.ErrorCode)
		} else {
			failed[t.Topic] = kerr.LeaderNotAvailable // used only if the image does not have it yet
		}
	}
	return failed
}

// autoCreateTimeoutMillis bounds how long a Metadata request waits for the creation of topics.
const autoCreateTimeoutMillis = 10_000

// autoCreateError converts an error code of CreateTopics to an error that clients expect from
// Metadata: LEADER_NOT_AVAILABLE if the client should retry.
func autoCreateError(code int16) error {
	err := kerr.TypedErrorForCode(code)
	if err == nil || err.Retriable {
		return kerr.LeaderNotAvailable
	}
	return err
}
