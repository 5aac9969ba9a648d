package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
)

// Configs of the topic and the groups of a queue. Kafka does not have AckPolicy, ConfigOrdering,
// ConfigDeduplication, ConfigWindow and ConfigUntil.
const (
	ConfigCleanupPolicy = "cleanup.policy"
	ConfigRetention     = "retention.ms"
	ConfigDelay         = "queue.delay.ms"
	ConfigDeduplication = "queue.deduplication"
	ConfigWindow        = "queue.deduplication.window.ms"
	ConfigUntil         = "queue.deduplication.until"
	AckPolicy           = "ack" // of cleanup.policy: messages are deleted when all groups have acknowledged them

	ConfigOffsetReset   = "share.auto.offset.reset"
	ConfigVisibility    = "share.record.lock.duration.ms"
	ConfigMaxDeliveries = "share.delivery.count.limit"
	ConfigMaxInFlight   = "share.partition.max.record.locks"
	ConfigOrdering      = "share.ordering"
	ConfigDeadLetters   = "errors.deadletterqueue.topic.name"
)

// topic is a topic in the cluster's metadata.
type topic struct {
	name       string
	id         [16]byte
	partitions []kmsg.MetadataResponseTopicPartition // in their order
	// isQueue is valid if toldQueue is true. Kafka's brokers, and older ones of balsa, do not tell.
	isQueue, toldQueue bool
	defaultReplicas    bool // it follows the default replication factor
	placement          queueing.Placement
	authorized         int32 // the client's operations, if lookUp has asked for them: see allows
}

// replicas returns the largest number of replicas that a partition has.
func (t *topic) replicas() (n int) {
	for i := range t.partitions {
		n = max(n, len(t.partitions[i].Replicas))
	}
	return n
}

// leader returns the leader of a partition, or -1.
func (t *topic) leader(partition int32) int32 {
	for i := range t.partitions {
		if t.partitions[i].Partition == partition {
			return t.partitions[i].Leader
		}
	}
	return -1
}

// topic returns a topic of any kind. The error is a *NotFoundError if it does not exist.
func (q *Queues) topic(ctx context.Context, name string) (topic, error) {
	topics, err := q.topics(ctx, name)
	return topics[name], err
}

// leadersOf is topic for callers that need no replicas. In a broker's process it usually needs no request.
func (q *Queues) leadersOf(ctx context.Context, name string) (topic, error) {
	if q.local == nil {
		return q.topic(ctx, name)
	}
	known, ok := q.local.Leaders(name)
	if !ok {
		return q.topic(ctx, name)
	}
	t := topic{name: name, id: known.ID, isQueue: known.IsQueue, toldQueue: true}
	t.placement = queueing.Placement{Partitions: len(known.Nodes), Content: known.Content, Keyless: known.Keyless}
	t.partitions = make([]kmsg.MetadataResponseTopicPartition, len(known.Nodes))
	for i, node := range known.Nodes {
		t.partitions[i].Partition, t.partitions[i].Leader = int32(i), node
	}
	return t, nil
}

// topics returns topics of any kind by their names. If one of them does not exist, there are the
// others, together with a *NotFoundError.
func (q *Queues) topics(ctx context.Context, names ...string) (map[string]topic, error) {
	found, refused, err := q.lookUp(ctx, names, false)
	if err != nil {
		return nil, err
	}
	if refused != nil {
		return nil, refused
	}
	for _, name := range names {
		if _, ok := found[name]; !ok {
			return found, &NotFoundError{name}
		}
	}
	return found, nil
}

// visibleTopics is topics for subscriptions. It leaves out the topics that do not exist, or that the
// client may not describe.
func (q *Queues) visibleTopics(ctx context.Context, names ...string) (map[string]topic, error) {
	found, _, err := q.lookUp(ctx, names, true)
	return found, err
}

// lookUp returns the topics that exist and that the client may describe. refused is the error of
// a topic that it may not describe. With rights, it asks which topics the client may read.
func (q *Queues) lookUp(ctx context.Context, names []string, rights bool) (found map[string]topic, refused, err error) {
	found = make(map[string]topic, len(names))
	if len(names) == 0 { // an empty list would ask for all topics
		return found, nil, nil
	}
	req := newMetadataRequest()
	req.IncludeTopicAuthorizedOperations = rights
	for _, name := range names {
		asked := kmsg.NewMetadataRequestTopic()
		asked.Topic = &name
		req.Topics = append(req.Topics, asked)
	}
	resp, err := q.metadata(ctx, req)
	if err != nil {
		return nil, nil, fmt.Errorf("find topic %s: %w", names[0], err)
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		switch err := kerr.ErrorForCode(t.ErrorCode); {
		case t.Topic == nil, errors.Is(err, kerr.UnknownTopicOrPartition):
		case kafkaerr.IsDenied(err):
			refused = cmp.Or(refused, fmt.Errorf("queue %s: %w", *t.Topic, err))
		case err != nil && len(t.Partitions) == 0:
			return nil, nil, fmt.Errorf("queue %s: %w", *t.Topic, err)
		default:
			found[*t.Topic] = topicOf(*t.Topic, t)
		}
	}
	return found, refused, nil
}

// metadata asks for topics, and takes no isolated node's word that one does not exist.
func (q *Queues) metadata(ctx context.Context, req *kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	if err := checkStrings(req); err != nil {
		return nil, err
	}
	return kafkaerr.ConfirmedMetadata(ctx, q.client, req)
}

// newMetadataRequest returns a request that also asks which topics are queues.
func newMetadataRequest() *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.UnknownTags.Set(tagged.WantIsQueue, nil)
	req.UnknownTags.Set(tagged.DefaultReplicas, nil)
	return req
}

func topicOf(name string, t *kmsg.MetadataResponseTopic) topic {
	slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	isQueue, told := protocol.CountTag(&t.UnknownTags, tagged.IsQueue)
	return topic{
		name: name, id: t.TopicID, partitions: t.Partitions, isQueue: isQueue == 1, toldQueue: told,
		authorized: t.AuthorizedOperations, defaultReplicas: protocol.HasTag(&t.UnknownTags, tagged.DefaultReplicas),
		placement: queueing.Placement{
			Partitions: len(t.Partitions), Content: protocol.HasTag(&t.UnknownTags, tagged.Gather),
			Keyless: protocol.HasTag(&t.UnknownTags, tagged.GatherAll),
		},
	}
}

// allTopics returns all topics but the internal ones, sorted by name.
func (q *Queues) allTopics(ctx context.Context) ([]topic, error) {
	resp, err := q.metadata(ctx, newMetadataRequest())
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	var topics []topic
	for i := range resp.Topics {
		if t := &resp.Topics[i]; !t.IsInternal && t.Topic != nil {
			topics = append(topics, topicOf(*t.Topic, t))
		}
	}
	slices.SortFunc(topics, func(a, b topic) int { return strings.Compare(a.name, b.name) })
	return topics, nil
}

// queue returns the topic of a queue. The error is a *NotQueueError if it is another kind of topic.
func (q *Queues) queue(ctx context.Context, name string) (topic, error) {
	t, err := q.topic(ctx, name)
	if err != nil || t.isQueue {
		return t, err
	}
	policies, err := q.policies(ctx, name)
	if err != nil {
		return t, err
	}
	if !IsQueue(policies[name]) {
		return t, &NotQueueError{name, policies[name]}
	}
	return t, nil
}

// Exists returns nil if a queue exists, a *NotFoundError if there is no such topic, and a
// *NotQueueError if the topic is not a queue.
func (q *Queues) Exists(ctx context.Context, name string) error {
	_, err := q.queue(ctx, name)
	return err
}

// IsQueue says whether a topic with this cleanup policy is a queue.
func IsQueue(policy string) bool {
	return slices.ContainsFunc(strings.Split(policy, ","), func(item string) bool { return strings.TrimSpace(item) == AckPolicy })
}

// policies returns the cleanup policy of each topic.
func (q *Queues) policies(ctx context.Context, topics ...string) (map[string]string, error) {
	configs, err := q.configs(ctx, kmsg.ConfigResourceTypeTopic, topics, ConfigCleanupPolicy)
	if err != nil {
		return nil, err
	}
	policies := make(map[string]string, len(configs))
	for name, config := range configs {
		policies[name] = config[ConfigCleanupPolicy]
	}
	return policies, nil
}

// configs returns the values of the wanted configs, by resource. Resources that do not exist, or
// that the client may not see, are left out.
func (q *Queues) configs(ctx context.Context, kind kmsg.ConfigResourceType, names []string, wanted ...string) (map[string]map[string]string, error) {
	values := make(map[string]map[string]string, len(names))
	if len(names) == 0 {
		return values, nil
	}
	resources, err := q.describeConfigs(ctx, kind, names, wanted)
	if err != nil {
		return nil, err
	}
	for _, resource := range resources {
		if resource.ErrorCode != 0 {
			continue
		}
		values[resource.ResourceName] = map[string]string{}
		for _, config := range resource.Configs {
			if config.Value != nil {
				values[resource.ResourceName][config.Name] = *config.Value
			}
		}
	}
	return values, nil
}

func (q *Queues) describeConfigs(ctx context.Context, kind kmsg.ConfigResourceType, names, wanted []string) ([]kmsg.DescribeConfigsResponseResource, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = kind, name, wanted
		req.Resources = append(req.Resources, resource)
	}
	resp, err := request[*kmsg.DescribeConfigsResponse](ctx, q.client, req)
	if err != nil {
		return nil, fmt.Errorf("read configs: %w", err)
	}
	return resp.Resources, nil
}

// Timestamps of ListOffsets with a special meaning.
const (
	latest   = -1
	earliest = -2
)

// Stored is the range of offsets that a partition stores.
type Stored struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"start_offset"`
	End       int64 `json:"end_offset"` // excluded
	Messages  int64 `json:"messages"`   // between them; some may be done, except for Purge
	// Topic is that of a subscription, and empty for the queue's own. Only Purge and Purgeable return
	// subscriptions.
	Topic string `json:"topic,omitempty"`
}

// Stored returns what the partitions of a queue store now. The error is a *LeaderError if one of
// them has no leader for some time.
func (q *Queues) Stored(ctx context.Context, queue string) ([]Stored, error) {
	t, err := q.topic(ctx, queue)
	if err != nil {
		return nil, err
	}
	return q.stored(ctx, t)
}

func (q *Queues) stored(ctx context.Context, t topic) ([]Stored, error) {
	starts, err := q.offsets(ctx, t, earliest)
	if err != nil {
		return nil, err
	}
	ends, err := q.offsets(ctx, t, latest)
	if err != nil {
		return nil, err
	}
	stored := make([]Stored, len(t.partitions))
	for i := range t.partitions {
		p := t.partitions[i].Partition
		stored[i] = Stored{Partition: p, Start: starts[p], End: ends[p], Messages: ends[p] - starts[p]}
	}
	return stored, nil
}

// leaderTimeout is how long a listing waits for partitions without a leader. After a node has died,
// the others elect new leaders within that time.
const leaderTimeout = 5 * time.Second

// offsets returns the first or the last offset of every partition.
func (q *Queues) offsets(ctx context.Context, t topic, timestamp int64) (map[int32]int64, error) {
	last := time.Now().Add(min(q.timeout(), leaderTimeout)) // no attempt starts later
	if end, ok := ctx.Deadline(); ok && end.Add(-time.Second).Before(last) {
		last = end.Add(-time.Second)
	}
	for {
		offsets, err := q.listOffsets(ctx, t, timestamp)
		if !awaitRetry(ctx, err, last) {
			return offsets, err
		}
	}
}

func (q *Queues) listOffsets(ctx context.Context, t topic, timestamp int64) (map[int32]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	asked := kmsg.NewListOffsetsRequestTopic()
	asked.Topic = t.name
	for i := range t.partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = t.partitions[i].Partition, timestamp
		asked.Partitions = append(asked.Partitions, p)
	}
	req.Topics = append(req.Topics, asked)
	resp, failed := request[*kmsg.ListOffsetsResponse](ctx, q.client, req)
	offsets := make(map[int32]int64, len(t.partitions))
	if resp != nil {
		for i := range resp.Topics {
			for _, p := range resp.Topics[i].Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err == nil {
					offsets[p.Partition] = p.Offset
				} else if !awaitsLeader(err) {
					return nil, fmt.Errorf("list the offsets of %s/%d: %w", t.name, p.Partition, err)
				}
			}
		}
	}
	if failed != nil && !awaitsLeader(failed) {
		return nil, fmt.Errorf("list the offsets of %s: %w", t.name, failed)
	}
	for i := range t.partitions {
		if _, ok := offsets[t.partitions[i].Partition]; !ok {
			return nil, &LeaderError{t.name, t.partitions[i].Partition}
		}
	}
	return offsets, nil
}

// awaitsLeader says whether an error may end when the partition gets a new leader. An error without
// a Kafka error code comes from a connection, which the death of the leader can end.
func awaitsLeader(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return Temporary(err)
	}
	return slices.Contains([]*kerr.Error{kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.OffsetNotAvailable}, code)
}
